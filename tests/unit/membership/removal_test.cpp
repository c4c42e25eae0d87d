#include "membership/consent/removal_steps.h"

#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

// As node 1 sees them.
View view_of(const std::vector<RingStatus>& statuses) {
  View view;
  view.self = id(1);
  std::vector<ring::RingRecord> records;
  std::uint8_t n = 0;
  for (const RingStatus status : statuses) {
    ++n;
    Member member;
    member.record.node = member.record.ring.node = id(n);
    member.record.address = "127.0.0." + std::to_string(n);
    member.record.ring.status = status;
    member.record.ring.slots = {n};
    records.push_back(member.record.ring);
    view.members.push_back(std::move(member));
  }
  view.ring = ring::Ring::build(records);
  return view;
}

constexpr RingStatus kIn = RingStatus::Normal;

}  // namespace

TEST_CASE("removal: of a node that is down, by one that serves", "[membership]") {
  View view = view_of({kIn, kIn});
  Member& lost = view.members[1];
  const Status is_up = may_remove(lost, true);
  REQUIRE_FALSE(is_up);
  CHECK(is_up.error().message.find("parley decommission 127.0.0.2") != std::string::npos);
  lost.liveness = Liveness::Dead;
  CHECK(may_remove(lost, true));
  REQUIRE_FALSE(may_remove(lost, false));
  CHECK(may_remove(lost, false).error().code == ErrorCode::NotReady);
}

TEST_CASE("removal: only a majority may remove the others", "[membership]") {
  const View five = view_of({kIn, kIn, kIn, kIn, kIn});
  CHECK(check_majority(five, {id(4), id(5)}));
  const Status three = check_majority(five, {id(3), id(4), id(5)});
  REQUIRE_FALSE(three);
  CHECK(three.error().message.find("127.0.0.3 is lost or only cut off") != std::string::npos);
  CHECK_FALSE(check_majority(view_of({kIn, kIn}), {id(2)}));
  // Those that are being removed are still among the five, and remain for nobody.
  const View second = view_of({kIn, kIn, kIn, kIn, RingStatus::Removing});
  CHECK(check_majority(second, {id(4)}));
  CHECK_FALSE(check_majority(second, {id(4), id(3)}));
  // One that joins has no voice yet, but may consent.
  CHECK(check_majority(view_of({kIn, kIn, kIn, RingStatus::Joining}), {id(3)}));
}

TEST_CASE("removal: a node that rebuilds itself takes part, and makes no majority",
          "[membership]") {
  View view = view_of({kIn, kIn, RingStatus::Removing});
  view.members[2].liveness = Liveness::Dead;
  CHECK(check_majority(view, {id(3)}));
  view.members[0].record.serves = false;
  CHECK(check_majority(view, {id(3)}).error().message.ends_with("do not count: 127.0.0.1"));
  CHECK(remaining_are_up(view));
  CHECK_FALSE(may_lead_removal(view));
  view.members[1].record.serves = false;
  CHECK(may_lead_removal(view));
  view.members[1].liveness = Liveness::Dead;
  CHECK_FALSE(remaining_are_up(view));
}

TEST_CASE("removal: somebody has to have keys", "[membership]") {
  const View view = view_of({kIn, kIn, RingStatus::Removing});
  CHECK(others_have_keys(view, {id(2)}));
  CHECK_FALSE(others_have_keys(view, {id(1), id(2)}));
}

TEST_CASE("removal: how it begins follows from what the lost node was doing", "[membership]") {
  const auto first = [](RingStatus status) {
    ring::RingRecord record;
    record.slots = {1};
    record.status = status;
    return first_step(record);
  };
  CHECK(first(RingStatus::Normal) == RingStatus::Removing);
  CHECK(first(RingStatus::Leaving) == RingStatus::Removing);
  CHECK(first(RingStatus::Joining) == RingStatus::Removed);
  CHECK(first(RingStatus::Entering) == RingStatus::Dropped);
  CHECK(first(RingStatus::Emptying) == RingStatus::Dropped);
  CHECK(first(RingStatus::Shifted) == RingStatus::Dropped);
}

TEST_CASE("removal: each step waits for all others, and only the first for the lost node",
          "[membership]") {
  struct Row {
    RemovalSeen seen;  // status, it is up, others are up, others have all
    std::optional<RingStatus> next;
  };
  const std::vector<Row> rows = {
      {{RingStatus::Removing, false, true, true}, RingStatus::Dropped},
      {{RingStatus::Removing, true, true, true}, {}},
      {{RingStatus::Removing, false, false, true}, {}},
      {{RingStatus::Removing, false, true, false}, {}},
      {{RingStatus::Dropped, false, true, true}, RingStatus::Removed},
      {{RingStatus::Dropped, true, true, true}, RingStatus::Removed},
      {{RingStatus::Dropped, false, false, true}, {}},
      {{RingStatus::Dropped, false, true, false}, {}},
      {{RingStatus::Removed, false, true, true}, {}},
      {{RingStatus::Normal, false, true, true}, {}},
      {{RingStatus::Leaving, false, true, true}, {}},
      {{RingStatus::Emptying, false, true, true}, {}},
  };
  for (const Row& row : rows) {
    INFO(static_cast<int>(row.seen.status)
         << row.seen.is_up << row.seen.others_are_up << row.seen.others_have_all);
    CHECK(next_step(row.seen) == row.next);
  }
}

TEST_CASE("removal: the first node that serves goes on with it", "[membership]") {
  View view;
  view.self = id(3);
  for (std::uint8_t n = 1; n <= 4; ++n) {
    Member member;
    member.record.node = member.record.ring.node = id(n);
    member.record.ring.status = RingStatus::Normal;
    view.members.push_back(member);
  }
  CHECK(remover_of(view, id(1)) == id(2));
  CHECK(remover_of(view, id(4)) == id(1));
  view.members[0].liveness = Liveness::Dead;
  view.members[1].record.serves = false;
  CHECK(remover_of(view, id(4)) == id(3));
  view.members[2].record.ring.status = RingStatus::Joining;
  CHECK(remover_of(view, id(4)) == id(2));  // nobody serves
  view.members[1].liveness = Liveness::Dead;
  CHECK(remover_of(view, id(4)) == std::nullopt);
}

}  // namespace parley::membership
