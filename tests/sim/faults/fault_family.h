// FaultFamily: the faults that break the same part of a cluster, with the code that heals it.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "tests/sim/faults/fault_context.h"
#include "tests/sim/faults/node_supervisor.h"

namespace parley::sim {

inline bool is_serving(SimProcess& node) {
  return node.ready() && !node.stopping() && !node.host().paused();
}

class FaultFamily {
 public:
  virtual ~FaultFamily() = default;
  FaultFamily(const FaultFamily&) = delete;
  FaultFamily& operator=(const FaultFamily&) = delete;

  bool includes(Fault fault) const { return std::ranges::count(faults_, fault) > 0; }

  // Injects one of its faults, and schedules whatever undoes it. `victim` is a node drawn at
  // random, which a fault may ignore. A fault that does not fit the cluster's state does nothing.
  virtual void inject(Injection& injection, SimProcess& victim) = 0;

  // When the cluster is healed, no timer undoes a fault any more. Then every family gets heal(),
  // and after that heal_node() for each node. In liveness mode both concern only context_.core.
  virtual void heal() {}
  virtual void heal_node(SimProcess& /*node*/) {}

 protected:
  FaultFamily(FaultContext& context, NodeSupervisor& supervisor, std::vector<Fault> faults)
      : context_(context),
        world_(context.world),
        supervisor_(supervisor),
        faults_(std::move(faults)) {}

  FaultContext& context_;
  fake::World& world_;
  NodeSupervisor& supervisor_;

 private:
  const std::vector<Fault> faults_;
};

}  // namespace parley::sim
