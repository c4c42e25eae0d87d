#include "api/console/console_service.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/admin/cluster_admin_rows.h"
#include "api/admin/gather_facts.h"
#include "api/console/console_machines.h"
#include "api/doctor/diagnosis.h"
#include "base/join_all.h"

namespace parley::api {
namespace {

// Half of it is a peer's time to answer (cluster_admin_service.cpp).
constexpr Duration kQuestion = 1s;
constexpr Duration kKeyQuestion = 2s;

}  // namespace

ConsoleService::ConsoleService(ClusterAdmin& admin, const KvWorld& world, runtime::KjPort& port,
                               runtime::Network& network, client::LoginSource login)
    : admin_(admin),
      access_(world, {}),
      loop_(world.loop),
      lines_(port, world.loop, network, std::move(login)),
      orders_(admin, world.loop, lines_) {}

void ConsoleService::cluster(Done<std::string> done) {
  waiting_.push_back({epoch_, std::move(done)});
  if (gathering_) return;
  if (loop_.now() < good_until_) {
    gathering_ = true;
    return loop_.post(lifetime_.guard([this, epoch = epoch_] { gathered(epoch, last_); }));
  }
  gather();
}

void ConsoleService::gather() {
  gathering_ = true;
  // All visitors share the answer.
  const auto may_read = [this](const std::string&) { return !access_.is_secured(); };
  const auto then = [this, epoch = epoch_](Result<doctor::Facts> found) {
    if (!found) return gathered(epoch, found.error());
    ConsoleFacts facts;
    facts.findings = doctor::diagnose(*found).findings;
    static_cast<doctor::Facts&>(facts) = std::move(*found);
    ask_others(epoch, std::move(facts));
  };
  gather_facts(admin_, kQuestion, may_read, lifetime_.guard(then));
}

void ConsoleService::ask_others(std::uint64_t epoch, ConsoleFacts facts) {
  if (const auto view = access_.view()) {
    facts.keyspaces = (*view)->keyspaces;
    facts.dcs = (*view)->dcs;
    for (const membership::Member& member : (*view)->members)
      facts.http_ports[to_text(member.record.node)] = member.record.http_port;
  }
  orders_.learn(facts);
  const std::string self = own_node_address(facts);
  std::vector<std::pair<std::string, Endpoint>> others;
  std::size_t machines = 0, nodes = 0;
  for (const client::MachineRow& machine : machines_of(facts.status)) {
    // A machine is asked as a whole or not at all, so that its sums are true.
    if (machine.total.address != facts.self.address) {
      nodes += machine.nodes.size();
      if (++machines > kMaxMachinesAsked || nodes > kMaxNodesAsked) {
        facts.not_asked += machine.nodes.size();
        continue;
      }
    }
    // Nodes that are down are asked too, as they may only be cut off.
    for (const client::StatusRow* row : machine.nodes) {
      const std::string address = node_address(*row);
      if (address != self) others.emplace_back(address, Endpoint{row->address, row->client_port});
    }
  }
  JoinAll<ConsoleFacts> join(std::move(facts), [this, epoch](ConsoleFacts all) {
    all.work = tally_.totals();
    if (epoch == epoch_) good_until_ = loop_.now() + kShared;
    gathered(epoch, cluster_json(all));
  });
  const auto report_of = [this, &join](const std::string& address) {
    return join.add([this, address](ConsoleFacts& all, Result<NodeWord> report) {
      if (!report) return;
      tally_.add(address, report->info.generation, report->info.work);
      all.words[address] = std::move(*report);
    });
  };
  for (const auto& [address, at] : others) lines_.word(at, lifetime_.guard(report_of(address)));
  report_of(self)(orders_.own_word());
  join.close();
}

void ConsoleService::gathered(std::uint64_t epoch, const Result<std::string>& answer) {
  gathering_ = false;
  last_ = answer;
  const auto of_later = std::stable_partition(
      waiting_.begin(), waiting_.end(), [epoch](const Waiting& one) { return one.epoch <= epoch; });
  std::vector<Waiting> served(std::move_iterator(waiting_.begin()), std::move_iterator(of_later));
  waiting_.erase(waiting_.begin(), of_later);
  if (!waiting_.empty()) gather();
  for (const Waiting& one : served) one.done(answer);
}

Result<std::string> ConsoleService::ring() {
  const auto ring = admin_.ring();
  if (!ring) return ring.error();
  return ring_json(*ring);
}

void ConsoleService::key(const kv::Caller& caller, const std::string& keyspace, Bytes key,
                         Done<std::string> done) {
  const Instant now = loop_.now();
  if (now - keys_since_ >= 1s) {
    keys_since_ = now;
    keys_asked_ = 0;
  }
  const auto plan =
      ++keys_asked_ > kKeysPerSecond
          ? access_.refuse(
                {ErrorCode::Overloaded, "too many keys were asked for in this second", 1000})
          : access_.plan(caller, keyspace, kv::Operation::Inspect, {.timeout = kKeyQuestion});
  if (!plan) {
    return loop_.post(
        lifetime_.guard([done = std::move(done), error = plan.error()] { done(error); }));
  }
  const Token token = (*access_.view())->keyspace(plan->keyspace)->partitioner.token_of(key);
  const auto then = [this, keyspace, token, done = std::move(done)](const auto& reply) {
    const auto found = inspect_result(reply);
    if (!found) return done(found.error());
    done(key_json(keyspace, token, *found, access_.time().now()));
  };
  access_.inspect(*plan, key, lifetime_.guard(then));
}

void ConsoleService::carry_out(const ConsoleOrder& order, Done<std::string> done) {
  if (!orders_.knows_nodes()) {
    // Who is there is known once the page was asked for, as it was before anybody clicked on it.
    return cluster([this, order, done = std::move(done)](const Result<std::string>& known) {
      if (!known) return done(known.error());
      carry_out(order, done);
    });
  }
  if (const Status allowed = orders_.check(order); !allowed)
    return loop_.post(lifetime_.guard([done, error = allowed.error()] { done(error); }));
  orders_.carry_out(order, [this, done = std::move(done)](Result<std::string> said) {
    ++epoch_;
    good_until_ = {};
    done(std::move(said));
  });
}

}  // namespace parley::api
