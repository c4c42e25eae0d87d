// FaultContext: what all parts of the fault injector share. That is the simulated cluster, the
// options of the run, the timers that undo faults, and the story of what was done.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "tests/sim/faults/fault.h"
#include "tests/sim/run/told.h"
#include "tests/sim/world/sim_client.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Dcs;

struct FaultOptions {
  std::vector<Fault> on;                      // The run has these kinds of faults.
  std::optional<std::set<std::size_t>> only;  // If set, only faults with these numbers happen.
  Duration mean_pause = 3s;                   // Common faults come so far apart on average.
  Duration change_pause = 1500ms;             // Changes of ring or keyspaces come so far apart.
  std::uint64_t seed = 0;
  bool corrupts_sort_keys = false;  // Fault::BadPages may hit the sort keys of partitions.
  Dcs* dcs = nullptr;               // It is null in a run without data centres.

  // The scene carries out the following. Those that return a string return a line for the story.
  std::function<void()> start_client = [] {};
  std::function<std::string(Random&)> act_on_strangers, act_on_copies;
  // Asks this node for a change that belongs to Fault::Factor or Fault::Keyspaces.
  std::function<std::string(Fault, SimProcess&, Random&)> change_keyspaces;
  // Returns the disk of a copy of this node, if there is one that may replace it.
  std::function<std::optional<DiskImage>(const SimProcess&)> take_copy;
};

// These tell the checkers what faults have done. Nodes are given by their names.
struct FaultEvents {
  using OfNode = std::function<void(const std::string& name)>;

  // The node's disk has lost data.
  OfNode on_loss = [](const auto&) {};
  // The node has left for good, and its disk is empty now.
  OfNode on_leave = [](const auto&) {};
  // The disks of these nodes are destroyed at one moment.
  std::function<void(const std::vector<std::string>&)> on_destroy = [](const auto&) {};
  // Some node has a new address.
  std::function<void()> on_move = [] {};
  // A fault may have changed the clock or the speed of a node.
  std::function<void()> on_node_fault = [] {};
  // Something has happened to a whole machine of several nodes. The text names a counter.
  std::function<void(const std::string&)> on_machine_fault = [](const auto&) {};
};

// One fault that is being injected. It draws from a generator of its own, so that a run stays
// nearly the same when other faults are left out.
struct Injection : NumberedFault {
  Random random;
  bool is_lasting = false;  // It is not undone before the run is healed.

  Duration up_to(Duration max) { return below(random, max + Duration(1)); }
  static Duration below(Random& source, Duration bound) {
    return Duration(
        static_cast<std::int64_t>(source.below(static_cast<std::uint64_t>(bound.count()))));
  }
};

// During this period a node was slow or cut off from clients, so it cannot know how long their
// requests have waited on the way.
struct RequestDelay {
  std::string node, address;
  Instant from, until = Instant::max();

  // A stream backs off for as long as it was cut, and what has piled up has to drain.
  bool lasts_until(Instant time) const {
    return time <= until || time - until <= std::min<Duration>(until - from, 60s) + 5s;
  }
};

class FaultContext {
 public:
  using Nodes = std::vector<std::unique_ptr<SimProcess>>;
  using Clients = std::vector<std::unique_ptr<SimClient>>;

  FaultContext(fake::World& a_world, Nodes& a_nodes, Clients& a_clients, FaultOptions a_options);

  bool has(Fault fault) const { return std::ranges::count(options.on, fault) > 0; }
  bool nodes_may_leave() const;
  // If so, not all nodes are members all the time.
  bool nodes_may_join() const { return has(Fault::Join) || nodes_may_leave(); }

  SimProcess& node_for(std::uint64_t draw) const { return *nodes[draw % nodes.size()]; }
  std::vector<SimProcess*> nodes_in(std::size_t dc) const;
  // These two follow from the seed and `concern` alone, so they shift no other draw.
  std::uint64_t hash(const std::string& concern) const;
  Duration hashed_delay(const std::string& concern, Duration bound) const;

  // These add a line to the story.
  void log(const std::string& line);
  void log(const Injection& injection, const std::string& what);
  // Reports `what` if the node shares its machine with others.
  void count_machine(const SimProcess& node, const std::string& what) const;

  void after(Duration delay, std::function<void()> task);
  // Runs `undo` within `max`, unless the fault is lasting.
  void undo_later(Injection& injection, Duration max, std::function<void()> undo);
  // Does that in half of the cases. In the others the fault stays until the run is healed.
  void undo_perhaps(Injection& injection, std::function<void()> undo);
  // The result does nothing after cancel_timers().
  std::function<void()> guard(std::function<void()> task) const;
  void cancel_timers() { alive_.reset(); }

  // Records that a RequestDelay begins at this node. The result calls `undo` and ends the delay.
  std::function<void()> begin_delay(const SimProcess& node, std::function<void()> undo);
  void end_delays();

  const std::vector<RequestDelay>& delays() const { return delays_; }
  const std::vector<Told>& story() const { return story_; }

  fake::World& world;
  Nodes& nodes;
  Clients& clients;
  const FaultOptions options;
  FaultEvents events;
  bool has_started = false;  // The cluster has formed, and the schedules run.
  // In liveness mode these are the names of the nodes that are healed while the others stay broken.
  std::optional<std::set<std::string>> core;

 private:
  fake::Node& host_;
  std::vector<RequestDelay> delays_;
  std::vector<Told> story_;
  Lifetime alive_;
};

}  // namespace parley::sim
