// Faults and changes of machines that have several nodes. Nothing here draws for any other machine.
#include "base/hash.h"
#include "tests/sim/faults/nemesis.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxMachineCut = 15s;
constexpr std::uint64_t kMaxGrowthMs = 25'000;

}  // namespace

std::vector<SimProcess*> Nemesis::draw_victims(Stroke& stroke, SimProcess& victim) {
  if (victim.machine().is_shared() && stroke.random.below(2) == 0) return victim.machine().nodes();
  return {&victim};
}

// Each node or link gets a copy of the stroke, so all fail alike and for the same time.
bool Nemesis::strike_machine(Stroke& stroke, SimProcess& victim) {
  using enum Fault;
  const Fault fault = stroke.strike.fault;
  const auto is_among = [fault](std::initializer_list<Fault> faults) {
    return std::ranges::count(faults, fault) > 0;
  };
  const bool is_of_clock = is_among({Skew, Drift});
  if (!victim.machine().is_shared() || (!is_of_clock && stroke.random.below(2) == 0)) return false;
  if (is_of_clock || is_among({Kill, PowerCut, Restarts, Stop, Pause, SlowCpu, DiskError, DiskFull,
                               ReadError, ClientCut, ClientLink})) {
    for (SimProcess* node : victim.machine().nodes()) {
      Stroke same = stroke;
      strike_at(same, *node);
    }
  } else if (is_among({OneWay, Flap, Loss, Corrupt, Slow})) {
    const SimProcess& other = node_for(stroke.random.next());
    if (other.is_beside(victim)) return false;
    const bool is_outwards = stroke.random.below(2) == 0;
    for (SimProcess* inside : victim.machine().nodes()) {
      for (SimProcess* outside : other.machine().nodes()) {
        Stroke same = stroke;
        is_outwards ? strike_link(same, *inside, *outside) : strike_link(same, *outside, *inside);
      }
    }
  } else if (fault == Cut) {
    const Duration span = stroke.up_to(kMaxMachineCut);
    tell(stroke, "the machine " + victim.machine().name() + " for " +
                     std::to_string(to_millis(span)) + " ms");
    cut_off_for(victim, span);
  } else {
    return false;
  }
  count_machine(victim, is_of_clock ? "wrong clocks" : "other strikes");
  return true;
}

std::vector<std::pair<std::string, std::string>> Nemesis::outer_links(
    const SimProcess& node) const {
  std::vector<std::pair<std::string, std::string>> links;
  for (const SimProcess* inside : node.machine().nodes()) {
    for (const auto& outside : nodes_) {
      if (!outside->is_beside(node)) links.emplace_back(inside->address(), outside->address());
    }
  }
  return links;
}

void Nemesis::count_machine(const SimProcess& node, const std::string& what) const {
  if (node.machine().is_shared()) options_.count(what);
}

void Nemesis::let_grow(SimMachine& machine) {
  if (machine.wants(*machine.nodes().back())) return;
  const auto word = hash64("growth of " + machine.name(), options_.seed);
  after(std::chrono::milliseconds(word % kMaxGrowthMs), [this, &machine] { grow(machine); });
}

// The operator raises --nodes, and restarts what runs.
void Nemesis::grow(SimMachine& machine) {
  if (machine.wants(*machine.nodes().back())) return;
  tell(machine.name() + " grows");
  options_.count("grown");
  machine.set_wanted(machine.nodes().size());
  for (SimProcess* node : machine.nodes()) {
    if (!node->running() || node->failed() || node->stopping()) continue;
    node->die(Death::Kill);
    start_again(*node);
  }
}

// The first node has just lost its data.
void Nemesis::wipe_further_nodes(SimMachine& machine) {
  count_machine(machine.first(), "wiped");
  machine.forget(machine.first());
  for (SimProcess* node : machine.further_nodes()) {
    if (node->running()) node->die(Death::PowerCut);
    node->forget_failure();
    node->disk().wipe();
    on_loss(node->name());
    defer_start(*node);
  }
}

// A machine ends with its first node, whatever the others still do.
void Nemesis::dissolve(SimMachine& machine, bool was_lost) {
  count_machine(machine.first(), was_lost ? "removed" : "decommissioned");
  for (SimProcess* node : machine.further_nodes()) {
    const bool may_be_removed = !node->running() && lost_until_.contains(node);
    if (node->running()) node->die(Death::Kill);
    node->forget_failure();
    if (!is_held_back(*node)) begin_anew(*node, was_lost || may_be_removed);
    held_back_.erase(node);
    defer_start(*node);
  }
}

}  // namespace parley::sim
