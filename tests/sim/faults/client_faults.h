// ClientFaults: clients die or pause, and their links to a node are cut or slow.
#pragma once

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class ClientFaults final : public FaultFamily {
 public:
  ClientFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(context, supervisor,
                    {Fault::ClientCut, Fault::ClientKill, Fault::ClientPause, Fault::ClientLink}) {}

  void inject(Injection& injection, SimProcess& victim) override;

  void resume_all();
  // Client i makes its next call at once if bit i % 32 of `chosen` is set.
  void rush(std::uint32_t chosen);

 private:
  SimClient* draw_running_client(Injection& injection) const;
  void kill(Injection& injection);
  void pause(Injection& injection);
  void cut_links(Injection& injection, SimProcess& node);
  void slow_links(Injection& injection, SimProcess& node);
};

}  // namespace parley::sim
