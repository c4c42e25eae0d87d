// A node joins or leaves: which rings hold before and after that.
#include "ring/change.h"

#include "tests/catch.h"

namespace parley::ring {
namespace {

NodeId node(std::uint8_t n) {
  NodeId id;
  id.octets[0] = n;
  return id;
}

// Nodes 1 to 6, of which the fourth has this status.
std::vector<RingRecord> records(RingStatus fourth) {
  std::vector<RingRecord> out;
  for (std::uint8_t n = 1; n <= 6; ++n) {
    RingRecord record{node(n), 1, RingStatus::Normal, "default", {}};
    record.slots = allocate_slots(*Ring::build(out), node(n), 16);
    out.push_back(record);
  }
  out[3].status = fourth;
  return out;
}

TEST_CASE("change: each step of a join or a leave has the same two rings", "[ring]") {
  using enum RingStatus;
  const std::uint64_t with = Ring::build(records(Normal))->digest(),
                      without = Ring::build(records(Left))->digest();
  for (const auto status : {Joining, Entering, Leaving, Emptying, Removing, Dropped}) {
    CAPTURE(static_cast<int>(status));
    const bool is_made = status == Entering || status == Emptying || status == Dropped;
    const auto change = Change::of_all(records(status), is_made, 7);
    CHECK(change->node() == node(4));
    CHECK(change->id() == 7);
    const bool removes = status == Removing || status == Dropped;
    const bool leaves = status == Leaving || status == Emptying || removes;
    CHECK(change->is_join() != leaves);
    CHECK(change->is_leave() == leaves);
    CHECK(change->is_removal() == removes);
    CHECK(change->before().digest() == (leaves ? with : without));
    CHECK(change->after().digest() == (leaves ? without : with));
    // The ring is the later one exactly when the change is made.
    const Ring& now = change->is_made() ? change->after() : change->before();
    CHECK(Ring::build(records(status))->digest() == now.digest());
  }
}

TEST_CASE("change: it is of a factor if no node moves", "[ring]") {
  for (const auto status : {RingStatus::Normal, RingStatus::Left, RingStatus::Removed})
    CHECK(Change::of_all(records(status), false, 1)->is_of_factor());
  // One that has not taken its slots yet changes nothing.
  auto fresh = records(RingStatus::Joining);
  fresh[3].slots.clear();
  CHECK(Change::of_all(fresh, false, 1)->is_of_factor());
}

TEST_CASE("change: a lost node names it, or else the first that joins or leaves", "[ring]") {
  auto all = records(RingStatus::Joining);
  all[0].status = RingStatus::Shifting;
  all[0].way = {{"default", {5}}};
  all[4].status = RingStatus::Leaving;
  CHECK(Change::of_all(all, false, 1)->node() == node(4));
  all[5].status = RingStatus::Removing;
  const auto change = Change::of_all(all, false, 1);
  CHECK(change->node() == node(6));
  CHECK(change->after().nodes() == std::vector{node(1), node(2), node(3), node(4)});
}

}  // namespace
}  // namespace parley::ring
