// When a node that has started shows itself to the others.
#include "api/node/store_state_keeper.h"

#include "membership/records/record_codec.h"
#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::api {
namespace {

class StillSurveying final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  void when_surveyed(const std::function<void()>& done) override { surveyed = done; }
  std::function<void()> surveyed;
};

TEST_CASE("return: a node waits for its survey only if the ring was changing", "[api]") {
  fake::World world;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::TempStore store(loop);
  store.put_behind<StillSurveying>();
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

  bool returns = false;
  when_fit_to_return(*store, [&] { returns = true; });
  REQUIRE(returns == (status == ring::RingStatus::Normal));
  if (!returns) dynamic_cast<StillSurveying&>(*store).surveyed();
  CHECK(returns);
}

}  // namespace
}  // namespace parley::api
