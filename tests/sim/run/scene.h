// What one run is played with: the world, its nodes, clients and fault injector, and what was
// found. Made and torn down in an order that the real code allows.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "runtime/kj/kj_port.h"
#include "tests/sim/faults/copies.h"
#include "tests/sim/faults/fault_injector.h"
#include "tests/sim/faults/strangers.h"
#include "tests/sim/history/history.h"
#include "tests/sim/history/listings.h"
#include "tests/sim/run/door.h"
#include "tests/sim/run/fault_periods.h"
#include "tests/sim/run/layouts.h"
#include "tests/sim/run/run.h"
#include "tests/sim/run/scratch.h"
#include "tests/sim/security/security.h"
#include "tests/sim/truth/ledger.h"
#include "tests/sim/truth/standing.h"
#include "tests/sim/truth/truth.h"
#include "tests/sim/world/level_setter.h"
#include "tests/sim/world/sim_client.h"
#include "tests/sim/world/sim_process.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {

class Dcs;

class Scene {
 public:
  explicit Scene(const RunOptions& run);
  ~Scene();
  Scene(const Scene&) = delete;
  Scene& operator=(const Scene&) = delete;

  // In a run with Stranger, before make_nodes().
  bool settle_strangers();
  // None runs yet.
  void make_nodes();
  // In a run with Founding one now and one then, amid trouble, which has ended.
  void start_nodes();
  // In some runs clients begin before all nodes are there, and when so many of them are ready that
  // every key has three owners.
  bool clients_are_early() const { return early_; }
  bool enough_nodes();
  // Of a run with Join, when everything is healed: the late ones are in the cluster, too, and who
  // owns what is known. Fails as `joining`.
  void finish_joining();
  // All of them are ready, after bounded time, but for those that join later. Fails as `forming`.
  bool form();
  void make_clients();
  SimClient& add_client();

  // For one concern, so that a draw more there changes nothing elsewhere.
  Random draw(const std::string& concern) const;
  void fail(const std::string& rule, const std::string& key, const std::string& what) {
    // The history's violations are reported too, but end no run.
    if (rule != options.until_rule.value_or(rule)) return history.fail(rule, key, what);
    report.violations.push_back({rule, key, what});
  }
  // Lets time pass, starts again what ended and looks at the nodes' bounds now and then.
  void pass(Duration span);
  // The fault injector has taken something from this node's disk.
  void lose(const std::string& name);
  // With `delays`, no link between two nodes has a longer lasting delay than this.
  static constexpr Duration kMaxLinkDelay = 40ms;
  // Nodes have other addresses: clients that begin from now on know them.
  void learn_addresses();
  // Drawn or given.
  membership::ConflictRule rule() const { return rule_; }
  bool has(Fault fault) const { return std::ranges::count(faults, fault) > 0; }
  bool has(Feature feature) const { return features.contains(feature); }
  // Who owns what is not known before the end.
  bool changes_ring() const;
  membership::Features first_features() const {
    return has(Fault::Upgrade) ? membership::features_of(membership::kOldestRelease)
                               : membership::kFeatures;
  }
  // All nodes that serve get the clients' keyspaces. Fails as `layout`.
  bool provide_keyspaces();
  // With `partitions`, most keys of all clients get a separator, in every keyspace.
  std::string key_name(const std::string& name) const {
    return has(Feature::Partitions) ? with_partition(name) : name;
  }
  // Of clients and sessions.
  std::vector<std::string> all_keys() const;
  bool is_lost(const SimProcess& node) const {
    return injector && injector->supervisor().is_given_away(node);
  }
  std::size_t dc_of(const SimProcess& node) const { return history.dc_of(node.name()); }
  // A machine has the name of its first node.
  std::string machine_of(const std::string& name) const;
  std::string machines_text() const;
  // A run without centres draws nothing, and gets nullopt.
  std::optional<std::size_t> draw_dc(Random& random) const;
  // Those of one centre, or all.
  std::vector<const SimProcess*> nodes_in(std::optional<std::size_t> dc) const;
  // Whether those owners of the key whose names pass the test are enough for `quorum`.
  bool has_quorum(const std::string& key,
                  const std::function<bool(const std::string&)>& test) const;
  // The keys that are known to have all their quorums without these nodes.
  std::set<std::string> keys_spared_by(const std::vector<std::string>& lost) const;
  // Some nodes join only while clients are at work.
  bool joins() const;
  // All members serve with one view, in which no change is under way.
  bool has_one_view() const;
  // A node that has all it ever had.
  SimProcess& witness() const;
  // Into this node, over links that no fault touches.
  Door& door(const SimProcess& node);
  // Of the operator; null unless the run is secured.
  client::LoginSource login() const {
    if (!security) return {};
    return [this] { return security->operator_login(); };
  }
  LogSink* log() const { return log_.get(); }

  const RunOptions options;
  const std::set<Feature> features;
  const std::vector<Fault> faults;
  fake::World world;

 private:
  const membership::ConflictRule rule_;
  std::unique_ptr<LogSink> log_;

 public:
  runtime::KjPort kj;
  SimVfs vfs;
  WorkloadOptions workload;
  History history;
  Listings listings{history};
  Ledger ledger{history};
  Truth truth;
  std::map<std::string, std::uint64_t> disk_losses;  // how many each node has had
  std::unique_ptr<Security> security;                // in some runs
  std::unique_ptr<Layouts> layouts;                  // never null
  std::unique_ptr<Scratch> scratch;                  // in some runs
  std::unique_ptr<Dcs> dcs;                          // in some runs
  std::vector<std::unique_ptr<SimProcess>> nodes;    // further ones follow all first ones
  std::vector<std::unique_ptr<SimClient>> clients;
  std::unique_ptr<Strangers> strangers;  // in some runs
  std::unique_ptr<Copies> copies;        // in some runs
  Standing standing{*this};
  FaultPeriods periods{*this};
  std::unique_ptr<LevelSetter> level_setter;  // in some runs
  std::unique_ptr<FaultInjector> injector;
  RunReport report;
  std::vector<Told> changes;  // of the key that is watched, of users and of the layout

 private:
  std::vector<Fault> draw_faults() const;
  void configure(SimProcess& node);
  void delay_links();
  bool fill_machines();
  bool fail_to_form();
  bool is_founder(std::size_t node) const;
  void learn_owners();
  void limit_keys(std::size_t count);
  void check_bounds(SimProcess& node);
  bool clocks_were_wrong();
  void look_at_clocks();
  void listen(SimProcess& node);
  bool has_known_age(const WriteRecord& write, const std::string& minter) const;

  const bool early_;
  // Of this cluster's nodes, whoever may have an address later.
  std::vector<Endpoint> endpoints_;
  Instant look_at_bounds_{}, ask_who_stands_{};
  bool clocks_were_wrong_ = false;
  struct ClockOff {
    std::uint64_t life = 0;
    Instant since{};
  };
  std::map<std::string, ClockOff> clock_off_;  // as the node itself says

  std::map<std::string, std::unique_ptr<Door>> doors_;
};

}  // namespace parley::sim
