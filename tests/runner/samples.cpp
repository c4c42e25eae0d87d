// Cases with known ends, for runner_test.sh.
#include "tests/catch.h"
#include "tests/skip.h"

TEST_CASE("passes") { SUCCEED(); }
TEST_CASE("skips") { parley::report_skip("a sample"); }

// Catch2 itself ends with the number of failures, which is the code of a skip here.
TEST_CASE("fails") {
  for (int i = 0; i < 77; ++i) FAIL_CHECK();
}
