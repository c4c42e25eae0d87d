// NetworkFaults: links between nodes are cut, filtered, slow or lossy.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/faults/fault_family.h"

namespace parley::sim {

class NetworkFaults final : public FaultFamily {
 public:
  NetworkFaults(FaultContext& context, NodeSupervisor& supervisor)
      : FaultFamily(
            context, supervisor,
            {Fault::Cut, Fault::OneWay, Fault::Flap, Fault::Loss, Fault::Corrupt, Fault::Slow,
             Fault::Firewall, Fault::Swizzle, Fault::Partial, Fault::LongOneWay}) {}

  void inject(Injection& injection, SimProcess& victim) override;
  void heal() override;

  // Hits the links of all nodes of the victim's machine alike. Returns false if the fault is left
  // to a single link.
  bool inject_on_machine(Injection& injection, SimProcess& victim);
  // Hits the links between the victim and some of `others`, each in one direction or the other.
  void inject_towards(Injection& injection, SimProcess& victim,
                      const std::vector<SimProcess*>& others);

  // These cut and heal the links between the node's machine and all other machines.
  void isolate_for(const SimProcess& node, Duration span, fake::Traffic what = fake::Traffic::All);
  void isolate(const SimProcess& node);
  void reconnect(const SimProcess& node);

 private:
  // A link is given by the addresses of its ends.
  using Link = std::pair<std::string, std::string>;

  std::vector<Link> outer_links(const SimProcess& node) const;
  void inject_on_link(Injection& injection, SimProcess& from, SimProcess& to);
  void cut_off(Injection& injection, SimProcess& one, SimProcess& other);
  void filter_link(Injection& injection, const std::string& a, const std::string& b);
  void filter_node(Injection& injection, SimProcess& victim);
  void swizzle(Injection& injection, SimProcess& victim);
  void partition_partly(Injection& injection);
  void cut_one_way_for_long(Injection& injection, const SimProcess& victim);
};

}  // namespace parley::sim
