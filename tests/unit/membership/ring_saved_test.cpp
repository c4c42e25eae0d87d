// What a view says of the ring on disk, while a node that joins goes to and fro.
#include "membership/consent/steps.h"
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// Of a node as the disk of another one knows it.
ring::RingStatus status_on_disk(const TestNode& at, const NodeId& node) {
  const auto state = decode_state(*at.keeper.kept);
  REQUIRE(state.ok());
  for (const NodeRecord& record : state->nodes) {
    if (record.node == node) return record.ring.status;
  }
  return ring::RingStatus::Removed;
}

// An earlier step of the same change may have had the same ring.
TEST_CASE("ring saved: once the disk has this very step (a slow disk, a joiner to and fro)",
          "[membership][cluster]") {
  TestCluster cluster(2, Protocol::Consent);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  cluster[0].holds_data = true;
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[1].refused.empty(); }, 3s));
  cluster[1].begin_again(cluster.seeds(1));
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 3s));
  cluster.world.run_for(1s);
  cluster[0].keeper.delay = 500ms;
  const NodeId joiner = cluster[1].id;
  bool enters = false;
  // Every 100 ms a step, as far as it is heard of.
  for (int i = 0; i < 40; ++i) {
    if (i == 0 || i == 6) cluster[1].gossiper->consent().enter_ring();
    if (i == 1) cluster[1].gossiper->consent().step_back();
    cluster.world.run_for(100ms);
    const auto view = cluster[0].gossiper->view();
    const ring::RingStatus known = view->find(joiner)->record.ring.status;
    INFO("after " << (i + 1) * 100 << " ms");
    if (view->ring_saved) CHECK(status_on_disk(cluster[0], joiner) == known);
    enters = known == ring::RingStatus::Entering && view->ring_saved;
  }
  CHECK(enters);
}

}  // namespace
}  // namespace parley::membership
