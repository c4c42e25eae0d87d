#include "tests/sim/faults/data_loss_faults.h"

#include <utility>

#include "base/check.h"

namespace parley::sim {
namespace {

// Returns the victim alone, or in half of the cases all nodes of its machine.
std::vector<SimProcess*> draw_victims(Injection& injection, SimProcess& victim) {
  if (victim.machine().is_shared() && injection.random.below(2) == 0)
    return victim.machine().nodes();
  return {&victim};
}

}  // namespace

void DataLossFaults::inject(Injection& injection, SimProcess& victim) {
  switch (injection.fault) {
    case Fault::Wipe: return wipe(injection, *draw_victims(injection, victim).front());
    case Fault::OldCopy: return back_up_or_restore(injection, restored_node());
    case Fault::Copies: return act_on_copies(injection, victim);
    default: PARLEY_UNREACHABLE();
  }
}

void DataLossFaults::wipe(Injection& injection, SimProcess& victim) {
  if (supervisor_.wiped() != nullptr || victim.host().paused() || supervisor_.is_held_back(victim))
    return;
  // A recovery names only the destroyed nodes, and this would be one more loss.
  if (!supervisor_.destroyed().empty()) return;
  context_.log(injection, victim.address());
  supervisor_.note_wipe(victim);
  const std::optional<NodeId> id = supervisor_.member_id(victim);
  const bool was_member =
      !(context_.nodes_may_join() || supervisor_.may_be_empty(victim)) || victim.ready();
  if (victim.running()) victim.die(Death::PowerCut);
  victim.disk().wipe();
  context_.events.on_loss(victim.name());
  // The folders of further nodes may outlast that of a first node, which then has to stay a member.
  const bool is_partial =
      victim.is_further() || (victim.machine().is_shared() && was_member &&
                              !context_.nodes_may_leave() && injection.random.below(4) == 0);
  if (!is_partial) wipe_further_nodes(victim.machine());
  const bool is_given_away =
      !is_partial && context_.has(Fault::Stranger) && injection.random.below(2) == 0;
  if (is_given_away) supervisor_.give_away(victim);
  context_.undo_later(injection, kMaxDowntime, [this, &victim] { supervisor_.start(victim); });
  if (is_given_away) return;
  if (!is_partial && was_member && injection.random.below(2) == 0)
    addresses_.replace_machine(injection, victim);
  // Where nodes move, an address does not tell which member an empty node replaces.
  const bool needs_id =
      context_.has(Fault::Move) && !victim.is_further() && victim.config().node_name.empty();
  if (needs_id && id) victim.config().replace = to_text(*id);
}

// The machine's first node has just been wiped.
void DataLossFaults::wipe_further_nodes(SimMachine& machine) {
  context_.count_machine(machine.first(), "wiped");
  machine.forget(machine.first());
  for (SimProcess* node : machine.further_nodes()) {
    if (node->running()) node->die(Death::PowerCut);
    node->forget_failure();
    node->disk().wipe();
    context_.events.on_loss(node->name());
    supervisor_.defer_start(*node);
  }
}

// The first such fault takes the backup, and the second one restores it.
void DataLossFaults::back_up_or_restore(Injection& injection, SimProcess& victim) {
  const auto is_empty = [this](const SimProcess* node) {
    return (context_.options.dcs != nullptr || node->is_further()) &&
           supervisor_.may_be_empty(*node);
  };
  std::vector<SimProcess*> nodes = victim.machine().nodes();
  if (std::ranges::any_of(nodes, is_empty)) return;
  if (backups_.empty()) {
    // In half of the runs the node restarts now, so that the backup is of an earlier boot.
    const bool restarts = context_.hash("old copy shows") % 2 == 0;
    for (SimProcess* node : draw_victims(injection, victim)) {
      context_.log("backup of " + node->address());
      backups_[node->name()] = node->snapshot();
      if (!restarts || !node->running()) continue;
      node->die(Death::Kill);
      supervisor_.start_after(injection.up_to(1500ms), *node);
    }
    return;
  }
  if (std::exchange(has_restored_, true)) return;
  std::erase_if(nodes, [this](auto* node) { return !backups_.contains(node->name()); });
  if (nodes.size() > 1) context_.count_machine(victim, "put back");
  for (SimProcess* node : nodes) {
    context_.log("old copy of " + node->address());
    node->die(Death::Kill);
    node->disk().restore(backups_.at(node->name()).disk);
    context_.events.on_loss(node->name());
    node->start();
  }
}

// Mostly something happens to the copies (copies.h), and seldom to the node itself.
void DataLossFaults::act_on_copies(Injection& injection, SimProcess& victim) {
  const auto kind = injection.random.below(32);
  const Duration downtime = injection.up_to(kMaxDowntime);
  if (kind == 0 && victim.running()) {
    // The node vanishes without notice, while a copy of it may be running.
    context_.log(injection, "kills " + victim.name());
    victim.die(Death::Kill);
    return supervisor_.start_after(downtime, victim);
  }
  if (kind == 1 && !has_restored_) {
    // The node loses all that it has stored since the copy was made.
    const auto image = context_.options.take_copy(victim);
    if (!image) return;
    has_restored_ = true;
    context_.log(injection, "puts a copy in the place of " + victim.name());
    if (victim.running()) victim.die(Death::Kill);
    victim.disk().restore(*image);
    context_.events.on_loss(victim.name());
    return supervisor_.start_after(downtime, victim);
  }
  context_.log(injection, context_.options.act_on_copies(injection.random));
}

}  // namespace parley::sim
