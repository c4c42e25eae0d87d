// The pure parts of a purge. Whole purges run in the simulator.
#include <memory>
#include <string>
#include <vector>

#include "repair/purge/purge_plan.h"
#include "repair/purge/purge_state.h"
#include "replication/version/epoch_range.h"
#include "replication/version/mint.h"
#include "replication/version/purgeable.h"
#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/unit/repair/memory_floor.h"
#include "tests/unit/repair/purged_members.h"

namespace parley::repair::purge_test {
namespace {

using namespace replication;
using ring::RingStatus;
using runtime::PurgeNumbers;
using storage::Condition;

std::string text_of(const std::optional<PurgeHoldup>& holdup) {
  return holdup ? holdup->address + ": " + holdup->reason : "none";
}

struct StoreWithState final : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  std::optional<Bytes> named(ByteView name) const override {
    return name == PurgeState::kName ? state : std::nullopt;
  }
  std::optional<Bytes> state;
};

Result<PurgeState> state_from(std::optional<Bytes> stored) {
  fake::World world(1);
  StoreWithState store(std::make_unique<test::MemoryStore>(world.node("127.0.0.1").loop()));
  store.state = std::move(stored);
  return PurgeState::of(store);
}

const PurgeState kState{{UINT64_MAX, 2, {3}, {4}}, {5}, true};
const PurgeOrder kOrder{80, PurgeStep::Compare, {5000}, UINT64_MAX, NodeId{{7}}};
const PurgeReport kReport{.numbers = {1, 2, {3}, {4}},
                          .last_id = 5,
                          .ring = 6,
                          .max_horizon = {-7},
                          .oldest_tombstone = kNeverPurged,
                          .erased_to = {9},
                          .waits_for = "it waits for its disk",
                          .history = {{{{10}, {}, 11, 12}}, {13}, 14},
                          .compared_history = {{{{15}, {}, 16, 17}}, {18}, 19}};

template <typename Decode>
void check_bad_input(const Bytes& whole, Decode decode) {
  for (std::size_t at = 0; at < whole.size(); ++at) {
    CAPTURE(at);
    CHECK_FALSE(decode(ByteView(whole).substr(0, at)).ok());
    for (int bit = 0; bit < 8; ++bit) {
      Bytes damaged = whole;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      const auto read = decode(damaged);
      CHECK((read.ok() || read.error().code == ErrorCode::InvalidArgument));
    }
  }
}

Dot dot_of(std::uint8_t store, std::uint64_t draw = 1, std::uint64_t counter = 1) {
  Dot dot{{{}, make_epoch(draw, false)}, counter};
  dot.actor.storage.octets[0] = store;
  return dot;
}

Sibling value_of(std::uint8_t store) { return {dot_of(store), false, {}, "v"}; }

Sibling expiring(std::uint8_t store, WallTime touched, WallTime expires) {
  Sibling one = value_of(store);
  set_expiry_item(one, {next_stamp(touched, 0), expires});
  return one;
}

Sibling delete_at(std::uint8_t store, WallTime time) {
  Sibling one{dot_of(store), true, {}, ""};
  set_expiry_item(one, {next_stamp(time, 0), kNoExpiry});
  return one;
}

VersionSet set_of(const std::vector<Sibling>& siblings, const std::vector<Dot>& replaced = {}) {
  VersionVector seen;
  for (const Dot& dot : replaced) seen.add(dot);
  VersionSet set;
  for (const Sibling& one : siblings) set.write(seen, one);
  return set;
}

// Store 1, which has drawn epoch 10 in this life.
struct Owner {
  const StorageId id = dot_of(1).actor.storage;
  EpochRange epochs{EpochMark{10, 5}, 10};

  Owner() {
    epochs.confirm(epochs.mark());
    REQUIRE(epochs.draw() == 10U);
  }
  MergeDecision merge(const LocalState& local, const VersionSet& incoming, WallTime horizon) {
    const auto decision = decide_merge_after_purge(local, incoming, id, epochs, horizon);
    REQUIRE(decision.ok());
    return *decision;
  }
};

}  // namespace

TEST_CASE("purge plan: the view names the gravest hold-up", "[purge]") {
  Members all(5);
  all.view.members[3].liveness = membership::Liveness::Suspect;
  CHECK(text_of(purge_holdup(all.view)) == "none");
  all.record(1).serves = false;
  CHECK(text_of(purge_holdup(all.view)) == "n1: it rebuilds itself");
  all.set_status(2, RingStatus::Leaving);
  CHECK(text_of(purge_holdup(all.view)).starts_with("n2: it joins, leaves"));
  all.record(4).version = 1;  // It has none of the features.
  CHECK(text_of(purge_holdup(all.view)).starts_with("n4: it runs"));
  all.view.members[3].liveness = GENERATE(membership::Liveness::Dead, membership::Liveness::Left);
  CHECK(text_of(purge_holdup(all.view)).starts_with("n3: it is down"));
}

TEST_CASE("purge survey: names a member whose report forbids a purge", "[purge]") {
  Members all(3);
  all.report(1).numbers.stage = kFence + 3;  // of a purge that was abandoned
  CHECK(text_of(all.survey().holdup) == "none");
  ++all.report(2).ring;
  CHECK(text_of(all.survey().holdup) == "n2: it knows another ring");
  all.report(2).serves = false;
  CHECK(text_of(all.survey().holdup) == "n2: it does not serve");
  all.report(2).numbers = {kFence - 1, kFence - 1};
  CHECK(text_of(all.survey().holdup) == "n2: its disk is from before an earlier purge");
  all.silence(2);
  CHECK(text_of(all.survey().holdup) == "n2: it does not answer");
  all.view.members[2].liveness = membership::Liveness::Dead;
  CHECK(text_of(all.survey().holdup).starts_with("n2: it is down"));
}

TEST_CASE("purge survey: a slow clock is named although most nodes share it", "[purge]") {
  Members all(5);
  for (const std::size_t i : {3U, 4U}) all.record(i).ring.machine = all.record(2).ring.machine_id();
  all.report(0).max_horizon = all.report(1).max_horizon = {9'000'000};
  all.report(0).oldest_tombstone = {6000};
  CHECK(text_of(all.survey().holdup).starts_with("n2: its clock is behind"));
}

TEST_CASE("purge survey: goes by the earliest times", "[purge]") {
  Members all(3);
  all.report(0).erased_to = {700};
  all.report(1).max_horizon = {4000};
  all.report(2).numbers.horizon = {800};
  CHECK(all.survey().erased_to.millis == 700);
  CHECK(all.survey().max_horizon.millis == 4000);
  CHECK(all.survey().horizon.millis == 800);
  all.report(2).oldest_tombstone = {4001};
  CHECK_FALSE(all.survey().has_old_tombstones);
  all.report(2).oldest_tombstone = {4000};
  CHECK(all.survey().has_old_tombstones);
}

TEST_CASE("purge survey: tells of slow steps, scarce room and kept disks", "[purge]") {
  Members all(3);
  all.report(1).waits_for = "it waits";
  CHECK(text_of(all.survey().slowest) == "none");
  CHECK_FALSE(all.survey().is_running);
  CHECK_FALSE(all.survey().is_short_of_room);
  all.report(0).drives = all.report(1).is_short_of_room = all.report(1).has_kept_old_disk = true;
  CHECK(text_of(all.survey().slowest) == "n1: it waits");
  CHECK(all.survey().is_running);
  CHECK(all.survey().is_short_of_room);
  CHECK(all.survey().kept_old_disks == std::vector<std::string>{"n1"});
}

TEST_CASE("purge survey: the next id is above all earlier stages (any clock)", "[purge]") {
  Members all(3);
  CHECK(all.survey().next_id == 5000 * 8);
  all.report(1).max_horizon = {-1};
  CHECK(all.survey().next_id == 88);
  all.report(2).last_id = 88;
  CHECK(all.survey().next_id == 96);
}

TEST_CASE("purge survey: a purge is due after a pause (sooner if room is short)", "[purge]") {
  struct Case {
    Duration after;
    bool is_short_of_room;
    Duration pause;
  };
  for (const Case& one : {Case{1s, false, 6s}, Case{600s, false, 3600s}, Case{86400s, false, 3600s},
                          Case{1s, true, 1s}, Case{600s, true, 60s}}) {
    CAPTURE(to_millis(one.after), one.is_short_of_room);
    PurgeSurvey survey{.max_horizon = {1000 + to_millis(one.pause)},
                       .horizon = {1000},
                       .is_short_of_room = one.is_short_of_room};
    CHECK_FALSE(survey.is_due(one.after));
    survey.has_old_tombstones = true;
    CHECK(survey.is_due(one.after));
    --survey.max_horizon.millis;
    CHECK_FALSE(survey.is_due(one.after));
  }
}

TEST_CASE("purge plan: a step ends by the stage, and the last one by the horizon", "[purge]") {
  CHECK(has_finished({}, {80, PurgeStep::Begin}));
  CHECK_FALSE(has_finished({.numbers = {82}}, kOrder));
  CHECK(has_finished({.numbers = {83}}, kOrder));
  const PurgeOrder erase{80, PurgeStep::Erase, {5000}};
  CHECK_FALSE(has_finished({.numbers = {99, 86, {5000}, {4999}}}, erase));
  CHECK(has_finished({.numbers = {86, 86, {5000}, {5000}}}, erase));
}

TEST_CASE("purge state: is read as it was stored", "[purge]") {
  const auto none = state_from(std::nullopt), read = state_from(kState.encode());
  REQUIRE((none.ok() && read.ok()));
  CHECK(*none == PurgeState{});
  CHECK(*read == kState);
}

TEST_CASE("purge state: has a new format only while it names kept keyspaces", "[purge]") {
  PurgeState state = kState;
  CHECK(state.encode().front() == 1);
  state.kept = {2, 70'000};
  const Bytes whole = state.encode();
  CHECK(whole.front() == 2);
  CHECK(*state_from(whole) == state);
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(state_from(whole.substr(0, size)).ok());
}

TEST_CASE("purge state: keeps the covered slots of each group of keyspaces", "[purge]") {
  PurgeState state = kState;
  state.kept = {1, 2, 3};
  state.new_starts = {{{7}, {}, 8, 9}};
  state.covered = {{{1, 3}}, {{2}}};
  state.covered[0].slots.add_range(65'000, 1000);
  state.covered[0].slots.add(7000);
  state.covered[1].slots.add_range(0, kSlotCount);
  CHECK(state.encode().front() == 3);
  CHECK(*state_from(state.encode()) == state);
}

TEST_CASE("purge state: is damaged (cut, too long, or of another format)", "[purge]") {
  const Bytes whole = kState.encode();
  std::vector<Bytes> bad{whole + "x", "\x02" + whole.substr(1)};
  for (std::size_t size = 0; size < whole.size(); ++size) bad.push_back(whole.substr(0, size));
  for (const Bytes& bytes : bad) {
    CAPTURE(bytes.size());
    const auto read = state_from(bytes);
    REQUIRE_FALSE(read.ok());
    CHECK(read.error().code == ErrorCode::Damaged);
  }
}

TEST_CASE("purge messages: an order is read as it was sent (known steps only)", "[purge]") {
  for (std::uint8_t step = 0; step <= 8; ++step) {
    PurgeOrder order = kOrder;
    order.step = PurgeStep{step};
    const auto read = decode_purge_order(encode_purge_order(order));
    REQUIRE(read.ok() == (step < 8));
    if (read) CHECK(*read == order);
  }
}

TEST_CASE("purge messages: a report is read as it was sent", "[purge]") {
  for (const auto flag :
       {&PurgeReport::serves, &PurgeReport::drives, &PurgeReport::is_short_of_room,
        &PurgeReport::has_kept_old_disk, &PurgeReport::may_lack_records}) {
    PurgeReport report = kReport;
    report.*flag = true;
    const auto read = decode_purge_report(encode_purge_report(report));
    REQUIRE(read.ok());
    CHECK(*read == report);
  }
}

TEST_CASE("purge messages: cut ones are refused, and damaged ones throw nothing", "[purge]") {
  check_bad_input(encode_purge_order(kOrder), decode_purge_order);
  check_bad_input(encode_purge_report(kReport), decode_purge_report);
}

TEST_CASE("fence: data passes only if each stage has reached the other's fence", "[purge]") {
  runtime::Fence fence;
  CHECK(fence.lets_pass({}));
  fence.set({83, 82});
  CHECK(fence.lets_pass({82, 81}));
  CHECK(fence.lets_pass({84, 83}));
  CHECK_FALSE(fence.lets_pass({81, 81}));
  CHECK_FALSE(fence.lets_pass({84, 84}));
}

TEST_CASE("fence: is behind a higher fence or horizon, and tells of each change", "[purge]") {
  runtime::Fence fence;
  std::vector<PurgeNumbers> told;
  fence.on_changed = [&] { told.push_back(fence.numbers()); };
  const PurgeNumbers numbers{83, 82, {20}, {10}};
  fence.set(numbers);
  fence.set(numbers);
  CHECK(told == std::vector{numbers});
  CHECK_FALSE(fence.is_behind({84, 82, {30}, {10}}));
  CHECK(fence.is_behind({83, 83, {20}, {10}}));
  CHECK(fence.is_behind({83, 82, {20}, {11}}));
}

TEST_CASE("fence: waits for all work from before a renewal, and for no later work", "[purge]") {
  runtime::Fence fence;
  auto first = fence.token();
  CHECK_FALSE(fence.has_earlier_work());
  fence.renew_token();
  auto second = fence.token();
  fence.renew_token();
  const auto later = fence.token();
  second.reset();
  CHECK(fence.has_earlier_work());
  first.reset();
  CHECK_FALSE(fence.has_earlier_work());
}

TEST_CASE("purge time: is the latest of write, touch and expiry", "[purge]") {
  CHECK(purge_time(delete_at(2, {100})).millis == 100);
  CHECK(purge_time(expiring(2, {100}, {200})).millis == 200);
  CHECK(purge_time(expiring(2, {300}, {200})).millis == 300);
  Sibling released{dot_of(2), true, {}, ""};
  CHECK(purge_time(released).millis == 1);
  released.stamp = next_stamp({400}, 0);
  CHECK(purge_time(released).millis == 400);
  CHECK(purge_time(set_of({delete_at(2, {500}), expiring(3, {100}, {200})})).millis == 500);
}

TEST_CASE("purge time: never comes (a lasting value, or an unknown item)", "[purge]") {
  CHECK(purge_time(value_of(2)) == kNeverPurged);
  CHECK(purge_time(expiring(2, {100}, kNoExpiry)) == kNeverPurged);
  CHECK(purge_time(set_of({value_of(2), delete_at(3, {100})})) == kNeverPurged);
  Sibling unknown = delete_at(2, {100});
  unknown.items += Bytes("\x7f\x01\x00x", 4);
  CHECK(purge_time(unknown) == kNeverPurged);
}

TEST_CASE("purge time: a tombstone is new if it is unknown and within the span", "[purge]") {
  const VersionSet set = set_of({value_of(2), expiring(3, {50}, {100})});
  CHECK(has_new_tombstone(set, {}, {99}, {100}));
  CHECK_FALSE(has_new_tombstone(set, {}, {100}, {200}));
  CHECK_FALSE(has_new_tombstone(set, {}, {}, {99}));
  CHECK_FALSE(has_new_tombstone(set, set, {}, {100}));
  CHECK(has_new_tombstone(set, set_of({value_of(3)}), {}, {100}));  // known before its touch
}

TEST_CASE("purge time: new writes come after the mark (any clock)", "[purge]") {
  CHECK(after_mark({5}, {100}).millis == 101);
  CHECK(after_mark({100}, {100}).millis == 101);
  CHECK(after_mark({200}, {100}).millis == 200);
}

TEST_CASE("merge after a purge: an erased record is not stored again", "[purge]") {
  Owner owner;
  const VersionSet set = set_of({delete_at(2, {100})}, {dot_of(1, 10)});
  const MergeDecision ripe = owner.merge({}, set, {100});
  CHECK_FALSE(ripe.changed);
  CHECK_FALSE(ripe.forgotten);
  CHECK(owner.merge({}, set, {99}).changed);
}

TEST_CASE("merge after a purge: an old tombstone still replaces what it meets", "[purge]") {
  Owner owner;
  const VersionSet set = set_of({delete_at(2, {100})}, {dot_of(3)});
  CHECK(owner.merge({Condition::Sound, set_of({value_of(3)})}, set, {100}).as_it_came);
  CHECK(owner.merge({Condition::Missing, {}, true}, set, {100}).as_it_came);
  const auto damaged =
      decide_merge_after_purge({Condition::Damaged, {}}, set, owner.id, owner.epochs, {100});
  REQUIRE_FALSE(damaged.ok());
  CHECK(damaged.error().code == ErrorCode::Damaged);
}

TEST_CASE("merge after a purge: no erased dot is minted again (a stale context)", "[purge]") {
  Owner owner;
  const VersionSet set = set_of({value_of(2)}, {dot_of(1, 10, 3)});
  const MergeDecision merged = owner.merge({}, set, {100});
  REQUIRE((merged.changed && !merged.as_it_came && !merged.forgotten));
  CHECK(merged.set.siblings() == set.siblings());
  CHECK(VersionSet::decode(merged.set.encode()).ok());
  const LocalState local{Condition::Sound, merged.set};
  CHECK_FALSE(owner.merge(local, set, {100}).changed);
  MintRequest request;
  request.value = "w";
  const auto minted = decide_mint(local, request, owner.id, owner.epochs, {64, 1000});
  REQUIRE(minted.ok());
  CHECK(minted->dot == dot_of(1, 11, 2));
}

TEST_CASE("merge after a purge: the floor has to rise (no fresh epoch will do)", "[purge]") {
  Owner owner;
  const VersionSet set = set_of({value_of(2)}, {dot_of(1, 10, 3)});
  SECTION("nothing was purged") { CHECK(owner.merge({}, set, {}).forgotten == 10U); }
  SECTION("the record was damaged") {
    CHECK(owner.merge({Condition::Missing, {}, true}, set, {100}).forgotten == 10U);
  }
  SECTION("a copy of the disk has drawn a later epoch") {
    CHECK(owner.merge({}, set_of({value_of(2)}, {dot_of(1, 99)}), {100}).forgotten == 99U);
  }
  SECTION("the lease is used up") {
    while (owner.epochs.draw()) continue;
    CHECK(owner.merge({}, set, {100}).forgotten == 10U);
  }
}

}  // namespace parley::repair::purge_test
