// The deciders of expiry.
#include "replication/version/expiry.h"

#include "base/random.h"
#include "replication/expiry/due_times.h"
#include "tests/catch.h"
#include "tests/fake/fixed_time.h"

namespace parley::replication {
namespace {

constexpr WallTime kBefore{1000}, kExpires{2000}, kAfter{3000};

// Replaces all that `set` has.
VersionSet with_value(VersionSet set, std::uint64_t epoch, WallTime expires, bool last_writer) {
  Sibling sibling{{{{}, epoch}, 1}, false, {}, "v", last_writer ? set.stamp() + 1 : 0};
  sibling.dot.actor.storage.octets[0] = sibling.op.octets[0] = 1;
  if (expires != kNoExpiry) set_expiry_item(sibling, {0, expires});
  const VersionVector seen = set.context();
  set.write(seen, sibling);
  return set;
}

VersionSet both(VersionSet a, const VersionSet& b) {
  a.merge(b);
  return a;
}

TEST_CASE("expiry: the item has frozen bytes, and stands before unknown ones", "[expiry][golden]") {
  Sibling sibling;
  sibling.items = *from_hex("8001007a");
  set_expiry_item(sibling, {9, {9}});
  set_expiry_item(sibling, {2, {0x0403}});
  CHECK(to_hex(sibling.items) == "011000020000000000000003040000000000008001007a");
  CHECK(sibling.is_understood());
  sibling.items = *from_hex("0201007a");
  set_expiry_item(sibling, {});
  CHECK_FALSE(sibling.is_understood());
}

TEST_CASE("expiry: a replica that missed a touch does not destroy the value", "[expiry]") {
  VersionSet missed = with_value({}, 1, kExpires, GENERATE(false, true)), touched = missed;
  touch_values(touched, kNoExpiry, kBefore);
  REQUIRE(drop_expired_values(missed, fake::fresh_time(kAfter).to_drop()) == 1);
  CHECK(both(missed, touched) == touched);
  CHECK(both(touched, missed) == touched);
}

TEST_CASE("expiry: a touch brings back no value that has expired or was replaced", "[expiry]") {
  const bool last_writer = GENERATE(false, true);
  VersionSet first = with_value({}, 1, kExpires, last_writer);
  const VersionSet second = with_value(first, 2, kExpires, last_writer);
  touch_values(first, kNoExpiry, kExpires);
  CHECK(live_siblings(first, kExpires).empty());
  touch_values(first, kNoExpiry, kBefore);
  CHECK(live_siblings(first, kAfter).size() == 1);
  CHECK(both(first, second) == second);
}

TEST_CASE("expiry: a write that was minted twice shows once, until its later time", "[expiry]") {
  const VersionSet twice =
      both(with_value({}, 1, kExpires, false), with_value({}, 2, kAfter, false));
  for (const WallTime now : {kBefore, kExpires}) {
    const auto live = live_siblings(twice, now);
    REQUIRE(live.size() == 1);
    CHECK(expiry_item(live[0]).expires == kAfter);
  }
  CHECK(first_expiry(twice) == kExpires);
  CHECK(last_expiry(twice) == kAfter);
}

TEST_CASE("expiry: merges agree in any order (random writes, touches and sweeps)", "[expiry]") {
  const bool last_writer = GENERATE(false, true);
  Random random(std::uint64_t{1});
  std::vector<VersionSet> sets(4);
  const auto any = [&]() -> VersionSet& { return sets[random.below(sets.size())]; };
  const auto time = [&] { return WallTime{static_cast<std::int64_t>(random.below(4))}; };
  for (std::uint64_t step = 1; step < 2000; ++step) {
    VersionSet& set = any();
    const WallTime expires = time();
    switch (random.below(6)) {
      case 0: set = with_value(set, step, expires, last_writer); break;
      case 1: drop_expired_values(set, fake::fresh_time(expires).to_drop()); break;
      case 2:
      case 3: touch_values(set, expires, time()); break;
      default: set = both(set, any());
    }
    const VersionSet &b = any(), &c = any();
    REQUIRE(both(set, b) == both(b, set));
    REQUIRE(both(both(set, b), c) == both(set, both(b, c)));
    REQUIRE(*VersionSet::decode(set.encode()) == set);
    REQUIRE(due_times_of(1, set.encode()) == due_times(set));
    REQUIRE(due_times_of(1, set.without_values().encode()) == due_times(set));
  }
}

}  // namespace
}  // namespace parley::replication
