#include "node/start/start_machine.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace parley::node {

using Effects = StartMachine::Effects;

Effects StartMachine::on_opened(OldData old_data) {
  PARLEY_CHECK(state_ == State::Opening);
  if (old_data == OldData::None) {
    state_ = State::SavingBoot;
    return {Effect::SaveBoot};
  }
  // No port is opened in these two states, so none of that data is served or spread.
  state_ = old_data == OldData::ToErase ? State::Erasing : State::AwaitingRoom;
  return {state_ == State::Erasing ? Effect::EraseOldData : Effect::AwaitRoom};
}

Effects StartMachine::on_old_data_handled() {
  PARLEY_CHECK(state_ == State::Erasing || state_ == State::AwaitingRoom);
  refusal_.error = {ErrorCode::NotReady, state_ == State::Erasing
                                             ? "the data from before a purge is erased"
                                             : "the disk has room to set its old data aside"};
  return end(Effect::Restart);
}

Effects StartMachine::on_boot_saved(const NodeIdentity& identity) {
  PARLEY_CHECK(state_ == State::SavingBoot && identity.generation > 0);
  identity_ = identity;
  state_ = State::Preparing;
  return {Effect::OpenPorts};
}

void StartMachine::on_ports_open(const Facts& facts) {
  PARLEY_CHECK(state_ == State::Preparing && !(identity_.rebuilding && facts.may_run_twice));
  task_ = facts.may_run_twice ? Task::FirstComparison : Task::Checking;
  if (identity_.rebuilding) task_ = Task::Copying;
  lacks_users_ = facts.has_users;
}

// Gossip starts only now, because a member that cannot number its writes would have to refuse them.
Effects StartMachine::on_prepared(Instant now) {
  if (is_stopping()) return {};
  PARLEY_CHECK(state_ == State::Preparing && task_ != Task::None);
  state_ = State::ResolvingSeeds;
  copy_begun_ = now;
  Effects effects;
  if (may_run_twice()) effects.push_back(Effect::AbandonEpochs);
  effects.insert(effects.end(), {Effect::ResolveSeeds, Effect::StartRepair, Effect::Compare});
  return effects;
}

Effects StartMachine::on_seeds_resolved() {
  if (is_stopping()) return {};
  PARLEY_CHECK(state_ == State::ResolvingSeeds);
  state_ = State::NoView;
  return {Effect::StartGossip};
}

// Comparisons need a view, and waiting for that must not use up their time.
Effects StartMachine::on_view(bool is_shown) {
  set(has_view_, is_shown);
  const bool starts_timeout =
      may_run_twice() && has_view_ && !is_stopping() && !std::exchange(has_timeout_, true);
  return starts_timeout ? Effects{Effect::StartTimeout} : Effects{};
}

Effects StartMachine::on_compared(Instant now, const Compared& compared) {
  if (is_over()) return {};
  switch (task_) {
    case Task::Checking:
      task_ = Task::None;
      return {compared.is_complete ? Effect::ContinueEpochs : Effect::WarnOfDamage};
    case Task::Copying: return on_copied(now, compared);
    case Task::FirstComparison:
      // All co-owners accept this process now. But those that did so first may have got writes
      // since from one that still worked with the other process.
      task_ = Task::SecondComparison;
      return {Effect::CompareAgain};
    case Task::SecondComparison: return begin_serving();
    case Task::ClearingMark:
    case Task::None: return {};
  }
  PARLEY_UNREACHABLE();
}

Effects StartMachine::on_copied(Instant now, const Compared& compared) {
  Effects effects;
  if (compared.is_complete && !std::exchange(continues_epochs_, true))
    effects.push_back(Effect::ContinueEpochs);
  if (is_stopping_) return effects;
  // Requests are slower while a joiner enters the ring, which lasts until it has what was written
  // since its last copy. So it copies again first, while that takes long and gets clearly shorter.
  const Duration took = now - std::exchange(copy_begun_, now);
  const Duration took_before = std::exchange(last_copy_took_, took);
  if (compared.is_joiner && took > 1s && took + took / 3 < took_before) {
    effects.push_back(Effect::CompareAgain);
    return effects;
  }
  // Each write that this node has acknowledged is on a co-owner too, unless its level allowed the
  // loss of one disk. So the node has them all again, apart from copies that are damaged everywhere
  // else.
  task_ = Task::ClearingMark;
  // A mark that this boot has set is about writes that this rebuild did not know of, and stays.
  if (rebuild_mark_ > 0) return effects;
  if (!continues_epochs_) effects.push_back(Effect::WarnOfDamage);
  effects.push_back(Effect::SaveRebuildMark);
  return effects;
}

// A co-owner that is lost for ever must not keep this node from serving.
Effects StartMachine::on_timeout() {
  return may_run_twice() && !is_over() ? begin_serving() : Effects{};
}

Effects StartMachine::on_mark_saved() {
  if (state_ == State::Ended) return {};
  if (state_ == State::Ending)
    return refusal_.becomes.is_nil() ? end(Effect::Restart) : Effects{Effect::SaveNodeId};
  if (std::exchange(sets_disk_aside_, false)) return {Effect::SetOldDiskAside};
  if (rebuild_mark_ > 0) return {};
  PARLEY_CHECK(task_ == Task::ClearingMark);
  return begin_serving();
}

Effects StartMachine::begin_serving() {
  identity_.rebuilding = false;
  task_ = Task::None;
  update_state();
  return {Effect::BeginServing};
}

Effects StartMachine::on_old_disk_judged() {
  PARLEY_CHECK(has_old_disk_);
  if (is_over()) return {};
  sets_disk_aside_ = true;
  return raise_rebuild_mark(identity_.generation);
}

// A boot that is in doubt never serves. The mark keeps the next one from doing so after a crash.
Effects StartMachine::on_doubt(Generation later) {
  return is_over() ? Effects{} : raise_rebuild_mark(later);
}

Effects StartMachine::raise_rebuild_mark(Generation later) {
  PARLEY_CHECK(later > 0);
  rebuild_mark_ = std::max(rebuild_mark_, later);
  return {Effect::SaveRebuildMark};
}

Effects StartMachine::on_refused(const membership::Refusal& refusal) {
  if (is_over()) return {};
  refusal_ = refusal;
  if (refusal.later == 0 && refusal.becomes.is_nil())
    return end(refusal.restarts ? Effect::Restart : Effect::Exit);
  state_ = State::Ending;
  raise_rebuild_mark(refusal.later);
  return {Effect::NoteLostDisk, Effect::SaveRebuildMark};
}

Effects StartMachine::on_id_saved() {
  PARLEY_CHECK(is_over() && !refusal_.becomes.is_nil());
  return end(Effect::Restart);
}

Effects StartMachine::on_failed(const Error& error) {
  refusal_.error = error;
  return end(Effect::Exit);
}

Effects StartMachine::end(Effect last) {
  if (std::exchange(state_, State::Ended) == State::Ended) return {};
  return {last};
}

// While another process may run with this disk, the next boot has to take the same care.
Effects StartMachine::on_drained() const {
  PARLEY_CHECK(is_stopping_);
  return may_run_twice() ? Effects{} : Effects{Effect::SaveCleanStop};
}

void StartMachine::set(bool& condition, bool value) {
  condition = value;
  update_state();
}

void StartMachine::update_state() {
  if (state_ < State::NoView) return;
  const std::pair<bool, State> waits[] = {{!has_view_, State::NoView},
                                          {has_old_disk_, State::OldDisk},
                                          {identity_.rebuilding, State::Rebuilding},
                                          {may_run_twice(), State::MayRunTwice},
                                          {is_joining_, State::Joining},
                                          {lacks_users_, State::AwaitingUsers},
                                          {true, State::Serving}};
  state_ = std::ranges::find_if(waits, [](const auto& wait) { return wait.first; })->second;
}

}  // namespace parley::node
