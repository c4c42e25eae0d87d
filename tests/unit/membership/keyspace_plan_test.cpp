#include "membership/consent/keyspace_plan.h"

#include "tests/catch.h"

namespace parley::membership {
namespace {

using Next = KeyspacePlan::Next;

const KeyspaceChange kReads{2, std::nullopt};

// As changed by somebody else, to another level of the same version as the next change.
HeldKeyspace another(const HeldKeyspace& held) { return with_change(held, {3, std::nullopt}); }

ErrorCode code_of(const KeyspacePlan& plan) {
  REQUIRE(plan.ending());
  REQUIRE_FALSE(plan.ending()->ok());
  return plan.ending()->error().code;
}

}  // namespace

TEST_CASE("keyspace plan: ok once a majority of the ring's members holds the change",
          "[membership][keyspace]") {
  const auto [members, up, needed] =
      GENERATE(table<std::size_t, std::size_t, int>({{1, 1, 1}, {2, 2, 2}, {3, 2, 2}, {5, 4, 3}}));
  KeyspacePlan plan(kReads);
  const auto record = plan.begin({}, members, up);
  REQUIRE(record);
  CHECK(*record == with_change({}, kReads));
  for (int i = 1; i < needed; ++i) CHECK(plan.holds(1, *record) == Next::Wait);
  CHECK_FALSE(plan.ending());
  CHECK(plan.holds(1, *record) == Next::End);
  CHECK(plan.ending()->ok());
}

TEST_CASE("keyspace plan: unavailable, and nothing is sent (no majority is up)",
          "[membership][keyspace]") {
  KeyspacePlan plan(kReads);
  CHECK_FALSE(plan.begin({}, 5, 2));
  CHECK(code_of(plan) == ErrorCode::Unavailable);
}

TEST_CASE("keyspace plan: unknown as soon as too few are left to answer",
          "[membership][keyspace]") {
  KeyspacePlan plan(kReads);
  const auto record = plan.begin({}, 5, 4);
  CHECK(plan.holds(1, *record) == Next::Wait);
  CHECK(plan.fails(1) == Next::Wait);
  CHECK(plan.fails(1) == Next::End);
  CHECK(code_of(plan) == ErrorCode::Unknown);
}

TEST_CASE("keyspace plan: made again on top of another change, and late answers count for nothing",
          "[membership][keyspace]") {
  KeyspacePlan plan(kReads);
  const auto first = plan.begin({}, 3, 3);
  CHECK(plan.holds(1, *first) == Next::Wait);
  const HeldKeyspace theirs = another({});
  CHECK(plan.holds(1, theirs) == Next::Again);
  CHECK(plan.holds(1, *first) == Next::Wait);  // during the pause
  const auto second = plan.begin(join(*first, theirs), 3, 3);
  REQUIRE(second);
  CHECK(second->read_version > theirs.read_version);
  CHECK(plan.holds(1, *first) == Next::Wait);
  CHECK(plan.holds(2, *second) == Next::Wait);
  CHECK(plan.holds(2, *second) == Next::End);
  CHECK(plan.ending()->ok());
}

TEST_CASE("keyspace plan: others that never stop end it, and it may have prevailed",
          "[membership][keyspace]") {
  KeyspacePlan plan(kReads);
  HeldKeyspace held;
  Duration pause{};
  unsigned attempts = 0;
  Next next = Next::Again;
  while (next == Next::Again) {
    REQUIRE(++attempts < 100);
    const auto record = plan.begin(held, 3, 3);
    REQUIRE(record);
    held = another(*record);
    next = plan.holds(plan.attempt(), held);
    CHECK(plan.pause_most() > pause);
    pause = plan.pause_most();
  }
  CHECK(next == Next::End);
  CHECK(code_of(plan) == ErrorCode::Unknown);
}

TEST_CASE("keyspace plan: once something was sent no ending says that nothing was done",
          "[membership][keyspace]") {
  KeyspacePlan unsent(kReads), sent(kReads);
  unsent.end(ErrorCode::NotFound, "no such keyspace");
  CHECK(code_of(unsent) == ErrorCode::NotFound);
  REQUIRE(sent.begin({}, 3, 3));
  sent.end(ErrorCode::Unavailable, "this node leaves");
  CHECK(code_of(sent) == ErrorCode::Unknown);
  CHECK_FALSE(sent.begin({}, 3, 3));
}

}  // namespace parley::membership
