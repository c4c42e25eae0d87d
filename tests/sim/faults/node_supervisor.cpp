#include "tests/sim/faults/node_supervisor.h"

#include <utility>

#include "base/check.h"
#include "tests/sim/dcs/dcs.h"

namespace parley::sim {

NodeSupervisor::NodeSupervisor(FaultContext& context) : context_(context) {
  // A further node also leaves when its machine does.
  for (const auto& node : context_.nodes) {
    if (node->is_further()) rejoin_when_left(*node);
  }
}

bool NodeSupervisor::may_start(const SimProcess& node) const {
  if (node.is_further()) return !is_given_away(node) && node.machine().has_seat_for(node);
  const Dcs* dcs = context_.options.dcs;
  return dcs == nullptr || !may_be_empty(node) || dcs->admits(node);
}

void NodeSupervisor::start(SimProcess& node) {
  if (node.running() || awaits_release(node) || destroyed_.contains(&node)) return;
  if (!may_start(node)) return defer_start(node);
  deferred_.erase(&node);
  const bool has_moved = node.address() != node.name();
  context_.log("start " + node.name() + (has_moved ? " at " + node.address() : ""));
  node.start();
}

void NodeSupervisor::start_after(Duration delay, SimProcess& node) {
  context_.after(delay, [this, &node] { start(node); });
}

void NodeSupervisor::restart(SimProcess& node) {
  if (node.running()) node.die(Death::Kill);
  start(node);
}

void NodeSupervisor::supervise() {
  for (SimProcess* first : first_nodes(context_.nodes)) first->machine().supervise();
  start_deferred();
  const bool ring_changes = context_.nodes_may_leave() || context_.has(Fault::Shift) ||
                            context_.has(Fault::Recover) || context_.options.dcs != nullptr;
  for (const auto& node : context_.nodes) {
    if (ring_changes || node->machine().is_shared()) count_changes(*node);
    if (const auto view = node->view(); view && view->find(view->self) != nullptr)
      member_ids_[node.get()] = view->self;
    if (node->failed()) restart_failed(*node);
  }
}

void NodeSupervisor::start_deferred() {
  for (const auto& node : context_.nodes) {
    if (!deferred_.contains(node.get()) || !may_start(*node)) continue;
    if (context_.core && node->is_further()) continue;  // Liveness mode changes no machine.
    seed_with_all(*node);
    start(*node);
  }
}

void NodeSupervisor::restart_failed(SimProcess& node) {
  context_.log(node.address() + " ended: " + node.failed()->message);
  if (node.running()) node.die(Death::Kill);
  const bool has_left = context_.nodes_may_leave() && node.failed()->code == ErrorCode::Refused;
  const bool was_removed = node.failed()->message.find("was removed") != std::string::npos;
  node.forget_failure();
  if (has_left) reset_after_leaving(node, was_removed);
  if (context_.core && !context_.core->contains(node.name())) return;
  const auto concern = node.name() + " ended " + std::to_string(node.lives());
  start_after(context_.hashed_delay(concern, kMaxDowntime), node);
}

void NodeSupervisor::count_changes(SimProcess& node) {
  if (!node.ready()) return;
  changes_.joined += joining_.erase(&node);
  if (node.is_moving()) {
    changing_.insert(&node);
  } else if (changing_.erase(&node) != 0) {
    changes_.moved += told_to_shift_.erase(&node);
  }
}

void NodeSupervisor::release(SimProcess& node) {
  held_back_.erase(&node);
  joining_.insert(&node);
  start(node);
}

void NodeSupervisor::defer_start(SimProcess& node) {
  joining_.insert(&node);
  deferred_.insert(&node);
}

bool NodeSupervisor::is_late(const SimProcess& node) const {
  return awaits_release(node) || awaits_release(node.machine().first()) ||
         !node.machine().wants(node);
}

bool NodeSupervisor::may_be_empty(const SimProcess& node) const {
  return awaits_release(node) || joining_.contains(&node);
}

void NodeSupervisor::seed_with_all(SimProcess& node) {
  node.config().seeds.clear();
  for (const SimProcess* other : first_nodes(context_.nodes)) {
    if (other == &node) continue;
    node.config().seeds.push_back({other->address(), other->config().peer_port});
  }
}

void NodeSupervisor::reset_after_leaving(SimProcess& node, bool was_removed) {
  context_.log(node.name() + (was_removed ? " was removed" : " has left"));
  node.disk().wipe();
  ++(was_removed ? changes_.removed : changes_.left);
  changing_.erase(&node);
  member_ids_.erase(&node);
  joining_.insert(&node);
  unaware_until_.erase(&node);
  context_.events.on_leave(node.name());
  if (was_removed) context_.events.on_loss(node.name());
  node.config().replace.clear();
  seed_with_all(node);
  node.machine().forget(node);
  if (!node.is_further()) dissolve(node.machine(), was_removed);
}

// A machine ends with its first node, whatever its further nodes are still doing.
void NodeSupervisor::dissolve(SimMachine& machine, bool was_removed) {
  context_.count_machine(machine.first(), was_removed ? "removed" : "decommissioned");
  for (SimProcess* node : machine.further_nodes()) {
    const bool may_be_removed = !node->running() && unaware_until_.contains(node);
    if (node->running()) node->die(Death::Kill);
    node->forget_failure();
    if (!is_held_back(*node)) reset_after_leaving(*node, was_removed || may_be_removed);
    held_back_.erase(node);
    defer_start(*node);
  }
}

void NodeSupervisor::rejoin_when_left(SimProcess& node) {
  node.on_left([this, &node] {
    reset_after_leaving(node);
    defer_start(node);
  });
}

bool NodeSupervisor::may_be_unaware_of_removal(const SimProcess& node) const {
  const auto found = unaware_until_.find(&node);
  return found != unaware_until_.end() && context_.world.now() < found->second;
}

std::optional<NodeId> NodeSupervisor::member_id(const SimProcess& node) const {
  const auto found = member_ids_.find(&node);
  return found == member_ids_.end() ? std::nullopt : std::optional(found->second);
}

void NodeSupervisor::note_wipe(const SimProcess& node) {
  PARLEY_CHECK(wiped_ == nullptr);
  wiped_ = &node;
}

// It keeps its address. Its client port changes, since clients cannot tell the clusters apart.
void NodeSupervisor::give_away(SimProcess& node) {
  given_away_ = &node;
  node::NodeConfig& config = node.config();
  config.cluster = "heirs";
  config.seeds.clear();
  config.client_port = 7500;
}

void NodeSupervisor::destroy(SimProcess& node) {
  PARLEY_CHECK(!destroyed_.contains(&node));
  destroyed_.insert(&node);
  if (node.running()) node.die(Death::PowerCut);
  node.disk().wipe();
}

bool NodeSupervisor::is_dc_destroyed(std::size_t dc) const {
  return std::ranges::all_of(context_.nodes_in(dc),
                             [this](auto* node) { return destroyed_.contains(node); });
}

void NodeSupervisor::replace_destroyed() {
  for (SimProcess* node : first_nodes(std::exchange(destroyed_, {}))) {
    reset_after_leaving(*node, true);
    start(*node);
  }
}

}  // namespace parley::sim
