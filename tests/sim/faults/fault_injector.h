// FaultInjector: breaks a simulated cluster, and heals it again. Its FaultScheduler draws which
// fault comes when, a FaultFamily injects it, and the NodeSupervisor starts the nodes again.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/faults/fault_context.h"
#include "tests/sim/faults/fault_scheduler.h"
#include "tests/sim/faults/node_supervisor.h"

namespace parley::sim {

class CorruptionFaults;
class DataLossFaults;
class RingFaults;

class FaultInjector {
 public:
  FaultInjector(fake::World& world, FaultContext::Nodes& nodes, FaultContext::Clients& clients,
                FaultOptions options);
  ~FaultInjector();

  // Starts the nodes at different times, amid faults. heal() ends this phase.
  void start_founding();
  // Starts the faults of the run.
  void start();
  // Call it now and then, outside the nodes' callbacks, so that nodes that have ended start again.
  void supervise();
  // A hand-over has just begun or ended.
  void on_hand_over();
  // Ends all faults. Afterwards all links, clocks, disks and processes work.
  void heal();
  // Begins liveness mode: no fault comes or ends by itself any more. The nodes of `core` are
  // healed, as are their links to each other and to the clients. The others get lasting faults.
  void heal_only(const std::set<std::string>& core);

  bool has(Fault fault) const { return context_.has(fault); }
  bool nodes_may_join() const { return context_.nodes_may_join(); }
  // These machines cannot be asked to serve while others are away, since they need all other
  // replicas to repair a record or to finish a rebuild.
  std::set<std::string> damaged_machines() const;

  FaultEvents& events() { return context_.events; }
  NodeSupervisor& supervisor() { return supervisor_; }
  RingFaults& ring();
  const CorruptionFaults& corruption() const;
  const DataLossFaults& data_loss() const;

  const std::vector<NumberedFault>& injected() const { return scheduler_.drawn(); }
  const std::vector<RequestDelay>& delays() const { return context_.delays(); }
  const std::vector<Told>& story() const { return context_.story(); }

 private:
  struct Families;

  void inject(Injection injection);
  bool inject_on_machine(Injection& injection, SimProcess& victim);
  void inject_lasting(Injection& injection, SimProcess& victim,
                      const std::vector<SimProcess*>& core);
  void heal_node(SimProcess& node);

  FaultContext context_;
  NodeSupervisor supervisor_{context_};
  FaultScheduler scheduler_;
  const std::unique_ptr<Families> families_;
  bool targets_hand_overs_ = false;
};

}  // namespace parley::sim
