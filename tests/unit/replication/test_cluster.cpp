#include "tests/unit/replication/test_cluster.h"

#include "membership/peer_calls.h"
#include "membership/placement.h"
#include "replication/expiry/due_times.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::replication::test {

CountingRpc::CountingRpc(std::unique_ptr<runtime::Rpc> real) : real_(std::move(real)) {
  share_fence_of(*real_);
}

runtime::CallHandle CountingRpc::call(const Endpoint& to, runtime::Verb verb, Bytes body,
                                      const runtime::CallOptions& options,
                                      std::function<void(Result<Bytes>)> done) {
  ++calls[verb];
  return real_->call(to, verb, std::move(body), options,
                     [this, done = std::move(done)](Result<Bytes> answer) {
                       if (answer) answer_bytes += answer->size();
                       done(std::move(answer));
                     });
}

void CountingRpc::serve(runtime::Verb verb, runtime::Admission admission,
                        runtime::RpcHandler handler) {
  served_[verb] = handler;
  real_->serve(verb, admission, std::move(handler));
}

void CountingRpc::set_identity(const runtime::RpcIdentity& identity) {
  real_->set_identity(identity);
}

void CountingRpc::exchange_commits(std::function<std::uint64_t()> own, HeardCommits heard) {
  real_->exchange_commits(std::move(own), std::move(heard));
}

void CountingRpc::on_peer_broken(std::function<void(NodeId, const Endpoint&)> observer) {
  real_->on_peer_broken(std::move(observer));
}

void CountingRpc::refuse(runtime::Verb verb, std::optional<ErrorCode> code) {
  real_->serve(verb, runtime::Admission::Members,
               [code](const runtime::RpcRequest&, const runtime::Responder& respond) {
                 if (code) respond(Error{*code, "refused by the test"});
               });
}

void CountingRpc::delay(runtime::Verb verb, runtime::Loop& loop, Duration by) {
  real_->serve(verb, runtime::Admission::Members,
               [handler = served_.at(verb), &loop, by](const runtime::RpcRequest& request,
                                                       const runtime::Responder& respond) {
                 handler(request, [&loop, by, respond](const Result<Bytes>& answer) {
                   loop.start_timer(loop.now() + by, [respond, answer] { respond(answer); });
                 });
               });
}

int CountingRpc::total() const {
  int sum = 0;
  for (const auto& [verb, count] : calls) sum += count;
  return sum;
}

Cluster::Cluster(std::size_t size) : nodes(size) {
  Random random(std::uint64_t{11});
  base.cluster = random.id<ClusterId>();
  base.cluster_name = "test";
  base.cluster_key = Bytes(32, 'k');
  membership::KeyspaceRecord keyspace_record;
  keyspace_record.id = random.id<KeyspaceId>();
  keyspace_record.name = "default";
  base.keyspaces = {keyspace_record};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    membership::Member member;
    member.record.node.octets[0] = static_cast<std::uint8_t>(i + 1);
    member.record.address = address(i);
    member.record.version = membership::NodeRecord::kFirstVersion;
    member.record.peer_port = 7401;
    ring::RingRecord record{member.record.node, 1, ring::RingStatus::Normal, "default", {}};
    record.slots = ring::allocate_slots(*ring::Ring::build(records), record.node, 32);
    member.record.ring = record;
    records.push_back(record);
    base.members.push_back(member);
  }
  membership::set_layout(base, membership::grown_layout(base));
  publish();
  for (std::size_t i = 0; i < nodes.size(); ++i) start(i);
  world.run_for(100ms);
}

Cluster::~Cluster() {
  for (ClusterNode& node : nodes) {
    node.replication.reset();
    node.rpc.reset();
  }
}

std::optional<Error> Cluster::clock_trouble(const ClusterNode& node) {
  if (!node.clock_is_off) return std::nullopt;
  return Error{ErrorCode::ClockSkew, "the test says that the clock is off"};
}

membership::ClusterTime Cluster::cluster_time(const ClusterNode& node) const {
  membership::PeerClocks clocks;
  for (std::size_t i = 0; i < nodes.size() && node.has_heard_clocks; ++i) {
    if (&nodes[i] != &node) clocks.heard(id(i), nodes[i].host->loop().wall(), world.now(), {});
  }
  return clocks.cluster_time(world.now(), node.host->loop().wall(), nodes.size(), 5s);
}

void Cluster::let_the_last_writer_win() {
  base.keyspaces[0].conflict_rule = membership::ConflictRule::LastWriterWins;
  publish();
}

void Cluster::start(std::size_t i) {
  ClusterNode& node = nodes[i];
  node.host = &world.node(address(i));
  if (!node.store) {
    auto settings = fake::inline_settings();
    settings.due_times = due_times_of;
    settings.free_bytes = [&node](const std::string&) { return node.free_bytes; };
    node.store = std::make_unique<fake::TempStore>(node.host->loop(), settings);
  }
  node.metrics = std::make_unique<MetricRegistry>();
  auto rpc = runtime::make_rpc(rpc_options, {id(i), 1, base.cluster, "test"}, {address(i), 7401},
                               node.host->loop(), node.host->network(), Logger{}, *node.metrics);
  REQUIRE(rpc.ok());
  node.rpc = std::make_unique<CountingRpc>(std::move(*rpc));
  node.rpc->serve(membership::kClock.verb, membership::kClock.admission,
                  membership::kClock.handler([](Done) { return Done{}; }));
  auto made = make_replication(
      {options, node.host->loop(), *node.rpc, node.store->get(), [&node] { return node.view; },
       [&node] { return node.takes_writes; },
       [&node](const NodeId& peer) { node.silent.insert(peer); }, Logger{}, *node.metrics,
       Timekeeper(
           node.host->loop(), options, node.rpc->fence().numbers(),
           {[this, &node] { return cluster_time(node); }, [&node] { return clock_trouble(node); }}),
       [&node] { return node.keeps_hints; }},
      Random(seed + i));
  REQUIRE(made.ok());
  node.replication = std::move(*made);
  dead.erase(i);
}

void Cluster::kill(std::size_t i) {
  nodes[i].replication.reset();
  nodes[i].rpc.reset();
  dead.insert(i);
}

void Cluster::restart_all() {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    kill(i);
    start(i);
  }
  world.run_for(100ms);
}

void Cluster::publish() {
  if (base.layout->keyspaces != base.keyspaces) {
    const auto follow = [this](membership::Layout& layout) {
      layout.keyspaces = base.keyspaces;
      for (const auto& one : base.keyspaces)
        layout.next_keyspace_number = std::max(layout.next_keyspace_number, one.number + 1);
    };
    base.layout =
        std::make_shared<membership::Layout>(membership::lettered::after(*base.layout, follow));
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) publish_to(i, base.ring);
}

void Cluster::publish_to(std::size_t i, std::shared_ptr<const ring::Ring> ring) {
  auto view = std::make_shared<membership::View>(base);
  view->self = id(i);
  view->self_dc = base.members[i].record.ring.dc;
  view->ring = std::move(ring);
  membership::Layout layout = *base.layout;
  if (view->ring != base.ring) {
    ++layout.epoch;
    layout.stage = ++layout.version.number;
    view->layout = std::make_shared<membership::Layout>(layout);
  }
  view->epoch_tag = epoch_tag(layout, *view->ring);
  for (const std::size_t s : suspect) view->members[s].liveness = membership::Liveness::Suspect;
  for (const std::size_t d : dead) view->members[d].liveness = membership::Liveness::Dead;
  nodes[i].view = view;
}

std::shared_ptr<const ring::Ring> Cluster::ring_without(std::size_t i) const {
  auto fewer = records;
  fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
  return ring::Ring::build(fewer);
}

std::vector<std::size_t> Cluster::owners(const std::string& key) const {
  std::vector<std::size_t> out;
  for (const NodeId& node :
       base.ring->preference_list(slot_of(base.keyspaces[0].partitioner.token_of(key)), 3)) {
    out.push_back(node.octets[0] - std::size_t{1});
  }
  return out;
}

std::vector<std::size_t> Cluster::others(const std::string& key) const {
  const auto own = owners(key);
  std::vector<std::size_t> out;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (std::find(own.begin(), own.end(), i) == own.end()) out.push_back(i);
  }
  return out;
}

storage::RecordKey Cluster::record_key(const std::string& key) const {
  return {storage::kDefaultKeyspace, base.keyspaces[0].partitioner.token_of(key), key};
}

int Cluster::calls_of_all() const {
  int sum = 0;
  for (const ClusterNode& node : nodes) sum += node.rpc ? node.rpc->total() : 0;
  return sum;
}

void Cluster::refuse(std::size_t at, runtime::Verb verb, std::optional<ErrorCode> code) {
  nodes[at].rpc->refuse(verb, code);
}

void Cluster::delay(std::size_t at, runtime::Verb verb, Duration by) {
  nodes[at].rpc->delay(verb, nodes[at].host->loop(), by);
}

std::uint64_t Cluster::hints_at(std::size_t at) const {
  std::uint64_t sum = 0;
  for (const auto& [target, totals] : nodes[at].replication->hints().totals()) {
    sum += totals.hints;
  }
  return sum;
}

std::vector<storage::HintRow> Cluster::hints_of(std::size_t at, const std::string& key) {
  std::optional<std::vector<storage::HintRow>> got;
  nodes[at].store->get().find_hints(
      record_key(key), [&](Result<std::vector<storage::HintRow>> rows) { got = *rows; });
  REQUIRE(world.run_until([&] { return got.has_value(); }, 1s));
  return *got;
}

WriteRequest Cluster::request(const std::string& key, const std::string& value,
                              const std::string& level, Duration timeout) const {
  WriteRequest request;
  request.keyspace = keyspace();
  request.key = key;
  request.value = value;
  request.level = *parse_level(level);
  request.deadline = world.now() + timeout;
  return request;
}

WriteReply Cluster::write(std::size_t at, WriteRequest request) {
  std::optional<WriteReply> got;
  const Duration left = request.deadline - world.now();
  coordinator(at).write(std::move(request), [&](WriteReply reply) {
    CHECK_FALSE(got.has_value());
    got = std::move(reply);
  });
  CHECK_FALSE(got.has_value());
  REQUIRE(world.run_until([&] { return got.has_value(); }, left + 100ms));
  return *got;
}

WriteReply Cluster::put(std::size_t at, const std::string& key, const std::string& value,
                        const std::string& level, std::optional<Bytes> context) {
  WriteRequest one = request(key, value, level);
  one.context = std::move(context);
  return write(at, std::move(one));
}

ReadReply Cluster::get(std::size_t at, const std::string& key, const std::string& level,
                       Duration timeout) {
  std::optional<ReadReply> got;
  coordinator(at).read({keyspace(), key, *parse_level(level), world.now() + timeout},
                       [&](ReadReply reply) {
                         CHECK_FALSE(got.has_value());
                         got = std::move(reply);
                       });
  CHECK_FALSE(got.has_value());
  REQUIRE(world.run_until([&] { return got.has_value(); }, timeout + 100ms));
  return *got;
}

InspectReply Cluster::inspect(std::size_t at, const std::string& key, Duration timeout) {
  std::optional<InspectReply> got;
  coordinator(at).inspect({keyspace(), key, world.now() + timeout},
                          [&](InspectReply reply) { got = std::move(reply); });
  REQUIRE(world.run_until([&] { return got.has_value(); }, timeout + 100ms));
  return *got;
}

storage::Found Cluster::record(std::size_t at, const std::string& key) {
  std::optional<storage::Found> got;
  nodes[at].store->get().get(record_key(key), [&](Result<storage::Found> found) { got = *found; });
  REQUIRE(world.run_until([&] { return got.has_value(); }, 1s));
  return *got;
}

void Cluster::fill_disk(std::size_t at) {
  nodes[at].free_bytes = 0;
  world.run_for(200ms);
}

void Cluster::hold(std::size_t at, const std::string& key, const Bytes& set) {
  bool done = false;
  nodes[at].store->get().update(
      record_key(key), [set](const storage::Found&) { return std::optional(set); },
      storage::Durability::Fsync, [&](const Result<storage::Updated>&) { done = true; });
  REQUIRE(world.run_until([&] { return done; }, 1s));
}

ReplicaState state_of(const WriteReply& reply, const NodeId& node) {
  for (const ReplicaReceipt& receipt : reply.replicas) {
    if (receipt.node == node) return receipt.state;
  }
  FAIL("the node is not in the receipt");
  return ReplicaState::Failed;
}

}  // namespace parley::replication::test
