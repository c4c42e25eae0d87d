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

}  // namespace
}  // namespace parley::api
