// The data centres of a run, and their operator. A seed draws where nodes are, the delays, and two
// spreads for each keyspace. Faults change what the operator wants, and the operator repeats orders
// until the layout agrees.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "tests/sim/history/spread.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class Dcs {
 public:
  // Each way; docs/concepts/datacentres.md supports no more.
  static constexpr Duration kMaxDelay = 100ms;

  static std::size_t draw_nodes(const Scene& scene);
  explicit Dcs(Scene& scene);

  std::size_t count() const { return count_; }
  Duration max_delay() const { return max_delay_; }
  std::string text() const;
  // Clients begin before the first centre is added, or a removal has reached its hand-over.
  bool changes_amid_calls() const { return changes_amid_calls_; }
  // Its centre can begin without this node.
  bool is_spare(std::size_t node) const { return node >= first_spare_; }
  // To be called for each node in turn.
  void enrol(SimProcess& node);
  // Whether this owner counts for a level of a majority that is asked for in `at`.
  bool counts(const SimProcess& owner, const std::string& key, const std::string& level,
              std::size_t at) const;

  // When the first centre has formed. Most runs get all their centres now. Fails as `centres`.
  bool set_up();
  void start() { is_operating_ = true; }
  // To be called as time passes.
  void operate();
  // After healing: all centres are there again, and filled. Then orders end. Fails as `centres`.
  bool must_complete();

  // Orders of the fault injector; each returns a line for the story.
  std::string change_spread(std::uint32_t keyspace, SimProcess& at);
  std::string add_or_remove(std::size_t dc);
  // The cluster has this node's centre, and is not removing it.
  bool admits(const SimProcess& node) const;
  // The centre has members, and so has another one that is going to stay.
  bool can_spare(std::size_t dc) const;
  // These nodes, which are a whole centre, have lost their disks.
  void on_loss(const std::vector<std::string>& names);
  // Tells the history how a new layout spreads the keyspaces.
  void note(const membership::Layout& layout);

 private:
  bool is_wanted(std::size_t dc) const;
  void add_spread(std::uint32_t keyspace, const Spread& spread);
  membership::LayoutEdit addition(std::size_t dc) const;
  membership::LayoutEdit removal(std::size_t dc, const membership::View& view) const;
  membership::LayoutEdit alteration(std::uint32_t keyspace) const;
  // Null: nothing can be done now.
  membership::LayoutEdit next_order(const membership::View& view);
  bool is_complete();
  bool await_completion();

  Scene& scene_;
  Random random_;
  std::vector<std::size_t> places_;  // the centre of each node
  std::size_t first_spare_ = 0, count_ = 0;
  Duration max_delay_{};
  std::map<std::uint32_t, std::array<Spread, 2>> targets_;  // by keyspace; the first is wanted
  std::map<std::uint32_t, Spreads> spreads_;                // since clients began
  std::optional<std::size_t> unwanted_;
  std::string refusal_;  // the last one
  Instant next_order_at_{}, last_removal_at_{};
  bool is_operating_ = false, has_clients_ = false, changes_amid_calls_ = false;
};

}  // namespace parley::sim
