#include "membership/driver/recent_lines.h"

#include "tests/catch.h"

using namespace parley;

TEST_CASE("recent lines: each is due once in a pause (two take turns)", "[membership]") {
  membership::RecentLines lines;
  const Instant start{};
  CHECK(lines.is_due("a", start, 5s));
  CHECK(lines.is_due("b", start + 1s, 5s));
  CHECK_FALSE(lines.is_due("a", start + 2s, 5s));
  CHECK_FALSE(lines.is_due("b", start + 5s, 5s));
  CHECK(lines.is_due("a", start + 5s, 5s));
}
