// The dates of a write's attempts. route_explorer_test.cpp tries them in every order of events.
#include "replication/write/attempt_dates.h"

#include "tests/catch.h"

namespace parley::replication {
namespace {

constexpr Instant kArrival = Instant{} + 1h;

// The dates of a request that seems to have been on its way for `trip`.
AttemptDates dates_of(std::optional<Duration> trip, RetryAge mark = {}, bool has_stamps = true) {
  WriteRequest request;
  if (trip) request.sent = kArrival - *trip;
  request.retry_age = mark;
  AttemptDates dates;
  dates.on_admitted(request, kArrival);
  dates.on_planned(has_stamps);
  return dates;
}

WriteReply reply_with(Outcome outcome, std::uint32_t age_ms = 0) {
  WriteReply reply;
  reply.outcome = outcome;
  reply.age_ms = age_ms;
  return reply;
}

TEST_CASE("dates: an origin dates back a retry, and a first attempt that is late",
          "[replication][write]") {
  CHECK_FALSE(dates_of({}).backdated_to(kArrival + 1s));
  CHECK_FALSE(dates_of(50ms).backdated_to(kArrival));
  CHECK(dates_of(80ms).backdated_to(kArrival) == kArrival - 30ms);
  CHECK(dates_of(10ms).backdated_to(kArrival + 1s) == kArrival + 40ms);
  CHECK(dates_of({}, 0ms).backdated_to(kArrival) == kArrival);
  CHECK(dates_of(10ms, 300ms).backdated_to(kArrival) == kArrival - 310ms);
}

TEST_CASE("dates: a touch is neither dated nor sent twice", "[replication][write]") {
  WriteRequest request;
  request.touch = Touch::Yes;
  request.sent = kArrival - 1s;
  request.retry_age = 1s;
  AttemptDates dates;
  dates.on_admitted(request, kArrival);
  CHECK_FALSE(dates.retry_age());
  CHECK_FALSE(dates.backdated_to(kArrival));
  CHECK(dates.allows_only_one_attempt());
}

TEST_CASE("dates: only a stamp that may be wrong leaves retries to the sender",
          "[replication][write]") {
  CHECK(dates_of(51ms).allows_only_one_attempt());
  CHECK_FALSE(dates_of(50ms).allows_only_one_attempt());
  CHECK_FALSE(dates_of(1s, {}, false).allows_only_one_attempt());
  CHECK_FALSE(dates_of(1s, 1s).allows_only_one_attempt());
}

TEST_CASE("dates: an answer is trusted if the sender has waited for its age",
          "[replication][write]") {
  const auto is_trusted = [](Outcome outcome, std::uint32_t age_ms) {
    WriteReply answer = reply_with(outcome, age_ms);
    const bool trusted = AttemptDates::on_answer(answer, kArrival, kArrival + 200ms);
    CHECK(answer.age_ms == 0);
    return trusted;
  };
  CHECK(is_trusted(Outcome::Ok, 251));
  CHECK_FALSE(is_trusted(Outcome::Ok, 252));
  CHECK_FALSE(is_trusted(Outcome::Unknown, 252));
  CHECK(is_trusted(Outcome::NotWritten, 9000));
}

TEST_CASE("dates: a reply tells the age if a stamp or a refusal went by it",
          "[replication][write]") {
  const auto told = [](const AttemptDates& dates, WriteReply reply) {
    dates.on_reply(reply, false, kArrival + 10ms);
    return reply.age_ms;
  };
  CHECK(told(dates_of(90ms), reply_with(Outcome::Ok)) == 100);
  CHECK(told(dates_of(40ms), reply_with(Outcome::Ok)) == 0);
  CHECK(told(dates_of(-20ms), reply_with(Outcome::Ok)) == 0);
  CHECK(told(dates_of(90ms, {}, false), reply_with(Outcome::Ok)) == 0);
  CHECK(told(dates_of(90ms, {}, false), reply_with(Outcome::NotWritten)) == 100);
  CHECK(told(dates_of(90ms, 1s), reply_with(Outcome::Ok, 700)) == 700);
}

TEST_CASE("dates: a purge may have passed an attempt", "[replication][write]") {
  constexpr WallTime kWall{10'000};
  const AttemptDates::Purges marked{{9'700}, {}, false}, ended{{9'950}, {9'950}, true};
  const AttemptDates stamped = dates_of(1s), plain = dates_of(1s, {}, false);
  CHECK(stamped.may_be_purged(300, kWall, marked));
  CHECK_FALSE(stamped.may_be_purged(299, kWall, marked));
  CHECK_FALSE(plain.may_be_purged(300, kWall, marked));
  CHECK(plain.may_be_purged(200, kWall, ended));
  CHECK_FALSE(plain.may_be_purged(200, kWall, {{9'950}, {9'950}, false}));
  // A short wait in a queue is no reason to refuse a first attempt.
  CHECK_FALSE(stamped.may_be_purged(199, kWall, ended));
  CHECK(dates_of({}, 60ms).may_be_purged(60, kWall, ended));
}

TEST_CASE("dates: no stamp is right from before the first sending", "[replication][write]") {
  CHECK(dates_of(10ms, 300ms).earliest_stamp(kArrival, {10'000}, 100ms).millis == 9'540);
}

}  // namespace
}  // namespace parley::replication
