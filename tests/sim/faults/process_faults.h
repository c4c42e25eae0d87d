// ProcessFaults: the process of a node is killed, stopped, paused or slowed down.
#pragma once

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class ProcessFaults final : public FaultFamily {
 public:
  ProcessFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor,
                    {Fault::Kill, Fault::PowerCut, Fault::Restarts, Fault::Stop, Fault::Pause,
                     Fault::SlowCpu}) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal_node(SimProcess& node) override;

 private:
  void crash(Injection& injection, SimProcess& victim, Death how);
  void crash_repeatedly(Injection& injection, SimProcess& victim);
  void cut_power_amid_io(Injection& injection, SimProcess& victim);
  void stop(Injection& injection, SimProcess& victim);
};

}  // namespace parley::sim
