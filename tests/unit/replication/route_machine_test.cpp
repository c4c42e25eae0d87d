// The transitions of a write's route.
#include "replication/write/route_machine.h"

#include "tests/catch.h"

namespace parley::replication {
namespace {

using Effect = RouteMachine::Effect;

Error error_of(ErrorCode code) { return {code, "told"}; }

WriteReply refusal(ErrorCode code) {
  WriteReply reply;
  reply.error = error_of(code);
  return reply;
}

WriteReply reply_of(Outcome outcome, std::size_t acks = 0, std::size_t replicas = 3) {
  WriteReply reply;
  reply.outcome = outcome;
  reply.replicas.resize(replicas);
  for (std::size_t i = 0; i < acks; ++i)
    reply.replicas[i].state = i == 1 ? ReplicaState::Memory : ReplicaState::Durable;
  return reply;
}

// Each row is an event and its effect.
void expect(std::initializer_list<std::pair<Effect, Effect>> rows) {
  int number = 0;
  for (const auto& row : rows) {
    INFO("row " << ++number);
    REQUIRE(row.first == row.second);
  }
}

// A write that has been forwarded to the first of these owners.
struct Forwarded : RouteMachine {
  explicit Forwarded(Owners owners = {{0, 1}}, const Plan& plan = {}) : RouteMachine(true) {
    expect({{on_admitted(false, false), Effect::Plan},
            {on_planned(plan), Effect::ListOwners},
            {on_owners(std::move(owners)), Effect::Forward}});
  }
  Effect hears(Result<WriteReply> answer) {
    return on_answer(owner(), is_retry(), std::move(answer));
  }
  Outcome outcome_of(WriteReply reply) {
    REQUIRE(on_reply(reply));
    return reply.outcome;
  }
};

TEST_CASE("route: a touch that was refused for its clock says so (the next owner is silent)",
          "[replication][write]") {
  const bool is_touch = GENERATE(false, true), times_out = GENERATE(false, true);
  Forwarded m({{0, 1}}, {.needs_read = is_touch});
  expect(
      {{m.hears(refusal(ErrorCode::ClockSkew)), Effect::Forward},
       {times_out ? m.on_deadline() : m.hears(error_of(ErrorCode::Unreachable)), Effect::Refuse}});
  CHECK((m.error().code == ErrorCode::ClockSkew) == is_touch);
  CHECK(m.outcome_of(refusal(m.error().code)) ==
        (times_out ? Outcome::Unknown : Outcome::NotWritten));
}

TEST_CASE("route: an owner asks for the time once, reads for a touch, and ends after its copies",
          "[replication][write]") {
  RouteMachine m(true);
  expect(
      {{m.on_admitted(false, false), Effect::Plan},
       {m.on_planned({.is_owner = true, .needs_time = true, .needs_read = true}), Effect::AskTime},
       {m.on_resumed(), Effect::Plan},
       {m.on_planned({.is_owner = true, .needs_time = true, .needs_read = true}), Effect::Read},
       {m.on_resumed(), Effect::Plan},
       {m.on_planned({.is_owner = true, .needs_time = true}), Effect::Write}});
  WriteReply ok = reply_of(Outcome::Ok);
  CHECK(m.on_reply(ok));
  CHECK_FALSE(m.on_reply(ok));
  expect({{m.on_replied(), Effect::None}, {m.on_origin_ended(), Effect::End}});
}

TEST_CASE("route: a declined write goes to whoever may take it", "[replication][write]") {
  const auto after = [](ErrorCode code, bool may_forward) {
    RouteMachine m(may_forward);
    expect({{m.on_planned({.is_owner = true}), Effect::Write}});
    return m.on_declined(error_of(code));
  };
  expect({{after(ErrorCode::DiskFull, true), Effect::ListOwners},
          {after(ErrorCode::DiskFull, false), Effect::Refuse},
          {after(ErrorCode::Overloaded, true), Effect::Refuse},
          {after(ErrorCode::SerialKey, false), Effect::AskLeader}});
}

TEST_CASE("route: asks each owner once, and gives the first ok", "[replication][write]") {
  Forwarded m({{4, 2}});
  CHECK(m.owner() == 4);
  expect({{m.on_hedge(), Effect::Forward}, {m.on_hedge(), Effect::None}});
  CHECK(m.owner() == 2);
  expect({{m.hears(reply_of(Outcome::Ok)), Effect::Give},
          {m.hears(refusal(ErrorCode::SiblingCap)), Effect::Give}});
  CHECK(m.best().outcome == Outcome::Ok);
  CHECK(RouteMachine(true).on_owners({}) == Effect::Refuse);
}

TEST_CASE("route: what an owner refuses for good or sheds is given", "[replication][write]") {
  for (const ErrorCode code : {ErrorCode::SiblingCap, ErrorCode::TooLarge, ErrorCode::BadContext,
                               ErrorCode::InvalidArgument, ErrorCode::Overloaded}) {
    Forwarded m;
    expect({{m.hears(refusal(code)), Effect::Give}});
    CHECK(m.best().error->code == code);
    CHECK_FALSE(m.may_have_arrived());
  }
  CHECK(Forwarded().hears(WriteReply()) == Effect::Give);
}

TEST_CASE("route: an owner that cannot take it now leaves it to the next", "[replication][write]") {
  const ErrorCode code = GENERATE(ErrorCode::DiskFull, ErrorCode::Damaged, ErrorCode::NotReady);
  Forwarded m;
  expect({{m.hears(refusal(code)), Effect::Forward}, {m.hears(refusal(code)), Effect::Refuse}});
  CHECK(m.error().code == code);
  CHECK_FALSE(m.may_have_arrived());
}

TEST_CASE("route: an owner that takes the others for dead is not the last word",
          "[replication][write]") {
  Forwarded m({{0, 1, 2}});
  expect({{m.hears(refusal(ErrorCode::Unavailable)), Effect::Forward}});
  SECTION("another one succeeds") {
    expect({{m.hears(reply_of(Outcome::Ok)), Effect::Give}});
    CHECK(m.best().outcome == Outcome::Ok);
  }
  SECTION("another one refuses for good") {
    expect({{m.hears(refusal(ErrorCode::SiblingCap)), Effect::Give}});
    CHECK(m.best().error->code == ErrorCode::SiblingCap);
  }
  SECTION("nobody knows better") {
    expect({{m.hears(error_of(ErrorCode::Unreachable)), Effect::Forward}});
    const ErrorCode code = GENERATE(ErrorCode::Unavailable, ErrorCode::Internal);
    expect({{m.hears(refusal(code)), Effect::Give}});
    CHECK(m.best().error->code == ErrorCode::Unavailable);
    CHECK_FALSE(m.may_have_arrived());
  }
}

TEST_CASE("route: a refusal beside a silence is unknown", "[replication][write]") {
  Forwarded m;
  if (GENERATE(false, true)) {
    expect({{m.hears(refusal(ErrorCode::Unavailable)), Effect::Forward},
            {m.hears(error_of(ErrorCode::NoAnswer)), Effect::Refuse}});
  } else {
    expect({{m.hears(error_of(ErrorCode::NoAnswer)), Effect::Forward},
            {m.hears(refusal(ErrorCode::SiblingCap)), Effect::Refuse}});
  }
  CHECK(m.outcome_of({}) == Outcome::Unknown);
}

TEST_CASE("route: an owner that reached no majority counts as silent", "[replication][write]") {
  const Outcome second = GENERATE(Outcome::Ok, Outcome::NotWritten);
  Forwarded m;
  expect({{m.hears(reply_of(Outcome::Unknown, 2, 5)), Effect::None},
          {m.on_hedge(), Effect::Forward},
          {m.hears(reply_of(second)), Effect::Give}});
  CHECK(m.best().outcome == (second == Outcome::Ok ? Outcome::Ok : Outcome::Unknown));
  CHECK(Forwarded().hears(reply_of(Outcome::Unknown, 2, 3)) == Effect::Give);
  CHECK(Forwarded({{0, 1}, 2}).hears(reply_of(Outcome::Unknown, 2, 5)) == Effect::Give);
}

TEST_CASE("route: waits for a better answer of a hedge", "[replication][write]") {
  const WriteReply first = GENERATE(refusal(ErrorCode::SiblingCap), reply_of(Outcome::Unknown, 1));
  Forwarded m;
  expect({{m.on_hedge(), Effect::Forward},
          {m.hears(first), Effect::None},
          {m.hears(reply_of(Outcome::Unknown, 2)), Effect::Give}});
  CHECK(m.best().replicas.at(1).state == ReplicaState::Memory);
}

TEST_CASE("route: only some failures prove that nothing was done", "[replication][write]") {
  for (int number = 1; number <= static_cast<int>(ErrorCode::NotFound); ++number) {
    const auto code = static_cast<ErrorCode>(number);
    const bool proves = code == ErrorCode::Unreachable || code == ErrorCode::Overloaded ||
                        code == ErrorCode::NotReady || code == ErrorCode::Expired ||
                        code == ErrorCode::WrongCluster || code == ErrorCode::Unsupported ||
                        code == ErrorCode::NotFound || code == ErrorCode::WrongRing;
    CAPTURE(number);
    Forwarded m;
    expect({{m.hears(error_of(code)), Effect::Forward}});
    CHECK(m.error().code == code);
    CHECK(m.hears(error_of(ErrorCode::Unreachable)) ==
          (code == ErrorCode::WrongRing ? Effect::Pause : Effect::Refuse));
    CHECK(m.may_have_arrived() == !proves);
  }
}

TEST_CASE("route: a new plan forgets the ring, not what was sent", "[replication][write]") {
  Forwarded m;
  expect({{m.on_hedge(), Effect::Forward},
          {m.hears(error_of(ErrorCode::WrongRing)), Effect::None},
          {m.hears(error_of(ErrorCode::NoAnswer)), Effect::Pause},
          {m.on_resumed(), Effect::Plan},
          {m.on_planned({}), Effect::ListOwners},
          {m.on_owners({{4}}), Effect::Forward},
          {m.hears(error_of(ErrorCode::Unreachable)), Effect::Refuse}});
  CHECK(m.owner() == 4);
  CHECK(m.may_have_arrived());
}

TEST_CASE("route: the ok of an unmarked attempt counts once all retries are refused",
          "[replication][write]") {
  Forwarded m;
  expect({{m.on_hedge(), Effect::Forward},
          {m.on_answer(0, false, reply_of(Outcome::Ok)), Effect::Repeat}});
  CHECK(m.owner() == 0);
  expect({{m.hears(refusal(ErrorCode::DiskFull)), Effect::None},
          {m.hears(refusal(ErrorCode::DiskFull)), Effect::Refuse}});
  CHECK(m.outcome_of({}) == Outcome::Ok);
}

TEST_CASE("route: a slow owner forwards once, and mints what the others cannot take",
          "[replication][write]") {
  const RouteMachine::Plan slow{.is_owner = true, .lags = true};
  Forwarded m({{1}}, slow);
  expect({{m.hears(refusal(ErrorCode::Overloaded)), Effect::Plan},
          {m.on_planned(slow), Effect::Write},
          {m.on_deadline(), Effect::None}});
  CHECK(Forwarded({{1}}, slow).hears(refusal(ErrorCode::TooLarge)) == Effect::Give);
  CHECK(Forwarded({{1}}, slow).hears(reply_of(Outcome::Unknown)) == Effect::GiveUpLag);
}

TEST_CASE("route: hints begin at any when all owners are silent", "[replication][write]") {
  Forwarded m({{0}}, {.hint_counts = true});
  expect({{m.on_hedge(), Effect::CheckHints},
          {m.on_hints_checked(true, false), Effect::None},
          {m.on_hints_checked(false, true), Effect::None},
          {m.on_hints_checked(true, true), Effect::WriteHints},
          {m.on_hints_checked(true, true), Effect::None},
          {m.hears(refusal(ErrorCode::Overloaded)), Effect::None},
          {m.on_deadline(), Effect::StopHints}});
}

}  // namespace
}  // namespace parley::replication
