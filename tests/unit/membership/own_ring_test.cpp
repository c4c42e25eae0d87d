#include "membership/consent/own_ring.h"

#include "tests/catch.h"

namespace parley::membership {
namespace {

using ring::RingRecord;
using ring::RingStatus;

const std::vector<Slot> kHas = {1, 2, 3}, kFew = {1}, kOther = {7, 8};

RingRecord record_of(RingStatus status, std::vector<ring::Stand> way = {}) {
  RingRecord record;
  record.status = status;
  record.rack = "a";
  record.slots = kHas;
  record.way = std::move(way);
  return record;
}

}  // namespace

TEST_CASE("own ring: the steps of a leave, and the way back", "[membership]") {
  const RingRecord leaving = record_of(RingStatus::Leaving);
  const RingRecord emptying = handed_over(leaving);
  CHECK(emptying == record_of(RingStatus::Emptying));
  CHECK(stepped_back(emptying, false) == leaving);
  CHECK(stepped_back(emptying, true) == emptying);  // somebody may count on the next step
  CHECK(ended(emptying) == record_of(RingStatus::Left));
  CHECK(stepped_back(record_of(RingStatus::Entering), false) == record_of(RingStatus::Joining));
}

TEST_CASE("own ring: one that shifts goes from stand to stand, and remembers the last one",
          "[membership]") {
  const RingRecord first = record_of(RingStatus::Shifting, {{"a", {}}, {"b", kOther}});
  const RingRecord gave_all = handed_over(first);
  CHECK(gave_all.status == RingStatus::Shifted);
  CHECK(gave_all.slots.empty());
  CHECK(handed_over(gave_all) == gave_all);
  CHECK(stepped_back(gave_all, false) == first);
  CHECK(stepped_back(gave_all, true) == gave_all);
  CHECK(stepped_back(first, false) == first);

  const RingRecord second = ended(gave_all);
  CHECK(second.status == RingStatus::Shifting);
  const RingRecord there = ended(handed_over(second));
  CHECK(there.status == RingStatus::Normal);
  CHECK(there.stand() == ring::Stand{"b", kOther});
  CHECK(there.way.empty());
}

TEST_CASE("own ring: a node may stay as long as its earlier stand is known and nobody else's",
          "[membership]") {
  const ring::Stand few{"a", kFew}, none{"a", {}};
  CHECK(may_stay(record_of(RingStatus::Leaving), false));
  CHECK(may_stay(record_of(RingStatus::Emptying), false));
  CHECK_FALSE(may_stay(record_of(RingStatus::Emptying), true));
  CHECK_FALSE(may_stay(record_of(RingStatus::Normal), false));  // there is nothing to take back
  CHECK(may_stay(record_of(RingStatus::Shifting, {none}), false));
  CHECK(may_stay(record_of(RingStatus::Shifted, {few}), false));
  CHECK_FALSE(may_stay(record_of(RingStatus::Shifted, {few}), true));
  CHECK_FALSE(may_stay(record_of(RingStatus::Shifted, {none}), false));  // it has given all away
  RingRecord rests = record_of(RingStatus::Shifting, {few});
  rests.slots.clear();
  CHECK_FALSE(may_stay(rests, false));
}

TEST_CASE("own ring: the next life goes on where the disk says that the last one was",
          "[membership]") {
  struct Row {
    RingStatus last;
    bool shifts, lacks_data;
    RingStatus now;
    bool ends;
  };
  const std::vector<Row> rows = {
      {RingStatus::Normal, false, false, RingStatus::Normal, false},
      {RingStatus::Normal, false, true, RingStatus::Normal, false},
      // It had all that it joined for, or it had not.
      {RingStatus::Joining, false, false, RingStatus::Normal, false},
      {RingStatus::Entering, false, false, RingStatus::Normal, false},
      {RingStatus::Joining, false, true, RingStatus::Joining, false},
      {RingStatus::Entering, false, true, RingStatus::Joining, false},
      {RingStatus::Leaving, false, false, RingStatus::Leaving, false},
      {RingStatus::Emptying, false, false, RingStatus::Emptying, false},
      {RingStatus::Left, false, false, RingStatus::Emptying, true},
      {RingStatus::Shifting, true, false, RingStatus::Shifting, false},
      {RingStatus::Shifted, true, false, RingStatus::Shifted, false},
      {RingStatus::Shifted, true, true, RingStatus::Shifted, true},  // another disk may have known
      {RingStatus::Normal, true, false, RingStatus::Shifted, true},
  };
  for (const Row& row : rows) {
    INFO("status " << static_cast<int>(row.last) << (row.shifts ? " with a way" : "")
                   << (row.lacks_data ? ", lacks data" : ""));
    std::vector<ring::Stand> way;
    if (row.shifts) way.push_back({"a", kFew});
    const RingRecord last = record_of(row.last, way);
    const ResumedRing resumed = resume(last, row.lacks_data);
    CHECK(resumed.record.status == row.now);
    CHECK(resumed.ends == row.ends);
    CHECK(resumed.record.stand() == last.stand());
  }
}

TEST_CASE("own ring: what the disk says of a step that ends leads back to that step",
          "[membership]") {
  for (RingRecord ends :
       {record_of(RingStatus::Emptying), record_of(RingStatus::Shifted, {{"a", kFew}})}) {
    const RingRecord before = ends;
    ends.status = status_at_end(ends);
    const ResumedRing resumed = resume(ends, false);
    CHECK(resumed.record == before);
    CHECK(resumed.ends);
  }
}

}  // namespace parley::membership
