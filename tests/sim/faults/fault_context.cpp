#include "tests/sim/faults/fault_context.h"

#include <utility>

#include "base/hash.h"

namespace parley::sim {

// The name of a host orders its events among those of the same instant, so seeds depend on it.
FaultContext::FaultContext(fake::World& a_world, Nodes& a_nodes, Clients& a_clients,
                           FaultOptions a_options)
    : world(a_world),
      nodes(a_nodes),
      clients(a_clients),
      options(std::move(a_options)),
      host_(world.node("nemesis")) {}

bool FaultContext::nodes_may_leave() const {
  return has(Fault::Leave) || has(Fault::Absent) || has(Fault::DcChanges) || has(Fault::DcLoss);
}

std::vector<SimProcess*> FaultContext::nodes_in(std::size_t dc) const {
  std::vector<SimProcess*> out;
  for (const auto& node : nodes) {
    if (world.sites().of(node->name()) == dc) out.push_back(node.get());
  }
  return out;
}

std::uint64_t FaultContext::hash(const std::string& concern) const {
  return hash64(concern, options.seed);
}

Duration FaultContext::hashed_delay(const std::string& concern, Duration bound) const {
  return Duration(
      static_cast<std::int64_t>(hash(concern) % static_cast<std::uint64_t>(bound.count())));
}

void FaultContext::log(const std::string& line) { story_.push_back({world.now(), line}); }

void FaultContext::log(const Injection& injection, const std::string& what) {
  log("#" + std::to_string(injection.number) + " " + to_text(injection.fault) + " " + what);
}

void FaultContext::count_machine(const SimProcess& node, const std::string& what) const {
  if (node.machine().is_shared()) events.on_machine_fault(what);
}

void FaultContext::after(Duration delay, std::function<void()> task) {
  host_.loop().start_timer(world.now() + delay, alive_.guard(std::move(task)));
}

void FaultContext::undo_later(Injection& injection, Duration max, std::function<void()> undo) {
  const Duration delay = injection.up_to(max);
  if (!injection.is_lasting) after(delay, std::move(undo));
}

void FaultContext::undo_perhaps(Injection& injection, std::function<void()> undo) {
  if (injection.random.below(2) == 0) undo_later(injection, 15s, std::move(undo));
}

std::function<void()> FaultContext::guard(std::function<void()> task) const {
  return alive_.guard(std::move(task));
}

std::function<void()> FaultContext::begin_delay(const SimProcess& node,
                                                std::function<void()> undo) {
  Instant from = world.now();
  for (const RequestDelay& earlier : delays_) {
    if (earlier.address == node.address() && earlier.lasts_until(world.now()))
      from = std::min(from, earlier.from);
  }
  delays_.push_back({node.name(), node.address(), from});
  return [this, index = delays_.size() - 1, undo = std::move(undo)] {
    undo();
    delays_[index].until = world.now();
  };
}

void FaultContext::end_delays() {
  for (RequestDelay& delay : delays_) delay.until = std::min(delay.until, world.now());
}

}  // namespace parley::sim
