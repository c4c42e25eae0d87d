#include "api/node/ring_entry.h"

#include "tests/unit/api/warnings.h"

namespace parley::api {
namespace {

TEST_CASE("earlier lives: the log says why they are not trusted (a copy is damaged)", "[api]") {
  fake::Warnings warnings;
  const Logger log(warnings, "api");
  repair::Comparisons compared;
  CHECK_FALSE(trusts_earlier_lives(compared, log));
  compared.known = true;
  CHECK(trusts_earlier_lives(compared, log));
  CHECK(warnings.events.empty());
  compared.damaged_there = 1;
  CHECK_FALSE(trusts_earlier_lives(compared, log));
  CHECK(warnings.events == std::vector<std::string>{"node.new_epochs_only"});
}

TEST_CASE("ring entry: a joiner copies again while that takes long and gets shorter", "[api]") {
  using ring::RingStatus;
  CHECK(copies_again(RingStatus::Joining, 1h, Duration::max()));
  CHECK(copies_again(RingStatus::Joining, 10s, 60s));
  CHECK_FALSE(copies_again(RingStatus::Joining, 50s, 60s));
  CHECK_FALSE(copies_again(RingStatus::Joining, 1s, 60s));
  CHECK_FALSE(copies_again(RingStatus::Entering, 10s, 60s));
  CHECK_FALSE(copies_again(RingStatus::Normal, 10s, 60s));
}

}  // namespace
}  // namespace parley::api
