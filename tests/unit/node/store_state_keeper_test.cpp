#include "node/store_state_keeper.h"

#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::node {
namespace {

TEST_CASE("saved state: tells whether the ring was changing", "[api]") {
  fake::World world;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::TempStore store(loop);
  const auto status = GENERATE(ring::RingStatus::Normal, ring::RingStatus::Joining,
                               ring::RingStatus::Leaving, ring::RingStatus::Entering);
  membership::SavedState state;
  state.cluster.octets.fill(2);
  state.cluster_name = "parley";
  state.cluster_key = Bytes(32, 'k');
  membership::NodeRecord& other = state.nodes.emplace_back();
  other.node.octets.fill(1);
  other.version = membership::NodeRecord::kFirstVersion;
  other.address = "127.0.0.2";
  other.peer_port = other.client_port = 7401;
  other.rack = other.dc = "default";
  other.ring = {other.node, 1, status, other.rack, {7}};
  StoreStateKeeper keeper(*store, loop, Logger());
  keeper.save(membership::encode_state(state), [] {});
  world.run_for(1s);
  REQUIRE(membership::decode_state(keeper.stored().value_or("")).ok());

  CHECK(was_in_ring_change(*store) == (status != ring::RingStatus::Normal));
}

}  // namespace
}  // namespace parley::node
