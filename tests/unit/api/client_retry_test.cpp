#include "api/client/client_call.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

TEST_CASE("call plan: a first attempt that succeeds after its hedge is repeated as a retry") {
  const Endpoint first{"127.0.0.1", 1}, second{"127.0.0.2", 1};
  const Verdict ok{Outcome::Ok, std::nullopt};
  const Verdict busy{Outcome::NotWritten, Error{ErrorCode::Overloaded, "busy", 0}};
  Instant now{};
  CallPlan plan(Purpose::Write, now, 2s, true, true);
  const auto send_to = [&](const Endpoint& node) {
    REQUIRE(plan.step(now).what == CallPlan::What::Ask);
    REQUIRE(plan.pick({first, second}) == node);
    const std::size_t attempt = plan.begin(node, now);
    plan.sent(attempt);
    CHECK(plan.retry_of(attempt).has_value() == (attempt > 0));
  };
  send_to(first);
  now += plan.patience();
  send_to(second);
  SECTION("but not if the hedge was refused") {
    plan.answered(1, busy);
    plan.answered(0, ok);
  }
  SECTION("and stays ok") {
    plan.answered(0, ok);
    CHECK_FALSE(plan.adds_load());
    send_to(first);
    CHECK(plan.step(now).what == CallPlan::What::Wait);
    SECTION("that succeeds") { plan.answered(2, ok); }
    SECTION("the hedge succeeds") { plan.answered(1, ok); }
    SECTION("that is refused") { plan.answered(2, busy); }
    SECTION("nobody answers") { now += 2s; }
  }
  REQUIRE(plan.step(now).what == CallPlan::What::End);
  CHECK(plan.ending().outcome == Outcome::Ok);
}

TEST_CASE("call plan: a retry's age counts from the attempt that was sent first (a slow dial)") {
  const Endpoint slow{"127.0.0.1", 1}, open{"127.0.0.2", 1};
  const Instant now{};
  CallPlan plan(Purpose::Write, now, 2s, true, true);
  const std::size_t late = plan.begin(slow, now);
  const std::size_t early = plan.begin(open, now);
  plan.sent(early);
  plan.sent(late);
  CHECK(plan.retry_of(late) == early);
  plan.answered(early, {Outcome::Ok, std::nullopt});
  const std::size_t repeat = plan.begin(open, now);
  plan.sent(repeat);
  CHECK(plan.retry_of(repeat) == early);
}

}  // namespace
}  // namespace parley::client
