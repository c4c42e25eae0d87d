// DataLossFaults: a node's disk is replaced by an empty one, by a backup, or by a copy that has run
// elsewhere. Each happens at most once in a run, and the cluster itself has to repair the loss.
#pragma once

#include <map>
#include <string>

#include "tests/sim/faults/address_faults.h"
#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class DataLossFaults final : public FaultFamily {
 public:
  DataLossFaults(FaultContext& context, NodeSupervisor& supervisor, AddressFaults& addresses)
      : FaultFamily(context, supervisor, {Fault::Wipe, Fault::OldCopy, Fault::Copies}),
        addresses_(addresses) {}

  void inject(Injection& injection, SimProcess& victim) override;

  // Fault::OldCopy always hits the machine of this node.
  SimProcess& restored_node() const { return context_.node_for(context_.hash("old copy")); }
  // It restores these backups, which are listed by the names of their nodes.
  const std::map<std::string, Snapshot>& backups() const { return backups_; }

 private:
  void wipe(Injection& injection, SimProcess& victim);
  void wipe_further_nodes(SimMachine& machine);
  void back_up_or_restore(Injection& injection, SimProcess& victim);
  void act_on_copies(Injection& injection, SimProcess& victim);

  AddressFaults& addresses_;
  std::map<std::string, Snapshot> backups_;
  bool has_restored_ = false;
};

}  // namespace parley::sim
