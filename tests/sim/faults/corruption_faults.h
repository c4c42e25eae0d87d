// CorruptionFaults: records and pages change silently on disks.
#pragma once

#include <map>
#include <string>

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class CorruptionFaults final : public FaultFamily {
 public:
  CorruptionFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor, {Fault::Damage, Fault::BadPages}) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal() override;

  // Fault::Damage always hits this node.
  SimProcess& node_with_bad_disk() const { return context_.node_for(context_.hash("bad disk")); }
  // A fault has hit what a salvage needs to tell old records from new ones. That is a key file, or
  // perhaps the list of free pages.
  bool has_blinded_salvage() const { return has_blinded_salvage_; }

 private:
  void corrupt_record(Injection& injection);
  void corrupt_pages(Injection& injection, SimProcess& victim);
  void corrupt_files(Injection& injection, SimProcess& node, bool loses_records);
  void reveal_bad_pages();

  // These files, by name, have bad pages that their nodes have not read yet.
  std::map<SimProcess*, std::map<std::string, FilePtr>, ByNodeName> undetected_;
  const SimProcess* unrepaired_ = nullptr;  // It may still have damaged records.
  bool has_blinded_salvage_ = false;
};

}  // namespace parley::sim
