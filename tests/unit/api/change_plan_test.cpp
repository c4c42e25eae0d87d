#include "api/admin/changes/change_plan.h"

#include "tests/catch.h"
#include "tests/unit/api/view_with_layout.h"

namespace parley::api {
namespace {

using membership::Liveness;
using ring::RingStatus;

NodeId node(std::uint8_t n) {
  NodeId id;
  id.octets[15] = n;
  return id;
}

// Nodes 1 to `count`, with many places on the ring each, as node 1 sees them.
membership::View view_of(std::uint8_t count, std::uint32_t factor = 3) {
  membership::View view;
  view.self = node(1);
  std::vector<ring::RingRecord> records;
  for (std::uint8_t n = 1; n <= count; ++n) {
    membership::Member member;
    member.record.node = member.record.ring.node = node(n);
    member.record.address = "127.0.0." + std::to_string(n);
    member.record.client_port = 7400;
    member.record.peer_port = 7401;
    member.record.ring.version = 1;
    member.record.ring.status = RingStatus::Normal;
    member.record.ring.slots = ring::allocate_slots(*ring::Ring::build(records), node(n), 64);
    records.push_back(member.record.ring);
    view.members.push_back(std::move(member));
  }
  membership::KeyspaceRecord keyspace;
  keyspace.name = "default";
  keyspace.replication_factor = factor;
  view.keyspaces = {keyspace};
  view.ring = ring::Ring::build(records);
  fake::add_layout(view);
  return view;
}

TEST_CASE("leave plan: the others share what one node owns", "[api][leave]") {
  auto view = view_of(6);
  const auto plan = ChangePlanner().leave(view, {node(4)}, 6'000'000);
  CHECK(plan.address == "127.0.0.4");
  CHECK(plan.node == to_text(node(4)));
  CHECK(plan.copies == 3);
  CHECK(plan.copies_after == 3);
  CHECK(plan.moving.empty());
  REQUIRE(plan.others.size() == 5);
  double before = 0, after = 0;
  std::uint64_t bytes = 0;
  for (const auto& row : plan.others) {
    CHECK(row.serves);
    CHECK(row.owns_after > row.owns);
    CHECK(row.gains_bytes > 300'000);
    before += row.owns;
    after += row.owns_after;
    bytes += row.gains_bytes;
  }
  CHECK(before == Approx(3 - view.ring->owned_share(node(4), 3)));
  CHECK(after == Approx(3));
  CHECK(bytes <= 6'000'000);
  CHECK(bytes > 5'999'990);
  // It says the same at every step of the way.
  for (const auto status : {RingStatus::Leaving, RingStatus::Emptying}) {
    view.members[3].record.ring.status = status;
    CHECK(ChangePlanner().leave(view, {node(4)}, 6'000'000) == plan);
  }
}

TEST_CASE("leave plan: each keyspace has its own copies and losses", "[api][leave]") {
  auto view = view_of(3);
  view.keyspaces.push_back({.id = {}, .name = "cache", .replication_factor = 1});
  view.keyspaces.push_back({.id = {}, .name = "dropped", .dropped_at = {1}});
  const auto plan = ChangePlanner().leave(view, {node(2)}, 1000);
  const double alone = view.ring->owned_share(node(2), 1);
  CHECK(plan.keyspaces == std::vector<client::RingPlanKeyspace>{{"cache", 1, 1, alone, alone},
                                                                {"default", 3, 2, 0, 0}});
  CHECK(plan.lost_all == alone);
  CHECK(plan.others.at(0).gains_bytes > 0);
}

TEST_CASE("leave plan: with fewer nodes than copies, each key loses one", "[api][leave]") {
  const auto plan = ChangePlanner().leave(view_of(3), {node(1)}, 1000);
  CHECK(plan.copies == 3);
  CHECK(plan.copies_after == 2);
  for (const auto& row : plan.others) {
    CHECK(row.owns_after == Approx(1));
    CHECK(row.gains_bytes == 0);  // they have everything
  }
  const auto last = ChangePlanner().leave(view_of(1), {node(1)}, 1000);
  CHECK(last.others.empty());
  CHECK(last.copies == 1);
  CHECK(last.copies_after == 0);
}

TEST_CASE("change plan: counts the racks that hold copies", "[api][leave]") {
  auto view = view_of(5);
  CHECK(ChangePlanner().leave(view, {node(5)}, 0).racks == 0);  // they do not count here
  std::vector<ring::RingRecord> records;
  const char* const racks[] = {"a", "a", "b", "b", "c"};
  for (std::size_t i = 0; i < 5; ++i) {
    auto& record = view.members[i].record.ring;
    record.rack = racks[i];
    record.spreads = true;
    records.push_back(record);
  }
  view.ring = ring::Ring::build(records);
  fake::add_layout(view);
  const auto last = ChangePlanner().leave(view, {node(5)}, 0);
  CHECK((last.racks == 3 && last.racks_after == 2));
  const auto other = ChangePlanner().leave(view, {node(4)}, 0);
  CHECK((other.racks == 3 && other.racks_after == 3));
  const auto moved = ChangePlanner().shift(view, node(5), {"a", 0}, 0);
  CHECK((moved.racks == 3 && moved.racks_after == 2));
}

TEST_CASE("change plan: with a node that was about to join nothing is lost", "[api][leave]") {
  auto view = view_of(4);
  view.members[3].record.ring.status = RingStatus::Joining;
  view.members[3].liveness = Liveness::Dead;
  const auto plan = ChangePlanner().leave(view, {node(4)}, 0);
  CHECK((plan.lost_some == 0 && plan.lost_most == 0 && plan.lost_all == 0));
  for (const auto& row : plan.others) CHECK(row.owns == Approx(1));
}

TEST_CASE("leave plan: says who does not serve, and who else moves", "[api][leave]") {
  auto view = view_of(5);
  view.members[1].liveness = Liveness::Dead;
  view.members[2].record.serves = false;
  view.members[4].record.ring.status = RingStatus::Leaving;
  const auto plan = ChangePlanner().leave(view, {node(4)}, 1000);
  REQUIRE(plan.others.size() == 4);
  CHECK(plan.others[0].serves);
  CHECK_FALSE(plan.others[1].serves);
  CHECK_FALSE(plan.others[2].serves);
  CHECK(plan.moving == "127.0.0.5");
}

TEST_CASE("leave plan: a node that cannot be asked is taken to be as full as this one",
          "[api][leave]") {
  const auto view = view_of(6);
  const double share = view.ring->owned_share(node(4), 3) / view.ring->owned_share(node(1), 3);
  CHECK(static_cast<double>(ChangePlanner().likely_bytes(view, {node(4)}, 1'000'000)) ==
        Approx(1e6 * share).margin(1));
  CHECK(ChangePlanner().likely_bytes(view, {node(4)}, 0) == 0);
}

TEST_CASE("change plan: a node with another weight takes from all, or gives to all",
          "[api][leave]") {
  const auto view = view_of(6);
  const std::size_t vnodes = GENERATE(96U, 32U);
  const auto plan = ChangePlanner().shift(view, node(4), {"", vnodes}, 6'000'000);
  CHECK(plan.address == "127.0.0.4");
  CHECK_FALSE(plan.is_over);
  CHECK(plan.copies_after == 3);
  REQUIRE(plan.others.size() == 5);
  const bool grows = vnodes > 64;
  CHECK((plan.own.owns_after > plan.own.owns) == grows);
  CHECK((plan.own.gains_bytes > 0) == grows);
  CHECK((plan.own.loses_bytes > 0) == !grows);
  double after = plan.own.owns_after;
  for (const auto& row : plan.others) {
    CHECK((row.gains_bytes > 0) == !grows);
    after += row.owns_after;
  }
  CHECK(after == Approx(3));
  CHECK(ChangePlanner().shift(view, node(4), {"", 64}, 1000).is_over);
}

TEST_CASE("change plan: a new node takes its share", "[api][leave]") {
  const auto plan = ChangePlanner().join(view_of(5), {}, 1'000'000);
  CHECK(plan.own.owns_after == Approx(0.5).margin(0.1));
  CHECK(plan.own.gains_bytes > 500'000);
  REQUIRE(plan.others.size() == 5);
  double lost = 0;
  for (const auto& row : plan.others) {
    CHECK(row.owns_after <= row.owns);
    lost += static_cast<double>(row.loses_bytes);
  }
  CHECK(lost == Approx(static_cast<double>(plan.own.gains_bytes)).margin(10));
}

TEST_CASE("change plan: says what is lost with several nodes", "[api][leave]") {
  auto view = view_of(5);
  for (const std::size_t i : {1U, 2U, 3U}) view.members[i].liveness = Liveness::Dead;
  const auto one = ChangePlanner().leave(view, {node(2)}, 1000);
  CHECK(one.lost_some == Approx(view.ring->owned_share(node(2), 3)));
  CHECK(one.lost_most == 0);
  const auto three = ChangePlanner().leave(view, {node(2), node(3), node(4)}, 1000);
  CHECK(three.lost_all > 0);
  CHECK(three.lost_most > three.lost_all);
  CHECK(three.lost_some == Approx(1));
  CHECK(three.copies_after == 2);
  CHECK(three.others.size() == 2);
}

TEST_CASE("change plan: counts those that are being removed as gone", "[api][leave]") {
  auto view = view_of(5);
  for (const std::size_t i : {1U, 2U}) view.members[i].liveness = Liveness::Dead;
  const auto both = ChangePlanner().leave(view, {node(2), node(3)}, 1000);
  view.members[1].record.ring.status = RingStatus::Removing;
  const auto second = ChangePlanner().leave(view, {node(3)}, 1000);
  CHECK(second.lost_most == Approx(both.lost_most));
  CHECK(second.lost_most > 0);
  CHECK(second.copies_after == 3);
  REQUIRE(second.others.size() == 3);
  double after = 0;
  for (const auto& row : second.others) after += row.owns_after;
  CHECK(after == Approx(3));
  CHECK(second.moving.empty());
  // Another removal takes the hand-over back, so its copies count as lost again.
  view.members[1].record.ring.status = RingStatus::Dropped;
  CHECK(ChangePlanner().leave(view, {node(3)}, 1000).lost_most == Approx(both.lost_most));
}

TEST_CASE("change plan: who can have which weight and rack", "[api][leave]") {
  CHECK(check_wish({"r2", 1024}).ok());
  CHECK(check_wish({}).ok());
  CHECK_FALSE(check_wish({"", 1025}).ok());
  CHECK_FALSE(check_wish({"a b", 0}).ok());
  CHECK_FALSE(check_wish({std::string(65, 'r'), 0}).ok());
}

TEST_CASE("leave plan: a node is named by address, either port or id", "[api][leave]") {
  auto view = view_of(4);
  const std::vector<std::string> names = {"127.0.0.3", "127.0.0.3:7400", "127.0.0.3:7401",
                                          to_text(node(3))};
  for (const std::string& name : names) {
    CHECK(*find_leaver(view, name) == node(3));
  }
  CHECK(find_leaver(view, "").error().code == ErrorCode::InvalidArgument);
  CHECK(find_leaver(view, "127.0.0.9").error().code == ErrorCode::NotFound);
  CHECK(find_leaver(view, "127.0.0.3:7402").error().code == ErrorCode::NotFound);
  // Two nodes on one machine have ports of their own.
  view.members[3].record.address = "127.0.0.3";
  view.members[3].record.client_port = 7500;
  view.members[3].record.peer_port = 7501;
  CHECK(find_leaver(view, "127.0.0.3").error().code == ErrorCode::InvalidArgument);
  CHECK(*find_leaver(view, "127.0.0.3:7501") == node(4));
  // Only one that is up can leave.
  view.members[2].liveness = Liveness::Dead;
  CHECK(*find_leaver(view, "127.0.0.3") == node(4));
  // And only one that is not can be lost.
  CHECK(*find_leaver(view, "127.0.0.3", false) == node(3));
  CHECK(*find_leaver(view, "127.0.0.2", false) == node(2));
}

}  // namespace
}  // namespace parley::api
