// The transitions of a node's start. Each row is an event, its effects, and the state after it.
#include "node/start/start_machine.h"

#include "tests/catch.h"

namespace parley::node {
namespace {

using enum StartMachine::Effect;
using enum StartMachine::State;
using Effects = StartMachine::Effects;
using OldData = StartMachine::OldData;

constexpr Instant kNow{1s};
constexpr StartMachine::Compared kComplete{}, kIncomplete{.is_complete = false};
constexpr StartMachine::Compared kAsJoiner{.is_joiner = true};
const Error kWhy{ErrorCode::StaleCopy, "why"};

struct Boot : StartMachine {
  void row(const Effects& got, const Effects& effects, State next) {
    INFO("row " << ++rows);
    REQUIRE(got == effects);
    REQUIRE(state() == next);
  }
  // The node has saved generation 7, and opened its ports.
  void open(bool is_rebuilding, const Facts& facts = {}) {
    row(on_opened(OldData::None), {SaveBoot}, SavingBoot);
    row(on_boot_saved({.node = {}, .generation = 7, .rebuilding = is_rebuilding}), {OpenPorts},
        Preparing);
    on_ports_open(facts);
  }
  // It has also started to gossip.
  void gossip(bool is_rebuilding, const Facts& facts = {}) {
    open(is_rebuilding, facts);
    on_prepared(kNow);
    row(on_seeds_resolved(), {StartGossip}, NoView);
  }
  Effects view(bool is_shown = true) { return on_view(is_shown); }
  int rows = 0;
};

TEST_CASE("start: an ordinary restart serves as soon as it is accepted", "[api][start]") {
  Boot m;
  m.open(false);
  m.row(m.on_prepared(kNow), {ResolveSeeds, StartRepair, Compare}, ResolvingSeeds);
  m.row(m.on_seeds_resolved(), {StartGossip}, NoView);
  m.row(m.view(), {}, Serving);
  SECTION("it continues its epochs once it has all writes") {
    m.row(m.on_compared(kNow, kComplete), {ContinueEpochs}, Serving);
  }
  SECTION("a damaged copy forbids that") {
    m.row(m.on_compared(kNow, kIncomplete), {WarnOfDamage}, Serving);
  }
  m.on_stop();
  CHECK(m.is_stopping());
  m.row(m.on_drained(), {SaveCleanStop}, Serving);
}

TEST_CASE("start: a node that stops before it gossips does not begin to", "[api][start]") {
  Boot m;
  m.open(false);
  SECTION("while it prepares") {
    m.on_stop();
    m.row(m.on_prepared(kNow), {}, Preparing);
  }
  SECTION("while it resolves its seeds") {
    m.on_prepared(kNow);
    m.on_stop();
    m.row(m.on_seeds_resolved(), {}, ResolvingSeeds);
  }
}

TEST_CASE("start: a rebuild serves only after its mark is cleared", "[api][start]") {
  Boot m;
  m.gossip(true);
  m.row(m.view(), {}, Rebuilding);
  SECTION("with all copies") {
    m.row(m.on_compared(kNow, kComplete), {ContinueEpochs, SaveRebuildMark}, Rebuilding);
  }
  SECTION("with a damaged copy") {
    m.row(m.on_compared(kNow, kIncomplete), {WarnOfDamage, SaveRebuildMark}, Rebuilding);
  }
  SECTION("with a copy that is damaged only when a joiner copies again") {
    m.row(m.on_compared(kNow + 60s, kAsJoiner), {ContinueEpochs, CompareAgain}, Rebuilding);
    m.row(m.on_compared(kNow + 61s, kIncomplete), {SaveRebuildMark}, Rebuilding);
  }
  CHECK(m.rebuild_mark() == 0);
  m.row(m.on_mark_saved(), {BeginServing}, Serving);
  CHECK_FALSE(m.identity().rebuilding);
}

TEST_CASE("start: a node that stops does not end its rebuild", "[api][start]") {
  Boot m;
  m.gossip(true);
  m.view();
  m.on_stop();
  m.row(m.on_compared(kNow, kIncomplete), {}, Rebuilding);
}

TEST_CASE("start: a joiner copies again while that takes long and gets shorter", "[api][start]") {
  Boot m;
  m.gossip(true, {.has_users = true});
  m.on_ring_status(true);
  m.row(m.view(), {}, Rebuilding);
  const Instant first = kNow + 60s;
  CHECK(Boot(m).on_compared(first, kComplete) == Effects{ContinueEpochs, SaveRebuildMark});
  m.row(m.on_compared(first, kAsJoiner), {ContinueEpochs, CompareAgain}, Rebuilding);
  CHECK(Boot(m).on_compared(first + 50s, kAsJoiner) == Effects{SaveRebuildMark});
  m.row(m.on_compared(first + 10s, kAsJoiner), {CompareAgain}, Rebuilding);
  m.row(m.on_compared(first + 11s, kAsJoiner), {SaveRebuildMark}, Rebuilding);
  CHECK_FALSE(m.has_valid_copies());
  m.row(m.on_mark_saved(), {BeginServing}, Joining);
  CHECK((m.has_valid_copies() && !m.takes_requests()));
  m.on_ring_status(false);
  CHECK((m.state() == AwaitingUsers && m.takes_requests()));
  m.on_users_ready();
  CHECK(m.state() == Serving);
  m.row(m.view(false), {}, NoView);
}

TEST_CASE("start: a disk that may run twice is compared twice, or times out", "[api][start]") {
  Boot m;
  m.open(false, {.may_run_twice = true});
  m.row(m.on_prepared(kNow), {AbandonEpochs, ResolveSeeds, StartRepair, Compare}, ResolvingSeeds);
  m.row(m.on_seeds_resolved(), {StartGossip}, NoView);
  m.row(m.view(false), {}, NoView);
  m.row(m.view(), {StartTimeout}, MayRunTwice);
  m.row(m.view(), {}, MayRunTwice);
  m.row(m.on_compared(kNow, kComplete), {CompareAgain}, MayRunTwice);
  SECTION("the second comparison ends") {
    m.row(m.on_compared(kNow, kComplete), {BeginServing}, Serving);
    m.row(m.on_timeout(), {}, Serving);
  }
  SECTION("a co-owner stays away") {
    m.row(m.on_timeout(), {BeginServing}, Serving);
    m.row(m.on_compared(kNow, kComplete), {}, Serving);
  }
  SECTION("a stop before that is not a clean one") {
    m.on_stop();
    m.row(m.on_drained(), {}, MayRunTwice);
  }
  SECTION("a boot that was refused does not begin to serve") {
    m.row(m.on_refused({kWhy}), {Exit}, Ended);
    m.row(m.on_timeout(), {}, Ended);
    m.row(m.on_compared(kNow, kComplete), {}, Ended);
  }
}

TEST_CASE("start: an old copy is marked when it is suspected, and restarts", "[api][start]") {
  Boot m;
  m.gossip(false);
  m.row(m.on_doubt(12), {SaveRebuildMark}, NoView);
  m.row(m.on_mark_saved(), {}, NoView);
  m.row(m.on_refused({kWhy, 9}), {NoteLostDisk, SaveRebuildMark}, Ending);
  CHECK(m.rebuild_mark() == 12);
  m.row(m.on_refused({.error = kWhy, .restarts = true}), {}, Ending);
  m.row(m.on_mark_saved(), {Restart}, Ended);
  m.row(m.on_failed(kWhy), {}, Ended);
}

TEST_CASE("start: the end of a rebuild does not clear a later mark", "[api][start]") {
  Boot m;
  m.gossip(true);
  SECTION("the mark comes before the end") {
    m.row(m.on_doubt(9), {SaveRebuildMark}, NoView);
    m.row(m.on_compared(kNow, kComplete), {ContinueEpochs}, NoView);
  }
  SECTION("it comes while the end is saved") {
    m.row(m.on_compared(kNow, kComplete), {ContinueEpochs, SaveRebuildMark}, NoView);
    m.row(m.on_doubt(9), {SaveRebuildMark}, NoView);
  }
  m.row(m.on_mark_saved(), {}, NoView);
  CHECK((m.rebuild_mark() == 9 && m.identity().rebuilding));
}

TEST_CASE("start: an empty disk takes a member's id only after the mark", "[api][start]") {
  Boot m;
  m.gossip(false);
  m.row(m.on_refused({.error = kWhy, .later = 40, .becomes = NodeId{{1}}}),
        {NoteLostDisk, SaveRebuildMark}, Ending);
  m.row(m.on_mark_saved(), {SaveNodeId}, Ending);
  SECTION("it is saved") { m.row(m.on_id_saved(), {Restart}, Ended); }
  SECTION("the disk fails") { m.row(m.on_failed(kWhy), {Exit}, Ended); }
}

TEST_CASE("start: a disk that has missed a purge stops serving at once", "[api][start]") {
  Boot m;
  m.gossip(false);
  m.row(m.view(), {}, Serving);
  m.on_missed_purge();
  m.row(m.on_old_disk_judged(), {SaveRebuildMark}, OldDisk);
  CHECK(m.rebuild_mark() == 7);
  m.row(m.on_mark_saved(), {SetOldDiskAside}, OldDisk);
  m.row(m.on_refused({.error = kWhy, .restarts = true}), {Restart}, Ended);
}

TEST_CASE("start: no port is opened beside data from before a purge", "[api][start]") {
  Boot m;
  SECTION("it waits for room") {
    m.row(m.on_opened(OldData::NeedsRoom), {AwaitRoom}, AwaitingRoom);
  }
  SECTION("it erases") { m.row(m.on_opened(OldData::ToErase), {EraseOldData}, Erasing); }
  m.row(m.on_old_data_handled(), {Restart}, Ended);
}

}  // namespace
}  // namespace parley::node
