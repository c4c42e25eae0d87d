#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <set>
#include <utility>

#include "api/client.h"
#include "api/client/client_login.h"
#include "api/client/client_router.h"
#include "base/hash.h"
#include "ring/ring.h"
#include "tools/bench/load/dialogue.h"
#include "tools/bench/load/driver.h"
#include "tools/bench/load/library_wire.h"
#include "tools/bench/load/metrics.h"
#include "tools/bench/load/parley_codec.h"
#include "tools/bench/load/servers.h"
#include "tools/bench/load/tls_wire.h"
#include "tools/local/node_command.h"
#include "tools/local/process_tree.h"

namespace parley::bench {
namespace {

Result<client::Topology> topology_of(const Endpoint& node, const client::ClientLogin& login = {}) {
  std::optional<Result<client::Topology>> answer;
  const auto is_whole = [&answer](const Bytes& bytes) {
    ByteView in = bytes;
    answer = topology_answer(in);
    return answer.has_value();
  };
  const auto heard = ask_once(node, topology_question(login.password), is_whole, login.tls);
  if (answer) return std::move(*answer);
  if (!heard) return heard.error();
  return Error{ErrorCode::NoAnswer, to_text(node) + " closes the connection"};
}

std::vector<Endpoint> nodes_up(const client::Topology& topology) {
  std::vector<Endpoint> out;
  for (const auto& node : topology.nodes) {
    if (node.up && !node.slots.empty()) out.push_back(node.client);
  }
  return out;
}

Placement placement_of(const client::Topology& topology, const std::vector<Endpoint>& nodes) {
  client::ClientRouter router(nodes, true);
  const Instant now = real_now();
  router.learned(topology, now);
  std::set<std::uint64_t> machines;
  for (const auto& node : topology.nodes)
    machines.insert(node.machine != 0 ? node.machine : ring::machine_begun_by(node.node));
  std::size_t copies = std::min<std::size_t>(topology.replication_factor, machines.size());
  // In the place of a replica that is down, the order has a node without a copy.
  if (nodes.size() < topology.nodes.size() && copies > 1) --copies;
  Placement out{std::vector<std::uint8_t>(kSlotCount), std::vector<std::uint64_t>(kSlotCount)};
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto order = router.order(client::Purpose::Write, static_cast<Slot>(slot), now);
    for (std::size_t i = copies; i-- > 0;) {
      const auto index = std::find(nodes.begin(), nodes.end(), order[i]) - nodes.begin();
      if (index == std::ssize(nodes)) continue;  // it is down
      out.first[slot] = static_cast<std::uint8_t>(index);
      out.replicas[slot] |= std::uint64_t{1} << index;
    }
  }
  return out;
}

class ParleyServers : public Servers {
 public:
  const std::vector<Endpoint>& nodes() const override { return nodes_; }
  const Placement* placement() const override { return &placement_; }
  std::function<std::unique_ptr<Wire>()> wires(const Work& work, const Sizes& sizes) override {
    if (work.uses_library) return library_wires(nodes_, work, memory_durability_);
    const auto calls = prepare_calls(
        {work.level, work.level, memory_durability_, sizes.key, sizes.value, login_.password});
    return [calls, tls = login_.tls] {
      auto wire = parley_wire(calls, fresh_random());
      if (tls) wire = tls_wire(std::move(wire), tls);
      return wire;
    };
  }
  std::string words_for(const Work& work) const override { return work.name(); }
  bool flushes_when_idle() const override { return true; }
  std::optional<double> fsyncs() override {
    const auto text = metrics();
    return text ? std::optional(metric_in(*text, "parley_store_fsyncs_total")) : std::nullopt;
  }

 protected:
  explicit ParleyServers(bool memory_durability) : memory_durability_(memory_durability) {}
  Status learn(const client::Topology& topology) {
    nodes_ = nodes_up(topology);
    if (nodes_.size() > local::kNodesMost) {
      return Error{ErrorCode::InvalidArgument, "load is put on 64 nodes at most"};
    }
    placement_ = placement_of(topology, nodes_);
    return Done{};
  }

  // Returns the pages of all machines as one text.
  std::optional<std::string> metrics() const {
    if (http_ports_.empty()) return std::nullopt;
    std::string all;
    for (const Endpoint& at : http_ports_) {
      const auto text = metrics_of(at);
      if (!text) return std::nullopt;
      all += *text;
    }
    return all;
  }

  client::ClientLogin login_;      // empty unless the nodes are secured
  std::set<Endpoint> http_ports_;  // empty: not all nodes can be asked

 private:
  const bool memory_durability_;
  std::vector<Endpoint> nodes_;
  Placement placement_;
};

class StartedNodes final : public ParleyServers {
 public:
  explicit StartedNodes(ParleyPlan plan)
      : ParleyServers(plan.memory_durability), plan_(std::move(plan)) {}

  std::string name() const override {
    const std::string nodes = " --nodes " + std::to_string(plan_.nodes_per_machine);
    return plan_.parleyd + (plan_.nodes_per_machine > 1 ? nodes : "") +
           (plan_.is_secured ? " (secured)" : "");
  }
  std::size_t nodes_per_machine() const override { return plan_.nodes_per_machine; }

  Status start(const std::atomic<bool>& interrupted) override {
    Status done = launcher_.add_temporary(plan_.machines);
    if (done && plan_.is_secured) done = make_secret();
    for (std::size_t i = 0; done && i < plan_.machines; ++i)
      done = launcher_.start(i, command_of(i));
    if (done) done = wait_until_ready(interrupted);
    if (!done || !plan_.is_secured) return done;
    if (const Status added = become_user(); !added) return added.error();
    return wait_until_ready(interrupted);  // until each node lets that user in
  }

  Status kill_replica(const std::atomic<bool>& interrupted) override {
    launcher_.discard(plan_.machines - 1);
    return wait_until_ready(interrupted);
  }

  std::optional<Used> used() override {
    const std::vector<pid_t> all = processes_of(launcher_);
    // /proc may be that of another namespace, and the supervisors alone would look very cheap.
    if (all.size() < nodes().size()) return std::nullopt;
    return used_by(all);
  }

 private:
  std::string secret_file() const { return launcher_[0].data_dir + ".secret"; }

  std::vector<std::string> command_of(std::size_t i) const {
    local::NodeCommand command{plan_.parleyd, launcher_[i].address, launcher_[i].data_dir, "bench"};
    command.seeds = {launcher_[0].address};
    if (plan_.nodes_per_machine > 1) command.nodes = plan_.nodes_per_machine;
    command.flags = plan_.flags;
    if (plan_.is_secured) command.flags.push_back("--secret-file=" + secret_file());
    return words_of(command);
  }

  Status make_secret() {
    const crypto::Secret secret(sha256(client::Client::new_password()));
    login_ = client::operator_login({secret});
    return crypto::write_key_file(secret_file(), secret.text() + "\n");
  }

  // The operator's rights would be cheaper to check than those of an application.
  Status become_user() {
    const auto admin =
        launcher_.client({0}, {.timeout = 20s, .credentials = {.secret_file = secret_file()}});
    login_.password = client::Client::new_password();
    const auto added = admin->add_user({.name = "bench", .write = {"default"}}, login_.password);
    return added ? Status(Done{}) : added.error();
  }

  Status wait_until_ready(const std::atomic<bool>& interrupted) {
    http_ports_.clear();
    for (const std::size_t i : launcher_.started()) {
      const auto at = parse_endpoint(local::http_endpoint_of(launcher_[i].address));
      if (!plan_.is_secured) http_ports_.insert(*at);
    }
    return await_servers(launcher_, "a node", interrupted, [this] { return all_see_all(); });
  }

  bool all_see_all() {
    const std::size_t count = launcher_.started().size() * plan_.nodes_per_machine;
    const auto has_all = [count](const Result<client::Topology>& topology) {
      return topology.ok() && nodes_up(*topology).size() == count;
    };
    const auto sees_all = [&](const Endpoint& node) { return has_all(topology_of(node, login_)); };
    const auto first =
        topology_of(*parse_endpoint(local::client_endpoint_of(launcher_[0].address)), login_);
    return has_all(first) && std::ranges::all_of(nodes_up(*first), sees_all) && learn(*first).ok();
  }

  const ParleyPlan plan_;
  local::Launcher launcher_;
};

class RunningNodes : public ParleyServers {
 public:
  RunningNodes(std::vector<Endpoint> ask, bool memory_durability)
      : ParleyServers(memory_durability), ask_(std::move(ask)) {}

  std::string name() const override { return "the nodes of " + to_text(ask_.front()); }

  Status start(const std::atomic<bool>&) override {
    Status last = Error{ErrorCode::Unreachable, "no node was named"};
    for (const Endpoint& node : ask_) {
      const auto topology = topology_of(node);
      if (topology.ok() && !nodes_up(*topology).empty()) {
        if (const Status learned = learn(*topology); !learned) return learned.error();
        find_metrics();
        return Done{};
      }
      last = topology.ok() ? Error{ErrorCode::NotReady, to_text(node) + " is not on a ring yet"}
                           : topology.error();
    }
    return last;
  }

  Status kill_replica(const std::atomic<bool>&) override {
    return Error{ErrorCode::InvalidArgument, "nodes that run already are not killed"};
  }

  // As the nodes themselves tell it; what went to their disks they do not count.
  std::optional<Used> used() override {
    const auto text = metrics();
    if (!text) return std::nullopt;
    return Used{metric_in(*text, "process_cpu_seconds_total"),
                metric_in(*text, "process_resident_memory_bytes"), std::nan(""), std::nan("")};
  }

 private:
  void find_metrics() {
    for (const Endpoint& node : nodes()) {
      client::ClientOptions options;
      options.endpoints = {to_text(node)};
      options.learn_ring = false;
      const auto info = (*client::Client::make(std::move(options)))->info();
      if (!info.ok() || info->http_port == 0) return http_ports_.clear();
      http_ports_.insert(Endpoint{node.address, info->http_port});
    }
  }

  const std::vector<Endpoint> ask_;
};

// The kernel tells what they use. Asking them for their metrics would keep them from looking idle.
class ChildNodes final : public RunningNodes {
 public:
  explicit ChildNodes(const Endpoint& first) : RunningNodes({first}, false) {}

  std::optional<Used> used() override { return used_by(local::descendants(getpid())); }
  std::optional<double> fsyncs() override { return std::nullopt; }
};

}  // namespace

std::unique_ptr<Servers> parley_nodes(ParleyPlan plan) {
  return std::make_unique<StartedNodes>(std::move(plan));
}

std::unique_ptr<Servers> running_nodes(std::vector<Endpoint> ask, bool memory_durability) {
  return std::make_unique<RunningNodes>(std::move(ask), memory_durability);
}

std::unique_ptr<Servers> child_nodes(const Endpoint& first) {
  return std::make_unique<ChildNodes>(first);
}

}  // namespace parley::bench
