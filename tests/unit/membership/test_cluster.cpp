#include "tests/unit/membership/test_cluster.h"

#include "base/check.h"

namespace parley::membership {

void MemoryStateKeeper::save(Bytes state, std::function<void()> done) {
  ++saves;
  // A real disk answers later, after the fsync.
  loop_.start_timer(loop_.now() + delay, [this, state = std::move(state), done] {
    kept = state;
    done();
  });
}

TestNode::TestNode(fake::World& world_, int number_, std::uint64_t seed_)
    : world(world_),
      number(number_),
      seed(seed_),
      address("127.0.0." + std::to_string(number_)),
      host(world_.node(address)),
      keeper(host.loop()) {
  id.octets[0] = static_cast<std::uint8_t>(number);
  id.octets[15] = static_cast<std::uint8_t>(number);
}

Status TestNode::boot(std::vector<Endpoint> seeds, bool found, std::string cluster) {
  ++generation;
  metrics = std::make_unique<MetricRegistry>();
  const Endpoint at{address, 7401};
  auto made = runtime::make_rpc(rpc_options, {id, generation, {}, cluster}, at, host.loop(),
                                host.network(), Logger(), *metrics, reached_at());
  if (!made.ok()) return made.error();
  rpc = std::move(*made);
  GossiperStart start;
  start.self.node = id;
  start.self.generation = generation;
  start.self.address = reached_at().address;
  start.bind_address = address;
  start.self.client_port = 7400;
  start.self.peer_port = 7401;
  start.self.http_port = 7402;
  start.self.rack = rack;
  start.self.dc = dc;
  start.state = keeper.kept;
  start.cluster_name = std::move(cluster);
  start.seeds_now = [seeds = std::move(seeds)] { return fixed_seeds(seeds); };
  start.seat = seat;
  start.machine = machine;
  start.found = found;
  start.replaces = replaces;
  start.self.serves = !rebuilding;
  start.stopped_cleanly = stopped_cleanly;
  start.features = features;
  start.vnodes = 16;
  start.conflict_rule = conflict_rule;
  start.has_records = [this] { return holds_data; };
  start.writes_under_way = [this] { return writes; };
  start.on_doubt = [this](Generation other) { doubted = other; };
  auto gossiper_made = make_gossiper(
      options, std::move(start), host.loop(), host.network(), *rpc, keeper,
      Random(seed * 1000 + static_cast<std::uint64_t>(number) * 100 + generation), log, *metrics);
  if (!gossiper_made.ok()) {
    rpc.reset();
    return gossiper_made.error();
  }
  gossiper = std::move(*gossiper_made);
  gossiper->observe(this);
  changes = std::make_unique<DatalessChanges>(options, host.loop(), *rpc, *gossiper);
  refused.clear();
  later = doubted = 0;
  restarts = false;
  becomes = {};
  gossiper->start([this](const Refusal& refusal) {
    refused = refusal.error.message;
    later = refusal.later;
    restarts = refusal.restarts;
    becomes = refusal.becomes;
  });
  return Done{};
}

void TestNode::begin_again(const std::vector<Endpoint>& seeds) {
  const Generation above = later;
  id = becomes;
  kill();
  generation = above;
  rebuilding = true;
  PARLEY_CHECK(boot(seeds).ok());
}

void TestNode::kill() {
  changes.reset();
  gossiper.reset();
  rpc.reset();
}

bool TestNode::up() const { return gossiper != nullptr && gossiper->view() != nullptr; }

std::size_t TestNode::members() const { return up() ? gossiper->view()->members.size() : 0; }

bool TestNode::sees_up(const TestNode& other) const {
  const Member* member = up() ? gossiper->view()->find(other.id) : nullptr;
  return member != nullptr && member->liveness == Liveness::Alive;
}

void TestNode::view_changed(const ViewPtr& view) {
  views.push_back(view);
  for (const Member& member : view->members) {
    if (member.liveness == Liveness::Dead) ever_dead.push_back(member.record.node);
  }
}

void TestNode::member_returned(const NodeId& node) { returned.push_back(node); }

TestCluster::TestCluster(int count, std::uint64_t seed) : world(seed), random(seed) {
  for (int i = 1; i <= count; ++i) nodes.push_back(std::make_unique<TestNode>(world, i, seed));
}

TestCluster::~TestCluster() {
  for (auto& node : nodes) node->kill();
}

std::vector<Endpoint> TestCluster::seeds(std::size_t count) const {
  std::vector<Endpoint> out;
  out.reserve(count);
  for (std::size_t i = 0; i < count; ++i) out.push_back({nodes[i]->address, 7401});
  return out;
}

bool TestCluster::whole() const {
  for (const auto& node : nodes) {
    if (node->members() != nodes.size() || !node->gossiper->views_agree()) return false;
    const ViewPtr view = node->gossiper->view();
    if (view->change != nullptr || !view->ring_saved) return false;
    for (const auto& other : nodes) {
      if (!node->sees_up(*other)) return false;
    }
  }
  return true;
}

void TestCluster::boot_all(std::size_t seed_count) {
  for (auto& node : nodes) (void)node->boot(seeds(seed_count));
}

bool TestCluster::all_see(const TestNode& subject, Liveness liveness) const {
  for (const auto& node : nodes) {
    if (node.get() == &subject || !node->up()) continue;
    if (node->sees(subject) != liveness) return false;
  }
  return true;
}

}  // namespace parley::membership
