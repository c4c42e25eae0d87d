// Whole nodes of membership (Gossiper, driver of changes, real Rpc, remembered disk) in a fake
// world.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "membership/driver/gossiper.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/membership/dataless_changes.h"

namespace parley::membership {

class MemoryStateKeeper final : public StateKeeper {
 public:
  explicit MemoryStateKeeper(runtime::Loop& loop) : loop_(loop) {}
  std::uint64_t commits() const override { return count; }
  void save(Bytes state, std::function<void()> done) override;
  std::optional<Bytes> kept;
  Duration delay = 2ms;
  int saves = 0;
  std::uint64_t count = 0;  // of clients' data

 private:
  runtime::Loop& loop_;
};

struct TestNode : MembershipObserver {
  TestNode(fake::World& world_, int number_, std::uint64_t seed_);

  // Error: what make_gossiper said.
  Status boot(std::vector<Endpoint> seeds, bool found = false, std::string cluster = "test");
  // After a refusal with `becomes`, as the node's wiring does it: the id is that one's, and the
  // next boot is above all earlier ones.
  void begin_again(const std::vector<Endpoint>& seeds);
  // What the others are told.
  Endpoint reached_at() const { return {advertised.empty() ? address : advertised, 7401}; }
  // As kill -9: the kernel closes its sockets.
  void kill();
  bool up() const;
  std::size_t members() const;
  Liveness sees(const TestNode& other) const { return gossiper->view()->find(other.id)->liveness; }
  bool sees_up(const TestNode& other) const;

  void view_changed(const ViewPtr& view) override;
  void member_returned(const NodeId& node) override;

  fake::World& world;
  int number;
  std::uint64_t seed;
  std::string address, advertised;
  fake::Node& host;
  NodeId id;
  Generation generation = 0;
  bool holds_data = false, writes = false;
  std::optional<ConflictRule> conflict_rule;
  std::string rack = "default";  // --rack
  std::string dc = "default";    // --dc
  MachineSeat seat;
  MachineStart machine;
  Features features = kFeatures;
  MembershipOptions options;
  runtime::RpcOptions rpc_options;
  Logger log;  // its gossiper's
  MemoryStateKeeper keeper;
  std::string refused;
  Generation later = 0, doubted = 0;  // of the refusal
  bool restarts = false;
  std::string replaces;         // --replace
  bool rebuilding = false;      // its disk lacks what it had
  bool stopped_cleanly = true;  // its last boot
  NodeId becomes;               // of the refusal
  std::vector<ViewPtr> views;
  std::vector<NodeId> returned, ever_dead;
  std::unique_ptr<MetricRegistry> metrics;
  std::unique_ptr<runtime::Rpc> rpc;
  std::unique_ptr<Gossiper> gossiper;
  std::unique_ptr<DatalessChanges> changes;
};

struct TestCluster {
  explicit TestCluster(int count, std::uint64_t seed = 1);
  ~TestCluster();
  TestNode& operator[](std::size_t i) { return *nodes[i]; }
  std::vector<Endpoint> seeds(std::size_t count) const;
  // Every running node sees every node of the cluster up, and all say the same digests. All have
  // also saved that no change is under way.
  bool whole() const;
  void boot_all(std::size_t seed_count);
  bool all_see(const TestNode& subject, Liveness liveness) const;

  fake::World world;
  Random random;
  std::vector<std::unique_ptr<TestNode>> nodes;
};

}  // namespace parley::membership
