// Calls that would do harm if they were carried out twice.
#include "api/client/client_call.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

TEST_CASE("call: a truncation goes to another node only if it was surely not done", "[api][call]") {
  const Instant start = Instant{} + 100s;
  CallPlan plan(Purpose::ChangeOnce, start, 2s);
  const auto ask = [&](std::uint16_t port) {
    REQUIRE(plan.step(start).what == CallPlan::What::Ask);
    return plan.begin({"127.0.0.1", port}, start);
  };
  plan.not_sent(ask(1), {ErrorCode::Unreachable, "refused"});
  plan.sent(ask(2));
  plan.answered(1, {Outcome::NotWritten, Error{ErrorCode::NotReady, "starting"}});
  plan.sent(ask(3));
  SECTION("the node keeps silent") {}
  SECTION("the connection breaks") { plan.broke(2, {ErrorCode::NoAnswer, "broke"}); }
  SECTION("the node does not know") {
    plan.answered(2, {Outcome::Unknown, Error{ErrorCode::Unknown, "late"}});
  }
  CHECK(plan.step(start + 1s).what != CallPlan::What::Ask);
  REQUIRE(plan.step(start + 2s).what == CallPlan::What::End);
  CHECK(plan.ending().outcome == Outcome::Unknown);
}

}  // namespace
}  // namespace parley::client
