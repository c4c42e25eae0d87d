// The rules behind /readyz: who takes the blame for a refusal, and who passes a probe of a level.
#include "node/level_probe.h"
#include "node/peer_refusals.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::node {
namespace {

// Nodes are letters, and the first `count` are members.
membership::View view_with_members(std::size_t count) {
  membership::View view;
  view.members.resize(count);
  char name = 'A';
  for (auto& member : view.members) {
    member.record.ring.node = member.record.node = membership::lettered::id(name);
    member.record.address = std::string(1, name++);
  }
  view.self = view.members.front().record.node;
  return view;
}

TEST_CASE("refusals: a node takes the blame if most members refuse it, or none has accepted it") {
  struct Row {
    std::size_t members;
    std::string accepted, refusing;
    bool is_ready;
  };
  for (const Row& row : {Row{3, "", "", true}, Row{3, "", "BC", false}, Row{3, "", "B", false},
                         Row{3, "B", "C", true}, Row{3, "BC", "BC", false}, Row{2, "B", "B", true},
                         Row{2, "", "B", false}, Row{4, "B", "CD", true}, Row{5, "B", "CDE", false},
                         Row{3, "B", "XYZ", true}, Row{3, "", "X", false}, Row{1, "", "X", true}}) {
    CAPTURE(row.members, row.accepted, row.refusing);
    PeerRefusals refusals;
    for (const char peer : row.accepted) refusals.on_accepted({std::string(1, peer), 0}, true);
    for (const char peer : row.refusing) refusals.on_refused({}, {std::string(1, peer), 0}, "why");
    CHECK(refusals.not_ready(view_with_members(row.members)).has_value() != row.is_ready);
  }
}

TEST_CASE("refusals: a large machine with a wrong secret takes the blame, and no other does") {
  membership::View view = view_with_members(5);
  for (const std::size_t i : {3U, 4U})
    view.members[i].record.ring.machine = view.members[2].record.ring.machine_id();
  const auto is_ready = [&view](char self, const std::string& accepted,
                                const std::string& refusing) {
    view.self = membership::lettered::id(self);
    PeerRefusals refusals;
    for (const char peer : accepted) refusals.on_accepted({std::string(1, peer), 0}, true);
    for (const char peer : refusing) refusals.on_refused({}, {std::string(1, peer), 0}, "why");
    return !refusals.not_ready(view);
  };
  CHECK(is_ready('A', "B", "CDE"));
  CHECK_FALSE(is_ready('C', "ABDE", "AB"));
  CHECK_FALSE(is_ready('D', "CE", "A"));
}

TEST_CASE("refusals: one ends with an acceptance or with age, and a newcomer vouches for nobody") {
  const membership::View view = view_with_members(3);
  const Endpoint peer{"B", 0};
  PeerRefusals refusals;
  refusals.on_refused({}, peer, "why");
  refusals.on_accepted({"X", 0}, false);
  refusals.expire(Instant{} + PeerRefusals::kMaxAge);
  CHECK(refusals.not_ready(view));
  CHECK(refusals.reason_of(peer) == "why");
  SECTION("acceptance") { refusals.on_accepted(peer, true); }
  SECTION("age") { refusals.expire(Instant{} + PeerRefusals::kMaxAge + 1s); }
  CHECK_FALSE(refusals.not_ready(view));
  CHECK(refusals.empty());
}

TEST_CASE("level probe: one side of each partition passes at quorum, and never a lone node") {
  const std::string all = GENERATE("ABC", "ABCD", "ABCDE");
  membership::Layout layout = membership::lettered::layout_of(all);
  for (std::size_t i = 0; i < all.size(); ++i)
    layout.members[i].record.ring.slots = {static_cast<Slot>(i * kSlotCount / all.size())};
  for (unsigned mask = 1; mask + 1 < 1U << all.size(); ++mask) {
    std::string here, there;
    for (std::size_t i = 0; i < all.size(); ++i) ((mask >> i & 1U) != 0 ? here : there) += all[i];
    CAPTURE(here, there);
    const bool passes =
        probe_level(membership::lettered::view_of(layout, there, here[0]), "default", "quorum")
            .ok();
    CHECK(passes !=
          probe_level(membership::lettered::view_of(layout, here, there[0]), "default", "quorum")
              .ok());
    if (there.size() == 1) CHECK(passes);
  }
}

}  // namespace
}  // namespace parley::node
