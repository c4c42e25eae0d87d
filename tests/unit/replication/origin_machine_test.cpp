// The transitions of an origin. It is owner 0 of three.
#include "replication/write/origin_machine.h"

#include "tests/catch.h"

namespace parley::replication {
namespace {

using enum OriginMachine::Answer;

OriginMachine::Plan plan_of(std::size_t required, Quorum::Mask up = 0b111) {
  return {required, 0, 0b110, up};
}

std::string text_of(const OriginMachine::Effects& effects) {
  std::string text;
  for (const auto& one :
       {std::pair(" copy", effects.copies), {" fetch", effects.fetches}, {" hint", effects.hints}})
    Quorum::each(one.second, [&](std::size_t owner) { text += one.first + std::to_string(owner); });
  if (effects.relays) text += " relay";
  if (effects.starts_timeout) text += " timer";
  constexpr std::array kSteps = {"", " replan", " confirm", " ok", " unknown", " decline", " end"};
  text += kSteps.at(static_cast<std::size_t>(effects.step));
  return text.erase(0, 1);
}

// Each row is an event and its effects.
void expect(std::initializer_list<std::pair<OriginMachine::Effects, std::string>> rows) {
  int number = 0;
  for (const auto& row : rows) {
    INFO("row " << ++number);
    REQUIRE(text_of(row.first) == row.second);
  }
}

TEST_CASE("origin: replies at its level, and ends with the last ack", "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"},
          {m.on_stored(0, true), ""},
          {m.on_answer(0, 1, Ack), "relay ok"},
          {m.on_replied(), ""},
          {m.on_answer(0, 2, Ack), "end"},
          {m.on_deadline(), ""}});
}

TEST_CASE("origin: the reply waits for the hint of an owner that is down", "[replication][write]") {
  OriginMachine m(plan_of(2, 0b011));
  expect({{m.on_set(), "copy1 hint2 timer"},
          {m.on_stored(0, true), ""},
          {m.on_answer(0, 1, Ack), ""},
          {m.on_hint(0, 2, true), "relay ok"},
          {m.on_replied(), "end"}});
}

TEST_CASE("origin: the reply waits for the own disk until the timeout", "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"},
          {m.on_answer(0, 1, Ack), ""},
          {m.on_answer(0, 2, Ack), ""},
          {m.on_timeout(0), "relay ok"}});
}

TEST_CASE("origin: a laggard gets a second timeout only after the reply", "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"}, {m.on_stored(0, true), ""}});
  CHECK(text_of(OriginMachine(m).on_timeout(0b110)) == "hint1 hint2");
  expect({{m.on_answer(0, 1, Ack), "relay ok"}});
  CHECK(text_of(OriginMachine(m).on_timeout(0b010)) == "hint2");
  expect({{m.on_timeout(0b100), "timer"},
          {m.on_timeout(0b100), "hint2"},
          {m.on_hint(0, 2, false), "end"}});
}

TEST_CASE("origin: declines only what is provably nowhere", "[replication][write]") {
  const bool is_silent = GENERATE(false, true);
  OriginMachine m(plan_of(2, 0b011));
  CHECK(text_of(OriginMachine(m).on_stored(0, false)) == "decline");
  expect({{m.on_set(), "copy1 hint2 timer"},
          {m.on_stored(0, false), ""},
          {m.on_answer(0, 1, is_silent ? InDoubt : Refused), "hint1"},
          {m.on_hint(0, 1, false), ""}});
  CHECK(text_of(m.on_hint(0, 2, false)) == (is_silent ? "relay unknown" : "decline"));
}

TEST_CASE("origin: a mint after the deadline still reaches all owners", "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_deadline(), "unknown"},
          {m.on_replied(), ""},
          {m.on_set(), "copy1 copy2 hint1 hint2 relay timer"},
          {m.on_answer(0, 1, Ack), ""},
          {m.on_hint(0, 2, true), "end"}});
}

TEST_CASE("origin: an owner with another ring is asked again until the timeout",
          "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"},
          {m.on_answer(0, 1, WrongRing), "replan"},
          {m.on_same_owners(), "copy1"},
          {m.on_answer(0, 2, WrongRing), "replan"},
          {m.on_no_plan(), "hint2"},
          {m.on_timeout(0), "hint1"},
          {m.on_answer(0, 1, WrongRing), ""}});
}

TEST_CASE("origin: new owners are counted anew, but for the own disk", "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"},
          {m.on_stored(0, true), ""},
          {m.on_answer(0, 1, WrongRing), "replan"},
          {m.on_new_owners(plan_of(2)), "copy1 copy2 timer"},
          {m.on_answer(0, 2, Ack), ""},
          {m.on_answer(1, 1, Ack), "relay ok"}});
}

TEST_CASE("origin: a retry that it has missed is fetched, and stored in a second round",
          "[replication][write]") {
  OriginMachine m(plan_of(2));
  expect({{m.on_set(), "copy1 copy2 timer"},
          {m.on_stored(0, true), ""},
          {m.on_answer(0, 1, HasRetries), "fetch1"},
          {m.on_answer(0, 1, Fetched), "confirm"},
          {m.on_set(), "copy1 copy2 timer"},
          {m.on_answer(1, 1, HasRetries), ""},
          {m.on_stored(1, true), "relay ok"}});
}

TEST_CASE("origin: hints are the sole copies at any once it is no owner", "[replication][write]") {
  OriginMachine m({1, 0, 0b110, 0b111, true});
  expect({{m.on_set(), "copy1 copy2 timer"}, {m.on_answer(0, 1, WrongRing), "replan"}});
  CHECK_FALSE(m.are_hints_sole());
  expect({{m.on_new_owners({1, std::nullopt, 0b1, 0, true}), "hint0 timer"},
          {m.on_hint(1, 0, true), ""}});
  CHECK(m.are_hints_sole());
  CHECK(text_of(OriginMachine(m).on_stored(0, false)) == "relay unknown");
  expect({{m.on_stored(1, true), "relay ok"}});
}

}  // namespace
}  // namespace parley::replication
