#include "node/start/start_driver.h"

#include <algorithm>

#include "base/check.h"
#include "node/node_security.h"
#include "node/uncovered_mark.h"

namespace parley::node {
namespace {

constexpr Duration kRoomPoll = 1s;
constexpr Duration kMarkRetry = 1s;
constexpr Duration kRebuildLogInterval = 5s;

// The room that there is now has not been enough to set the old data aside, whatever the file
// system says. So each attempt asks for more.
std::uint64_t room_for_old_data(storage::Store& store, const repair::PurgeState& purge) {
  const std::uint64_t free = store.room().free_bytes;
  const auto part = UncoveredMark::old_part(store, purge);
  if (!part) return std::max(store.bytes_on_disk(), free);
  // Two ranges are added to those that leave: one is rewritten, and one stands for single tokens.
  std::uint64_t ranges = 2;
  for (storage::RangeNumber range = 0; range < storage::kRanges; ++range) {
    if (part->contains(storage::first_token_of(range))) ++ranges;
  }
  return std::max(store.bytes_on_disk() / storage::kRanges * ranges * 5 / 4, free + free / 4);
}

}  // namespace

void StartDriver::start() {
  using OldData = StartMachine::OldData;
  const auto purge = repair::PurgeState::of(world_.store);
  if (!purge || !purge->sets_aside) return perform(machine_.on_opened(OldData::None));
  const bool erases = world_.config.purge.erase_old_disk() || purge->erases_in_place;
  perform(machine_.on_opened(erases ? OldData::ToErase : OldData::NeedsRoom));
}

std::function<void()> StartDriver::sends(StartMachine::Effects (StartMachine::*event)()) {
  return lifetime_.guard([this, event] { perform((machine_.*event)()); });
}

void StartDriver::perform(const StartMachine::Effects& effects) {
  for (const StartMachine::Effect effect : effects) perform(effect);
}

void StartDriver::perform(StartMachine::Effect effect) {
  using enum StartMachine::Effect;
  storage::Store& store = world_.store;
  switch (effect) {
    case AwaitRoom:
      needed_bytes_ = room_for_old_data(store, *repair::PurgeState::of(store));
      world_.log.on_floor("repair").error("purge.old_disk_waits", {{"reason", wait_details()}});
      return await_room();
    case EraseOldData: {
      const repair::PurgeState purge = *repair::PurgeState::of(store);
      eraser_.emplace(world_.loop, store, purge, UncoveredMark::old_part(store, purge),
                      world_.log.on_floor("repair"), sends(&StartMachine::on_old_data_handled));
      return;
    }
    case SaveBoot: return save_boot();
    case OpenPorts: return open_ports();
    case ResolveSeeds: return world_.seeds.when_heard(sends(&StartMachine::on_seeds_resolved));
    case StartGossip:
      return parts_->gossiper.start(lifetime_.guard(
          [this](const membership::Refusal& refusal) { perform(machine_.on_refused(refusal)); }));
    case StartRepair: parts_->repair.start(); return log_rebuild();
    case ContinueEpochs: return parts_->replication.trust_earlier_boots();
    case AbandonEpochs: return parts_->replication.forget_earlier_boots();
    case WarnOfDamage:
      if (const auto damaged = parts_->repair.comparisons().damaged_there; damaged > 0)
        world_.log.warn("node.new_epochs_only", {{"damaged_copies", damaged}});
      return;
    case Compare: return parts_->repair.when_compared(lifetime_.guard([this] { on_compared(); }));
    case CompareAgain:
      return parts_->repair.when_compared_anew(lifetime_.guard([this] { on_compared(); }));
    case StartTimeout: return start_timeout();
    case SaveRebuildMark: return save_mark();
    case BeginServing: return begin_serving();
    case SetOldDiskAside: return std::exchange(set_aside_, nullptr)();
    case NoteLostDisk: return lost_disk_.note();
    case SaveNodeId:
      return save_node_id(
          store, machine_.refusal().becomes, lifetime_.guard([this](const Status& saved) {
            perform(saved ? machine_.on_id_saved() : machine_.on_failed(saved.error()));
          }));
    case SaveCleanStop: return save_clean_stop(store, machine_.identity().generation);
    case Restart: return restart();
    case Exit: return world_.events.failed(machine_.refusal().error);
  }
}

void StartDriver::await_room() {
  wait_timer_.after(kRoomPoll, [this] {
    if (world_.store.room().free_bytes <= needed_bytes_) return await_room();
    perform(machine_.on_old_data_handled());
  });
}

void StartDriver::save_boot() {
  const auto saved = [this](const Result<NodeIdentity>& identity) {
    if (identity) return perform(machine_.on_boot_saved(*identity));
    // The failure is reported in a later turn, since the node's constructor may still be running.
    world_.loop.post(
        lifetime_.guard([this, error = identity.error()] { perform(machine_.on_failed(error)); }));
  };
  keep_secured_mark(world_.config, world_.store, lifetime_.guard([this, saved](const Status& kept) {
    kept ? begin_boot(world_.store, world_.random, lifetime_.guard(saved)) : saved(kept.error());
  }));
}

void StartDriver::open_ports() {
  const Result<Parts> parts = world_.open_ports();
  if (!parts) return perform(machine_.on_failed(parts.error()));
  parts_.emplace(*parts);
  previous_address_ = parts->gossiper.previous_address();
  PARLEY_CHECK(previous_address_ || !parts->gossiper.may_run_twice());
  began_rebuilding_ = machine_.identity().rebuilding;
  machine_.on_ports_open(
      {.may_run_twice = parts->gossiper.may_run_twice(), .has_users = parts->has_users});
  parts->replication.when_ready([this] { perform(machine_.on_prepared(world_.loop.now())); });
}

void StartDriver::start_timeout() {
  const Duration timeout = world_.config.membership.takeover_timeout();
  world_.log.info("node.may_run_twice",
                  {{"earlier", *previous_address_}, {"patience_ms", to_millis(timeout)}});
  wait_timer_.after(timeout, [this] {
    if (!machine_.is_over()) world_.log.warn("node.serves_in_doubt", {{"state", wait_details()}});
    perform(machine_.on_timeout());
  });
}

void StartDriver::on_compared() {
  perform(machine_.on_compared(
      world_.loop.now(),
      {.is_complete = parts_->repair.comparisons().vouch_for_earlier_boots(),
       .is_joiner = parts_->gossiper.ring_status() == ring::RingStatus::Joining}));
}

void StartDriver::on_old_disk_judged(std::function<void()> set_aside) {
  set_aside_ = std::move(set_aside);
  perform(machine_.on_old_disk_judged());
}

// The store writes in order, and only the latest save is reported or tried again. So an earlier
// value of the mark never overwrites a later one.
void StartDriver::save_mark() {
  mark_timer_.cancel();
  const auto saved = [this, number = ++mark_saves_](const Status& status) {
    if (number != mark_saves_) return;
    if (status) return perform(machine_.on_mark_saved());
    world_.log.warn("node.rebuild_not_marked", {{"reason", status.error().message}});
    mark_timer_.after(kMarkRetry, [this] { save_mark(); });
  };
  save_rebuild_mark(world_.store, machine_.rebuild_mark(), lifetime_.guard(saved));
}

void StartDriver::log_rebuild() {
  if (!machine_.identity().rebuilding) return;
  const std::string wait = "rebuilding: " + wait_details();
  if (std::exchange(logged_wait_, wait) != wait)
    world_.log.info("node.rebuilding", {{"state", wait}});
  wait_timer_.after(kRebuildLogInterval, [this] { log_rebuild(); });
}

void StartDriver::begin_serving() {
  wait_timer_.cancel();
  if (began_rebuilding_) {
    const repair::Comparisons compared = parts_->repair.comparisons();
    world_.log.info("node.rebuilt",
                    {{"node", machine_.identity().node},
                     {"co_owners", compared.co_owners},
                     {"damaged_there", compared.damaged_there},
                     {"storage_id", to_text(parts_->replication.replica().storage_id())}});
  }
  parts_->gossiper.begin_serving();
  view_changed(parts_->gossiper.view());
  world_.on_has_data();
}

void StartDriver::restart() const {
  const membership::Refusal& refusal = machine_.refusal();
  if (refusal.later > 0 && refusal.becomes.is_nil()) {
    world_.log.warn("node.old_copy", {{"node", machine_.identity().node},
                                      {"generation", machine_.identity().generation},
                                      {"later", refusal.later}});
  }
  world_.events.restart(refusal.error);
}

void StartDriver::view_changed(const membership::ViewPtr& view) {
  if (view == nullptr) return;
  perform(machine_.on_view(true));
  if (!machine_.is_over()) lost_disk_.on_view(*view, machine_.identity().rebuilding);
}

std::string StartDriver::wait_details() const {
  if (eraser_) return eraser_->state();
  if (!parts_) return lacks_room(needed_bytes_);
  std::string compared = describe(parts_->repair.comparisons(), parts_->gossiper.view().get(),
                                  parts_->gossiper.waiting_for());
  if (!machine_.may_run_twice()) return compared;
  return "a process may run with a copy of this disk at " + to_text(*previous_address_) + ": " +
         compared;
}

}  // namespace parley::node
