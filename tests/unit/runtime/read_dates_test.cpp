#include "runtime/read_dates.h"

#include "tests/catch.h"

namespace parley::runtime {
namespace {

// A standstill from the tenth to the twentieth second, in which the newest bytes came late.
struct Resumed {
  static constexpr Instant kBegin{10s}, kNewest{19s}, kNow{21s};
  static constexpr UnreadBytes kFull{.count = 100, .newest = kNewest, .may_have_backlog = true};

  Instant read_all() {
    const Instant date = dates.next_date(kNow);
    dates.took(dates.old_bytes());
    return date;
  }
  ReadDates dates;
};

TEST_CASE_METHOD(Resumed, "read dates: waiting bytes count from the standstill's beginning") {
  dates.after_standstill(kBegin, {.count = 100, .newest = kNewest});
  dates.took(99);
  CHECK(dates.old_bytes() == 1);
  CHECK(read_all() == kBegin);
  CHECK_FALSE(dates.awaits_backlog());
  CHECK(read_all() == kNow);
}

TEST_CASE_METHOD(Resumed, "read dates: one segment has its own date") {
  dates.after_standstill(kBegin, {.count = 100, .newest = kNewest, .is_one_segment = true});
  CHECK(read_all() == kNewest);
}

TEST_CASE_METHOD(Resumed, "read dates: an empty socket gets only new bytes") {
  dates.after_standstill(kBegin, {});
  CHECK(read_all() == kNow);
}

TEST_CASE_METHOD(Resumed, "read dates: a second standstill renews no bytes of the first") {
  dates.after_standstill(kBegin, {.count = 100, .newest = kNewest});
  const bool were_read = GENERATE(false, true);
  if (were_read) read_all();
  dates.after_standstill(Instant(20s), {.count = 200, .newest = kNow});
  CHECK(read_all() == (were_read ? Instant(20s) : kBegin));
}

TEST_CASE_METHOD(Resumed, "read dates: a backlog is old until its sender falls quiet") {
  dates.after_standstill(kBegin, kFull);
  read_all();
  REQUIRE(dates.awaits_backlog());
  dates.add_backlog(1);
  CHECK(read_all() == kBegin);
  dates.after_wait(kFull);
  CHECK(read_all() == kBegin);
  REQUIRE(dates.awaits_backlog());
  dates.after_wait({.count = 1});
  CHECK(read_all() == kBegin);
  CHECK_FALSE(dates.awaits_backlog());
  CHECK(read_all() == kNow);
}

TEST_CASE_METHOD(Resumed, "read dates: a backlog ends (its sender never falls quiet)") {
  dates.after_standstill(kBegin, kFull);
  read_all();
  SECTION("the socket is never empty") { dates.add_backlog(ReadDates::kMaxBacklogBytes); }
  SECTION("it fills in each wait") {
    for (int i = 0; i < ReadDates::kMaxWaits; ++i) dates.after_wait(kFull);
  }
  CHECK(read_all() == kBegin);
  CHECK_FALSE(dates.awaits_backlog());
}

}  // namespace
}  // namespace parley::runtime
