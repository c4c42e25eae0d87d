#include "tests/sim/faults/ring_faults.h"

#include <utility>

#include "base/check.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxJoinDelay = 45s, kMaxRejoinDelay = 2s, kMaxAbortDelay = 3s;
constexpr std::uint64_t kMaxGrowthDelayMs = 25'000;
constexpr Duration kMaxRemovalDowntime = 20s, kMaxRemovalPause = 3s;
// A removed node that comes back may be cut off at first, and so learn of its removal late.
constexpr Duration kMaxUnawareTime = 20s;

bool is_full_grown(const SimMachine& machine) { return machine.wants(*machine.nodes().back()); }

}  // namespace

void RingFaults::inject(Injection& injection, SimProcess& victim) {
  switch (injection.fault) {
    case Fault::Leave: return leave(injection, victim);
    case Fault::Shift: return shift(injection, victim);
    case Fault::HandOver: return abort_all_changes(injection);
    default: PARLEY_UNREACHABLE();
  }
}

void RingFaults::heal() {
  if (context_.core) return;
  for (SimProcess* first : first_nodes(context_.nodes)) grow(first->machine());
}

// No node leaves any more. One that does not serve gets new seeds, since its own may have left.
void RingFaults::heal_node(SimProcess& node) {
  if (context_.core || !context_.nodes_may_leave() || !context_.has_started) return;
  if (node.ready() && !node.stopping()) return node.stay();
  if (node.running()) node.die(Death::Kill);
  supervisor_.seed_with_all(node);
}

void RingFaults::schedule_joins() {
  for (const auto& node : context_.nodes) {
    if (!supervisor_.awaits_release(*node)) continue;
    context_.after(context_.hashed_delay("joins: " + node->name(), kMaxJoinDelay),
                   [this, &late = *node] { supervisor_.release(late); });
  }
  for (SimProcess* first : first_nodes(context_.nodes)) {
    SimMachine& machine = first->machine();
    if (is_full_grown(machine)) continue;
    const auto draw = context_.hash("growth of " + machine.name());
    context_.after(std::chrono::milliseconds(draw % kMaxGrowthDelayMs),
                   [this, &machine] { grow(machine); });
  }
}

// The operator raises --nodes, and restarts the nodes that run.
void RingFaults::grow(SimMachine& machine) {
  if (is_full_grown(machine)) return;
  context_.log(machine.name() + " grows");
  context_.events.on_machine_fault("grown");
  machine.set_wanted(machine.nodes().size());
  for (SimProcess* node : machine.nodes()) {
    if (node->running() && !node->failed() && !node->stopping()) supervisor_.restart(*node);
  }
}

// A third of these are aborted. A node that has left joins again with an empty disk, so in the end
// all nodes are members, and the checkers can ask the same of them as in other runs.
void RingFaults::leave(Injection& injection, SimProcess& victim) {
  const bool aborts = injection.random.below(3) == 0;
  const Duration abort_delay = injection.up_to(kMaxAbortDelay);
  const Duration downtime = injection.up_to(kMaxRejoinDelay);
  if (!is_serving(victim)) return;
  // The checkers of receipts and owners need three machines that stay.
  const auto members = std::ranges::count_if(first_nodes(context_.nodes), [this](const auto* node) {
    return node->ready() && !node->is_moving() && !supervisor_.may_be_unaware_of_removal(*node);
  });
  if (members < (victim.is_further() ? 3 : 4)) return;
  if (injection.random.below(3) == 0) return kill_and_remove(injection, victim);
  context_.log(injection, victim.name());
  victim.leave([this, &victim, downtime] {
    supervisor_.reset_after_leaving(victim);
    supervisor_.start_after(downtime, victim);
  });
  if (aborts) abort_after(abort_delay, victim);
}

// Random nodes are asked again and again to remove the victim. It comes back later, perhaps in the
// middle of its removal. If the cluster refuses it then, the supervisor empties its disk.
void RingFaults::kill_and_remove(Injection& injection, SimProcess& victim) {
  context_.log(injection, victim.name() + " is lost");
  const Death how = injection.random.below(2) == 0 ? Death::PowerCut : Death::Kill;
  victim.is_further() ? victim.die(how) : victim.machine().die(how);
  const Duration downtime = injection.up_to(kMaxRemovalDowntime);
  supervisor_.note_removal(victim, world_.now() + downtime + kMaxUnawareTime);
  for (Duration at = injection.up_to(kMaxRemovalPause); at < downtime;
       at += injection.up_to(kMaxRemovalPause)) {
    SimProcess& asked = context_.node_for(injection.random.next());
    const bool keeps = injection.random.below(16) == 0;
    context_.after(at, [&victim, &asked, boot = victim.lives(), keeps] {
      if (victim.running() || victim.lives() != boot || !is_serving(asked)) return;
      asked.remove(victim.is_further() ? to_text(victim.config().reached_at()) : victim.address(),
                   keeps);
    });
  }
  context_.after(downtime, [this, &victim] {
    for (SimProcess* node : victim.machine().nodes()) supervisor_.start(*node);
  });
}

// A quarter of these are aborted. In a cluster without racks, a change of the rack either turns
// them on or is refused.
void RingFaults::shift(Injection& injection, SimProcess& victim) {
  const bool to_rack = injection.random.below(3) == 0, aborts = injection.random.below(4) == 0;
  const std::string rack = to_rack ? "r" + std::to_string(injection.random.below(4)) : "";
  const auto vnodes = static_cast<std::uint32_t>(1 + injection.random.below(96));
  const Duration abort_delay = injection.up_to(kMaxAbortDelay);
  if (!is_serving(victim)) return;
  if (to_rack && enable_racks(injection, victim)) return;
  context_.log(injection, victim.name() + " to " + (to_rack ? rack : std::to_string(vnodes)));
  if (!victim.is_moving()) supervisor_.note_shift(victim);
  victim.shift(rack, to_rack ? 0 : vnodes);
  if (aborts) abort_after(abort_delay, victim);
}

// Returns false if the cluster has racks, or is to stay without them. This change can complete only
// once in a run, so most attempts are aborted.
bool RingFaults::enable_racks(Injection& injection, SimProcess& asked) {
  const auto layout = asked.layout();
  if (!layout || context_.hash("enables racks") % 3 == 0) return false;
  const std::uint64_t count = 2 + injection.random.below(3);
  std::vector<std::string> nodes, racks;
  for (const ring::RingRecord& member : layout->ring_records()) {
    if (member.has_left() || member.machine != 0) continue;
    if (member.binds_rack()) return false;
    nodes.push_back(to_text(member.node));
    racks.push_back("r" + std::to_string(injection.random.below(count)));
  }
  context_.log(injection, "racks are turned on at " + asked.name());
  asked.enable_racks(std::move(nodes), std::move(racks));
  if (injection.random.below(3) == 0) return true;
  context_.after(injection.up_to(injection.random.below(2) == 0 ? 100ms : 1000ms), [&asked] {
    if (asked.takes_orders()) asked.abort_racks();
  });
  return true;
}

void RingFaults::abort_after(Duration delay, SimProcess& node) {
  context_.after(delay, [this, &node, boot = node.lives()] {
    if (!node.ready() || node.stopping() || node.lives() != boot) return;
    supervisor_.note_abort(node);
    node.stay();
  });
}

void RingFaults::abort_all_changes(Injection& injection) {
  context_.log(injection, "aborts");
  for (const auto& node : context_.nodes) {
    if (!node->takes_orders()) continue;
    if (node->is_moving()) abort_after(0ms, *node);
    if (node->layout() && node->layout()->is_enabling_racks()) node->abort_racks();
  }
}

// A machine that is only cut off goes on serving clients by the layout that it has.
void RingFaults::take_away(SimProcess& node, Random& random) {
  const auto kind = random.below(4);
  context_.log(node.name() + (kind < 2 ? " is away" : " is away, and runs"));
  context_.count_machine(node, "absent");
  if (kind < 2) return node.machine().die(kind == 0 ? Death::Kill : Death::PowerCut);
  network_.isolate(node);
}

void RingFaults::bring_back(SimProcess& node, Random& random) {
  context_.after(Injection::below(random, kMaxDowntime), [this, &node] {
    context_.log(node.name() + " is back");
    network_.reconnect(node);
    for (SimProcess* one : node.machine().nodes()) supervisor_.start(*one);
  });
}

void RingFaults::leave_and_wait(SimProcess& node) {
  context_.log(node.name() + " is to leave");
  node.leave([this, &node] {
    supervisor_.reset_after_leaving(node);
    context_.has_started ? supervisor_.start(node) : supervisor_.hold_back(node);
  });
}

bool RingFaults::join_together(std::size_t count) {
  PARLEY_CHECK(count > 0);
  std::size_t released = 0;
  for (const auto& node : context_.nodes) {
    if (released == count || !supervisor_.awaits_release(*node)) continue;
    ++released;
    supervisor_.release(*node);
  }
  return released > 0;
}

}  // namespace parley::sim
