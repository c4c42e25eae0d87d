#include "api/client/client_call.h"
#include "api/client/node_clock.h"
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
  Outcome wanted = Outcome::Ok;
  SECTION("but not if the hedge was refused") {
    plan.answered(1, busy);
    plan.answered(0, ok);
  }
  SECTION("and the call waits") {
    plan.answered(0, ok);
    CHECK_FALSE(plan.adds_load());
    send_to(first);
    CHECK(plan.step(now).what == CallPlan::What::Wait);
    SECTION("that succeeds") { plan.answered(2, ok); }
    SECTION("the hedge succeeds") { plan.answered(1, ok); }
    SECTION("both are refused") {
      plan.answered(2, busy);
      plan.answered(1, busy);
    }
    SECTION("the hedge stays open") {
      if (GENERATE(false, true)) plan.answered(2, busy);
      now += 2s;
      wanted = Outcome::Unknown;
    }
  }
  REQUIRE(plan.step(now).what == CallPlan::What::End);
  CHECK(plan.ending().outcome == wanted);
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

TEST_CASE("node clock: a write is dated by a recent and quick answer, and never too early") {
  constexpr std::uint32_t kAhead = UINT32_MAX - 3000;  // so that it wraps
  NodeClock clock;
  Instant now{};
  const auto wall = [&now] { return WallTime{to_millis(now.time_since_epoch())}; };
  const auto ask = [&](Duration trip) {
    REQUIRE(clock.should_ask(now, wall()));
    clock.asked(now);
    now += trip;
    clock.answered(travelling_ms(now) + kAhead, now, wall());
  };
  const auto error = [&] {
    return time_between(travelling_ms(now) + kAhead, clock.date_write(now, wall()));
  };
  ask(2s);
  CHECK_FALSE(clock.is_current(now, wall()));
  ask(10ms);
  CHECK(error() == 13ms);
  CHECK_FALSE(clock.should_ask(now, wall()));
  CHECK_FALSE(clock.is_current(now, {wall().millis + 1000}));
  now += 6s;
  ask(100ms);
  CHECK(error() == 43ms);
  now += 10s;
  CHECK(clock.date_write(now, wall()) == 0);
}

TEST_CASE("node clock: the dates of a pipeline keep their order (an answer is quicker)") {
  NodeClock clock;
  Instant now{};
  const auto wall = [&now] { return WallTime{to_millis(now.time_since_epoch())}; };
  const auto ask = [&](Duration trip) {
    clock.asked(now);
    now += trip;
    clock.answered(travelling_ms(now), now, wall());
  };
  ask(400ms);
  ask(400ms);
  const std::uint32_t first = clock.date_write(now, wall());
  REQUIRE(first == travelling_ms(now) + 403);
  ask(10ms);
  CHECK(clock.date_write(now, wall()) == first);
  now += 1s;
  CHECK(clock.date_write(now, wall()) == travelling_ms(now) + 18);
}

}  // namespace
}  // namespace parley::client
