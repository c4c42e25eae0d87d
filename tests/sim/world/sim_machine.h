// SimMachine: the nodes of one `parleyd --nodes`, and what its supervisor tells them. The fault
// injector decides when they start. Each has an address of its own, by which the checkers know it.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "node/node.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {

class SimProcess;
enum class Death : std::uint8_t;

class SimMachine {
 public:
  explicit SimMachine(SimProcess& first) : nodes_{&first} {}
  void add(SimProcess& node);

  const std::vector<SimProcess*>& nodes() const { return nodes_; }
  std::vector<SimProcess*> further_nodes() const { return {nodes_.begin() + 1, nodes_.end()}; }
  std::vector<fake::Node*> hosts() const;
  SimProcess& first() const { return *nodes_.front(); }
  const std::string& name() const;
  bool is_shared() const { return nodes_.size() > 1; }

  // `--nodes`, which by default takes in all of them.
  void set_wanted(std::size_t count) { wanted_ = static_cast<std::uint32_t>(count); }
  bool wants(const SimProcess& node) const { return number_of(node) <= wanted_; }

  // Reads the first node's report. To be called now and then, from outside a callback.
  void supervise();
  // A further node may start only then.
  bool has_seat_for(const SimProcess& node) const { return folders_.contains(number_of(node)); }
  // To be called before each life of a node.
  void configure(SimProcess& node, node::NodeEvents& events);
  // The folder of this node is gone. That of the first one holds all others.
  void forget(const SimProcess& node);
  void die(Death how) const;

 private:
  std::uint32_t number_of(const SimProcess& node) const;

  std::vector<SimProcess*> nodes_;
  std::uint32_t wanted_ = 1;
  std::uint64_t id_ = 0, joined_id_ = 0, gathered_id_ = 0;
  std::set<std::uint32_t> folders_, replaced_;  // the numbers of further nodes
};

// All nodes of the machines that these stand for.
std::vector<SimProcess*> whole_machines(const std::vector<SimProcess*>& firsts);

}  // namespace parley::sim
