#include "node/changes/failure_streak.h"
#include "tests/catch.h"

namespace parley::node {

TEST_CASE("failure streak: warns after ten seconds, then once a minute, until a success") {
  FailureStreak streak;
  CHECK_FALSE(streak.should_warn(Instant{100s}, true));
  CHECK_FALSE(streak.should_warn(Instant{109s}, true));
  CHECK(streak.should_warn(Instant{110s}, true));
  CHECK_FALSE(streak.should_warn(Instant{169s}, true));
  CHECK(streak.should_warn(Instant{170s}, true));
  CHECK_FALSE(streak.should_warn(Instant{300s}, false));
  CHECK_FALSE(streak.should_warn(Instant{400s}, true));
  CHECK(streak.should_warn(Instant{410s}, true));
}

}  // namespace parley::node
