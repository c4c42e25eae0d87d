#include "tests/sim/faults/fault_injector.h"

#include <utility>

#include "base/check.h"
#include "tests/sim/faults/address_faults.h"
#include "tests/sim/faults/client_faults.h"
#include "tests/sim/faults/clock_faults.h"
#include "tests/sim/faults/corruption_faults.h"
#include "tests/sim/faults/data_loss_faults.h"
#include "tests/sim/faults/dc_faults.h"
#include "tests/sim/faults/disaster_faults.h"
#include "tests/sim/faults/disk_faults.h"
#include "tests/sim/faults/network_faults.h"
#include "tests/sim/faults/operator_faults.h"
#include "tests/sim/faults/process_faults.h"
#include "tests/sim/faults/ring_faults.h"
#include "tests/sim/faults/upgrades.h"

namespace parley::sim {

struct FaultInjector::Families {
  FaultContext& context;
  NodeSupervisor& supervisor;
  Upgrades upgrades{context, supervisor};
  NetworkFaults network{context, supervisor};
  CorruptionFaults corruption{context, supervisor};
  RingFaults ring{context, supervisor, network};
  ClockFaults clocks{context, supervisor, network};
  DiskFaults disks{context, supervisor};
  ProcessFaults processes{context, supervisor};
  OperatorFaults operators{context, supervisor};
  ClientFaults clients{context, supervisor};
  AddressFaults addresses{context, supervisor};
  DataLossFaults data_loss{context, supervisor, addresses};
  DcFaults dcs{context, supervisor};
  DisasterFaults disasters{context, supervisor};
  // They are healed in this order, and seeds depend on it.
  const std::vector<FaultFamily*> all = {&network,   &corruption, &ring,      &clocks,
                                         &disks,     &processes,  &operators, &clients,
                                         &addresses, &data_loss,  &dcs,       &disasters};

  FaultFamily& of(Fault fault) const {
    const auto includes = [fault](const FaultFamily* one) { return one->includes(fault); };
    PARLEY_CHECK(std::ranges::count_if(all, includes) == 1);
    return **std::ranges::find_if(all, includes);
  }
};

FaultInjector::FaultInjector(fake::World& world, FaultContext::Nodes& nodes,
                             FaultContext::Clients& clients, FaultOptions options)
    : context_(world, nodes, clients, std::move(options)),
      scheduler_(context_, [this](Injection injection) { inject(std::move(injection)); }),
      families_(new Families{context_, supervisor_}) {}

FaultInjector::~FaultInjector() = default;

RingFaults& FaultInjector::ring() { return families_->ring; }
const CorruptionFaults& FaultInjector::corruption() const { return families_->corruption; }
const DataLossFaults& FaultInjector::data_loss() const { return families_->data_loss; }

void FaultInjector::start_founding() {
  for (const auto& node : context_.nodes)
    supervisor_.start_after(context_.hashed_delay("first start of " + node->address(), 2s), *node);
  scheduler_.start_founding();
}

void FaultInjector::start() {
  context_.has_started = true;
  targets_hand_overs_ = has(Fault::HandOver);
  scheduler_.start();
  families_->upgrades.schedule();
  families_->ring.schedule_joins();
}

void FaultInjector::supervise() {
  families_->disasters.recover();
  supervisor_.supervise();
}

void FaultInjector::on_hand_over() {
  if (!targets_hand_overs_) return;
  // Most hand-overs are shorter than the pause between two calls of a client.
  scheduler_.on_hand_over([this](std::uint32_t chosen) { families_->clients.rush(chosen); });
}

void FaultInjector::inject(Injection injection) {
  SimProcess& victim = context_.node_for(injection.random.next());
  if (!inject_on_machine(injection, victim)) {
    families_->of(injection.fault).inject(injection, victim);
    if (target_of(injection.fault) == FaultTarget::Links) return;
  }
  context_.events.on_node_fault();
}

// Returns false if the fault is left to a single node or link. It draws nothing for a machine that
// has only one node.
bool FaultInjector::inject_on_machine(Injection& injection, SimProcess& victim) {
  const FaultTarget target = target_of(injection.fault);
  if (!victim.machine().is_shared()) return false;
  if (target != FaultTarget::Clock && injection.random.below(2) == 0) return false;
  if (target == FaultTarget::Other) return false;
  if (target == FaultTarget::Links) {
    if (!families_->network.inject_on_machine(injection, victim)) return false;
  } else {
    // Each node gets a copy of the generator, so all fail alike and for the same time.
    for (SimProcess* node : victim.machine().nodes()) {
      Injection copy = injection;
      families_->of(injection.fault).inject(copy, *node);
    }
  }
  context_.count_machine(victim, target == FaultTarget::Clock ? "wrong clocks" : "other faults");
  return true;
}

void FaultInjector::inject_lasting(Injection& injection, SimProcess& victim,
                                   const std::vector<SimProcess*>& core) {
  PARLEY_CHECK(injection.is_lasting);
  if (target_of(injection.fault) == FaultTarget::Links) {
    families_->network.inject_towards(injection, victim, core);
  } else if (!inject_on_machine(injection, victim)) {
    families_->of(injection.fault).inject(injection, victim);
  }
}

void FaultInjector::heal_node(SimProcess& node) {
  for (FaultFamily* family : families_->all) family->heal_node(node);
  // Nobody waits for a node that is stopping.
  if ((node.failed() || node.stopping()) && node.running()) node.die(Death::Kill);
  supervisor_.start(node);
}

void FaultInjector::heal() {
  targets_hand_overs_ = false;
  context_.core.reset();
  context_.cancel_timers();
  context_.end_delays();
  context_.log("heal all");
  const bool has_empty_nodes = context_.nodes_may_leave() || context_.options.dcs != nullptr;
  std::vector<SimProcess*> members;
  for (const auto& node : context_.nodes) {
    if (supervisor_.destroyed().contains(node.get())) continue;
    if (!has_empty_nodes || !supervisor_.may_be_empty(*node)) members.push_back(node.get());
  }
  supervisor_.release_all();
  for (FaultFamily* family : families_->all) family->heal();
  for (const auto& node : context_.nodes) {
    families_->upgrades.finish(*node);
    heal_node(*node);
  }
  families_->clients.resume_all();
  families_->addresses.connect_seeds(first_nodes(members));
}

void FaultInjector::heal_only(const std::set<std::string>& core) {
  targets_hand_overs_ = false;
  context_.core = core;
  context_.cancel_timers();
  std::string names;
  for (const auto& name : core) names += " " + name;
  context_.log("freeze all but" + names);
  std::vector<SimProcess*> inside, outside;
  for (const auto& node : context_.nodes)
    (core.contains(node->name()) ? inside : outside).push_back(node.get());
  for (FaultFamily* family : families_->all) family->heal();
  families_->clients.resume_all();
  for (SimProcess* node : inside) heal_node(*node);
  families_->addresses.connect_seeds(first_nodes(inside));
  // Each of the other nodes gets two lasting faults.
  for (std::size_t i = 0; i < 2 * outside.size(); ++i) {
    if (auto injection = scheduler_.draw_lasting(i))
      inject_lasting(*injection, *outside[i / 2], inside);
  }
}

std::set<std::string> FaultInjector::damaged_machines() const {
  std::set<std::string> out;
  if (has(Fault::Damage)) out.insert(corruption().node_with_bad_disk().machine().name());
  if (has(Fault::OldCopy)) out.insert(data_loss().restored_node().machine().name());
  if (const SimProcess* wiped = supervisor_.wiped()) out.insert(wiped->machine().name());
  return out;
}

}  // namespace parley::sim
