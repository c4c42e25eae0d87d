// A disk that comes back from a closed network, with a layout that copies have chosen there.
#include "membership/layout/keyspace_edits.h"
#include "membership/records/record_codec.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

TEST_CASE("layout of copies: it is a fork only once another node saves it") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  const auto save = scene.ledger.on_membership;
  membership::SavedState state;
  scene.ledger.on_membership = [&](const std::string& node, ByteView bytes) {
    state = *membership::decode_state(bytes);
    save(node, bytes);
  };
  REQUIRE(scene.layouts->must_choose(
      [](auto& layout) { return alter_keyspace(layout, "default", {.ttl_ms = 1'000'000}); }));
  scene.ledger.on_membership = save;
  membership::Layout of_copies = *state.layout;
  ++of_copies.keyspaces.front().ttl_ms;
  state.layout = std::make_shared<const membership::Layout>(of_copies);

  scene.layouts->on_copy_restored(scene.nodes[0]->name());
  save(scene.nodes[0]->name(), encode_state(state));
  CHECK(quiet.found().empty());
  CHECK(scene.history.excuses.uses("restored_layout") == 1);
  save(scene.nodes[1]->name(), encode_state(state));
  CHECK(quiet.found() == "fork");
}

}  // namespace
}  // namespace parley::sim
