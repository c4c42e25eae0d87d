// How the client joins the pages of a range, and the keys that it makes for them.
#include "api/client/range_paging.h"

#include "api/client/sortable.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

// Gives these pages in turn. Each takes a second.
template <typename Page>
struct ScriptedPages {
  std::vector<Page> pages;
  std::vector<std::string> asked = {};  // cursor, limit and milliseconds
  Instant now = {};

  RangeSource<Page> source() {
    return {[this] { return now; },
            [this](const Range& range, Duration timeout) {
              asked.push_back(range.after + " " + std::to_string(range.limit) + " " +
                              std::to_string(to_millis(timeout)));
              now += 1s;
              return pages.at(asked.size() - 1);
            }};
  }
};

RangePage rows_until(const Bytes& next, std::size_t count, std::size_t bytes = 1) {
  const ScannedKey row{"key", {{Bytes(bytes, 'v'), ""}}};
  return {.rows = std::vector(count, row), .count = count, .next = next, .skipped = 10};
}

RangeDeletion deleted_until(const Bytes& next, std::uint64_t count) {
  return {.outcome = Outcome::Ok, .deleted = count, .next = next};
}

const Error kTooFew{ErrorCode::Unavailable, "too few"};

TEST_CASE("client range: goes on over short and empty pages", "[api][client]") {
  ScriptedPages<RangePage> node{
      {rows_until("b", 2), rows_until("c", 0), rows_until("d", 3), rows_until("", 1)}};
  SECTION("until the limit") {
    const RangePage page = read_pages({.limit = 5, .after = "a"}, 9s, node.source());
    CHECK(node.asked == std::vector<std::string>{"a 5 9000", "b 3 8000", "c 3 7000"});
    CHECK((page.rows.size() == 5 && page.count == 5 && page.skipped == 30 && page.next == "d"));
  }
  SECTION("until the end") {
    const RangePage page = read_pages({}, Duration::max(), node.source());
    CHECK((page.rows.size() == 6 && page.next.empty()));
  }
  SECTION("until the timeout is near") {
    const RangePage page = read_pages({}, 2100ms, node.source());
    CHECK((!page.error && page.rows.size() == 2 && page.next == "c"));
  }
  SECTION("until the rows are too large") {
    node.pages[0] = node.pages[2] = rows_until("large", 1, kMaxRangeBytes / 2);
    const RangePage page = read_pages({}, 9s, node.source());
    CHECK((page.rows.size() == 2 && page.next == "large"));
  }
  SECTION("until an error, which the next call reports") {
    node.pages[1] = node.pages[2] = {.error = kTooFew};
    const RangePage page = read_pages({}, 9s, node.source());
    CHECK((!page.error && page.rows.size() == 2 && page.next == "b"));
    const RangePage failed = read_pages({.after = "b"}, 9s, node.source());
    CHECK((failed.error && failed.next == "b"));
  }
}

TEST_CASE("client range: a deletion is ok only at its end or its limit", "[api][client]") {
  ScriptedPages<RangeDeletion> node{
      {deleted_until("b", 0), deleted_until("c", 2), deleted_until("", 3)}};
  const auto check = [&](std::uint32_t limit, Duration timeout, Outcome outcome,
                         std::uint64_t deleted, const Bytes& next) {
    node.asked.clear();
    const RangeDeletion result = delete_pages({.limit = limit}, timeout, node.source());
    CAPTURE(node.asked);
    CHECK(result.outcome == outcome);
    CHECK(result.error.has_value() == (outcome != Outcome::Ok));
    CHECK(result.deleted == deleted);
    CHECK(result.next == next);
  };
  check(0, 9s, Outcome::Ok, 5, "");
  check(2, 9s, Outcome::Ok, 2, "c");
  check(0, 1s, Outcome::NotWritten, 0, "b");
  check(0, 2s, Outcome::Unknown, 2, "c");
  node.pages[2] = {.error = kTooFew};
  check(0, 9s, Outcome::Unknown, 2, "c");
  node.pages[1] = {.error = kTooFew};
  check(0, 9s, Outcome::NotWritten, 0, "b");
  node.pages[1].outcome = Outcome::Unknown;
  check(0, 9s, Outcome::Unknown, 0, "b");
}

TEST_CASE("client range: a deletion is degraded if any page is", "[api][client]") {
  ScriptedPages<RangeDeletion> node{{deleted_until("b", 1), deleted_until("", 1)}};
  const bool is_degraded = GENERATE(false, true);
  node.pages[0].is_degraded = is_degraded;
  CHECK(delete_pages({}, 9s, node.source()).is_degraded == is_degraded);
}

TEST_CASE("sortable: the bytes sort as numbers and times do", "[api][client]") {
  const std::vector<std::string> rising{
      sortable(INT64_MIN), sortable(-10), sortable(short{-9}), sortable(-1L),       sortable(0),
      sortable(9U),        sortable(10),  sortable(INT64_MAX), sortable(UINT64_MAX)};
  for (std::size_t i = 1; i < rising.size(); ++i) CHECK(rising[i - 1] < rising[i]);
  CHECK(sortable(42) == "00000000000000000042");
  CHECK(sortable(42UL) == sortable(42));
  CHECK(sortable(WallTime{1'925'371'800'007}) == "2031-01-05T09:30:00.007Z");
  CHECK(sortable(std::chrono::system_clock::time_point(-1us)) == "1969-12-31T23:59:59.999Z");
  CHECK(sortable(WallTime{INT64_MIN}) == "0000-01-01T00:00:00.000Z");
  CHECK(sortable(WallTime{INT64_MAX}) == "9999-12-31T23:59:59.999Z");
}

}  // namespace
}  // namespace parley::client
