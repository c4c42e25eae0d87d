#include "repair/purge/purge_member.h"

#include <algorithm>
#include <utility>

#include "membership/placement.h"
#include "repair/portions.h"
#include "replication/expiry/sweeper.h"
#include "storage/lost_records.h"

namespace parley::repair {
namespace {

constexpr Duration kSlowStep = 3s, kSaveRetry = 1s;
constexpr std::chrono::days kOldDiskWarning{7};

Error abandoned(const char* why) { return {ErrorCode::Refused, why}; }

// All but the stage.
void raise_numbers(runtime::PurgeNumbers& numbers, const runtime::PurgeNumbers& to) {
  numbers.fence = std::max(numbers.fence, to.fence);
  numbers.mark = std::max(numbers.mark, to.mark);
  numbers.horizon = std::max(numbers.horizon, to.horizon);
}

}  // namespace

PurgeMember::PurgeMember(const PurgeWorld& world, const PurgeState& stored,
                         std::function<void()> found_old)
    : world_(world),
      fence_(world.rpc.fence()),
      found_old_(std::move(found_old)),
      wanted_(stored),
      retry_(world.loop) {
  // An empty disk adopts the peer's stage too. All members may have finished that step before this
  // node came, and then the fence rises to it without waiting for this node.
  fence_.on_behind = alive_.guard([this](const runtime::PurgeNumbers& peer) {
    const bool adopts_stage = !takes_part_ && !missed_ && !world_.store.holds_data();
    if (adopts_stage) wanted_.numbers.stage = std::max(wanted_.numbers.stage, peer.stage);
    if (adopts_stage || fence_.is_behind(peer)) hear(peer);
  });
  on_saved(stored);
}

// A higher fence or mark counts at once. Others rely on the stage, and erasing on the horizon, so
// these count once they are durable.
void PurgeMember::save() {
  if (!missed_) {
    const runtime::PurgeNumbers& now = fence_.numbers();
    fence_.set({std::max({now.stage, durable_.numbers.stage, wanted_.numbers.fence}),
                wanted_.numbers.fence, wanted_.numbers.mark, durable_.numbers.horizon});
  }
  if (wanted_ == durable_ || std::exchange(is_saving_, true)) return;
  world_.store.put_named(PurgeState::kName, wanted_.encode(),
                         alive_.guard([this, state = wanted_](const Status& saved) {
                           if (saved) return on_saved(state);
                           retry_.after(kSaveRetry, [this] { on_saved(durable_); });
                         }));
}

void PurgeMember::on_saved(const PurgeState& saved) {
  is_saving_ = false;
  const bool has_new_horizon = saved.numbers.horizon > durable_.numbers.horizon;
  durable_ = saved;
  save();
  if (has_new_horizon) {
    world_.replication.time().horizon_changed();
    world_.replication.sweeper().horizon_changed();
  }
  if (took_missed_ && !is_saving_) std::exchange(took_missed_, nullptr)();
}

void PurgeMember::hear(const runtime::PurgeNumbers& peer) {
  if (missed_) return raise_numbers(*missed_, peer);
  if (peer.fence > wanted_.numbers.stage && world_.store.holds_data()) {
    missed_ = peer;
    takes_part_ = false;
    return found_old_();
  }
  raise_numbers(wanted_.numbers, peer);
  wanted_.numbers.stage = std::max(wanted_.numbers.stage, peer.fence);  // of an empty disk
  save();
}

void PurgeMember::take_missed(const OldDiskVerdict& verdict, std::function<void()> done) {
  raise_numbers(wanted_.numbers, missed_.value_or(wanted_.numbers));
  wanted_.numbers.stage = wanted_.numbers.fence;
  wanted_.sets_aside = verdict.what == OldDiskVerdict::What::SetAside;
  if (wanted_.sets_aside) {
    wanted_.kept = verdict.kept;
    wanted_.covered = verdict.covered;
    wanted_.new_starts = verdict.new_starts;
  }
  if (verdict.keeps_some()) wanted_.kept_old_disk = world_.replication.time().unchecked();
  took_missed_ = std::move(done);
  save();
}

bool PurgeMember::fits(const PurgeOrder& order) const {
  const auto view = world_.view();
  return view != nullptr && view->change == nullptr && !view->has_missed_changes &&
         stage_of(*view) == order.ring && world_.serves();
}

void PurgeMember::view_changed() { takes_part_ = takes_part_ && fits(order_); }

Status PurgeMember::heed(const PurgeOrder& order) {
  if (order.id == 0) return Done{};
  if (order.step == PurgeStep::Begin) return begin(order);
  if (order.step == PurgeStep::Erase) {
    hear({.fence = order.stage() - 1, .mark = order.horizon, .horizon = order.horizon});
    return missed_ ? Status(abandoned("its disk is old")) : Status(Done{});
  }
  view_changed();
  if (!takes_part_ || order.id != order_.id)
    return abandoned("it has restarted, the ring has changed, or another purge has begun");
  return order.stage() <= wanted_.numbers.stage ? Status(Done{}) : work_on(order);
}

// Not twice, so two drivers with one id cannot both go on.
Status PurgeMember::begin(const PurgeOrder& order) {
  if (!fits(order)) return abandoned("it does not serve under that ring");
  if (order.id <= std::max(order_.id, wanted_.numbers.stage))
    return abandoned("another purge has begun");
  order_ = order;
  takes_part_ = true;
  waits_for_.clear();
  return Done{};
}

Status PurgeMember::work_on(const PurgeOrder& order) {
  const replication::Sweeper& sweeper = world_.replication.sweeper();
  if (order != order_) {
    order_ = order;
    hear({.fence = order.step == PurgeStep::Drain ? 0 : order.stage() - 1, .mark = order.horizon});
    if (order.step == PurgeStep::DrainAgain) unsettled_ = sweeper.unsettled();
    work_ = std::make_unique<StepWork>(world_, order);
    step_begun_ = world_.loop.now();
  }
  waits_for_ = work_->advance();
  if (!waits_for_.empty()) return Done{};
  // The first pass may leave some out, where disks are full or no owner can be reached.
  if (order.step >= PurgeStep::DrainAgain && sweeper.unsettled() != unsettled_) {
    return abandoned("old versions were still travelling");
  }
  wanted_.numbers.stage = order.stage();
  save();
  return Done{};
}

bool PurgeMember::has_kept_old_disk() const {
  const std::int64_t since = durable_.kept_old_disk.millis;
  return since != 0 &&
         world_.replication.time().unchecked().millis - since < to_millis(kOldDiskWarning);
}

PurgeReport PurgeMember::report() const {
  const auto view = world_.view();
  const bool is_slow = takes_part_ && world_.loop.now() - step_begun_ > kSlowStep;
  // Without a ring, an old disk waits for this node instead of taking it for incomplete.
  const bool has_ring = view != nullptr && (missed_ || !world_.is_in_doubt());
  return {.numbers = fence_.numbers(),
          .last_id = order_.id,
          .ring = has_ring ? stage_of(*view) : 0,
          .max_horizon = {world_.replication.time().unchecked().millis -
                          to_millis(world_.options.after())},
          .erased_to = world_.replication.sweeper().erased_to(),
          .serves = world_.serves(),
          .is_short_of_room = is_short_of_room(world_.store),
          .has_kept_old_disk = has_kept_old_disk(),
          .waits_for = retry_.pending() ? "its disk has no free space at all"
                       : is_slow        ? waits_for_
                                        : "",
          .may_lack_records = storage::LostRecords::of(world_.store).any() ||
                              world_.store.named(kPurgeLeftOutName) == "1"};
}

}  // namespace parley::repair
