#include "membership/topology/removal.h"

#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

// As node 1 sees them.
View view_of(const std::vector<RingStatus>& statuses) {
  View view;
  view.self = id(1);
  std::vector<NodeRecord> records;
  std::uint8_t n = 0;
  for (const RingStatus status : statuses) {
    ++n;
    Member member;
    member.record.node = member.record.ring.node = id(n);
    member.record.address = "127.0.0." + std::to_string(n);
    member.record.ring.status = status;
    member.record.ring.slots = {n};
    records.push_back(member.record);
    view.members.push_back(std::move(member));
  }
  set_layout(view, first_layout(records, {KeyspaceId{{7}}, "default"}));
  return view;
}

constexpr RingStatus kIn = RingStatus::Normal;

}  // namespace

TEST_CASE("removal: only of a node that is down", "[membership]") {
  View view = view_of({kIn, kIn});
  Member& lost = view.members[1];
  const Status is_up = may_remove(lost);
  REQUIRE_FALSE(is_up);
  CHECK(is_up.error().message.find("parley decommission 127.0.0.2") != std::string::npos);
  lost.liveness = Liveness::Dead;
  CHECK(may_remove(lost));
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
  // One that joins counts among those that remain, but not among all.
  CHECK(check_majority(view_of({kIn, kIn, kIn, RingStatus::Joining}), {id(3)}));
}

TEST_CASE("removal: a node that rebuilds itself makes no majority", "[membership]") {
  View view = view_of({kIn, kIn, RingStatus::Removing});
  view.members[2].liveness = Liveness::Dead;
  CHECK(check_majority(view, {id(3)}));
  view.members[0].record.serves = false;
  CHECK(check_majority(view, {id(3)}).error().message.ends_with("do not count: 127.0.0.1"));
}

}  // namespace parley::membership
