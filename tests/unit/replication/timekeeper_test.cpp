// The owner of time, and the types that only it can make.
#include <type_traits>

#include "replication/batch/batch_record.h"
#include "replication/coordination.h"
#include "replication/crdt/crdt_update.h"
#include "replication/expiry/touch.h"
#include "replication/serial/result_log.h"
#include "tests/catch.h"
#include "tests/fake/fixed_time.h"

namespace parley::replication {
namespace {

using TimeSource = membership::ClusterTime::Source;

template <typename T>
concept Forgeable = std::is_aggregate_v<T> || std::is_constructible_v<T, WallTime> ||
    std::is_constructible_v<T, WallTime, WallTime> ||
    std::is_constructible_v<T, WriteTime, Trust, bool>;
static_assert(!Forgeable<Time> && !Forgeable<WriteTime> && !Forgeable<DropTime>);
static_assert(!std::is_default_constructible_v<Time> &&
              !std::is_default_constructible_v<WriteTime>);

// Whether `Use` takes the type `Right`, and no other kind of time.
template <typename Right, typename Use>
constexpr bool takes_only(Use /*use*/) {
  return std::is_invocable_v<Use, Right> &&
         std::is_invocable_v<Use, WallTime> + std::is_invocable_v<Use, Time> +
                 std::is_invocable_v<Use, WriteTime> + std::is_invocable_v<Use, DropTime> ==
             1;
}
static_assert(takes_only<DropTime>(
    [](auto time) -> decltype(void(drop_expired_values(std::declval<VersionSet&>(), time))) {}));
static_assert(takes_only<DropTime>(
    [](auto time) -> decltype(std::declval<ExpiredSiblings>().drop_confirmed(time, {})) {}));
static_assert(takes_only<WriteTime>([](auto time) -> decltype(void(decide_touch({}, {}, {},
                                                                                time))) {}));
static_assert(takes_only<WriteTime>(
    [](auto time) -> decltype(void(mint_request(std::declval<ReplicationWorld>(),
                                                std::declval<ReplicaPlan>(),
                                                std::declval<AdmittedWrite>(), {}, time))) {}));
static_assert(std::is_same_v<decltype(BatchStamp::time), WriteTime>);
static_assert(std::is_same_v<decltype(CrdtUpdate::time), Time>);
static_assert(std::is_base_of_v<Time, LeaderTime>);

struct AskedClocks : fake::FixedClocks {
  void ask(TimeNeed need) {
    need.deadline = world.now() + 2s;
    keeper.ask(need, alive, [this](const Result<Time>& time) { answers.push_back(time); });
  }
  std::vector<Result<Time>> answers;
  Lifetime alive;
};

TEST_CASE("timekeeper: each use of a time needs its trust") {
  using enum membership::ClusterTime::Source;
  fake::FixedClocks clocks;
  const auto uses = [&clocks](TimeSource source, bool is_local = false, bool is_alone = false) {
    constexpr WallTime kNow{9'000'000};
    clocks.agreed = {kNow, source, {}, {}, is_local, is_alone};
    const Time time = clocks.keeper.now();
    return std::string(time.to_write() != nullptr ? "write" : "") +
           (time.to_drop().until() == kNow ? " leader" : "") +
           (time.to_drop(Trust::Fresh).until() == kNow ? " update" : "") +
           (clocks.keeper.to_sweep() ? " sweeper" : "") +
           (clocks.keeper.to_empty_trash(0s).until() == kNow ? " trash" : "");
  };
  CHECK(uses(OwnClock) == "write leader update sweeper trash");
  CHECK(uses(OtherClocks) == "write leader update trash");
  CHECK(uses(OwnClock, true) == "write leader update");
  CHECK(uses(Remembered) == "write leader");
  CHECK(uses(OwnClock, true, true) == "write");
  CHECK(uses(Unconfirmed).empty());
  CHECK(clocks.keeper.now().trust() == Trust::Unconfirmed);
  clocks.trouble = unconfirmed_clock();
  CHECK(clocks.keeper.now().trust() == Trust::Refuted);
}

TEST_CASE("timekeeper: a request waits a moment for trust, and is answered once") {
  AskedClocks clocks;
  clocks.agreed.source = TimeSource::Unconfirmed;
  clocks.ask({{}, Trust::Remembered});
  clocks.world.run_for(500ms);
  REQUIRE(clocks.answers.empty());
  const bool comes = GENERATE(false, true), has_ended = GENERATE(false, true);
  if (comes) clocks.agreed.source = TimeSource::OwnClock;
  if (has_ended) clocks.alive.reset();
  clocks.world.run_for(500ms);
  REQUIRE(clocks.answers.size() == (has_ended ? 0U : 1U));
  if (!has_ended) CHECK(clocks.answers[0]->is_confirmed() == comes);
}

TEST_CASE("timekeeper: it refuses if nobody answers, or a standstill outlasts a forwarded write") {
  const auto outcome = [](bool is_compared, bool is_forwarded, Duration standstill) {
    AskedClocks clocks;
    clocks.agreed.stood_still = 1h;
    clocks.ask({.deadline = {}, .check = TimeNeed::Check::Full, .is_forwarded = is_forwarded});
    REQUIRE(clocks.answers.empty());
    clocks.agreed.stood_still += standstill;
    clocks.comparisons.at(0).done(is_compared);
    return std::string(clocks.answers.at(0) ? "ok" : to_text(clocks.answers[0].error().code));
  };
  CHECK(outcome(false, false, 0s) == "unavailable");
  CHECK(outcome(true, true, 3s) == "clock_skew");
  CHECK(outcome(true, true, 1s) == "ok");
  CHECK(outcome(true, false, 3s) == "ok");
}

}  // namespace
}  // namespace parley::replication
