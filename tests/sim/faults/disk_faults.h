// DiskFaults: calls of a disk fail, or disks are full. No data is lost.
#pragma once

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class DiskFaults final : public FaultFamily {
 public:
  DiskFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor,
                    {Fault::DiskError, Fault::ReadError, Fault::DiskFull, Fault::AllFull}) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal_node(SimProcess& node) override;

 private:
  static void fail_one_call(Injection& injection, SimDisk& disk);
  void refuse_space(Injection& injection, SimDisk& disk);
  void fill_all_disks(Injection& injection);
};

}  // namespace parley::sim
