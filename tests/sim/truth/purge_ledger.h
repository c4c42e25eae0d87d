// Remembers every record that a purge has erased. Whatever a node stores of that key afterwards has
// to show the same values as if the record were still there.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "repair/purge/purge_state.h"
#include "replication/version/purgeable.h"
#include "tests/sim/history/key_names.h"

namespace parley::sim {

class PurgeLedger {
 public:
  // `state`: of the node. An erasure that its horizon does not cover is a cleanup.
  void erased(const std::string& key, const replication::VersionSet& set,
              const repair::PurgeState& state) {
    if (purge_time(set) > state.numbers.horizon) return;
    ++purged;
    auto& all = erased_[key];
    if (all.empty() || all.back().set != set) all.push_back({set, state.numbers});
  }

  // The version of a value in `set` that an erased record replaces; empty: there is none.
  std::string resurrected(const std::string& key, const replication::VersionSet& set,
                          const repair::PurgeState& state) {
    if (is_kept(key)) return "";
    for (const Erased& erased : erased_[key]) {
      if (state.numbers.stage < erased.numbers.fence) continue;  // an old disk, which is fenced off
      replication::VersionSet merged = erased.set;
      merged.merge(set);
      for (const auto& one : set.siblings()) {
        const bool stays =
            std::ranges::count(merged.siblings(), one.dot, &replication::Sibling::dot) > 0;
        if (!stays && is_live(one, erased.numbers.horizon)) return to_text(one.dot);
      }
    }
    return "";
  }

  // A node saves or finds this state. Only the first one after a verdict names the keyspaces.
  void on_state(const std::string& node, const repair::PurgeState& state) {
    const std::int64_t time = state.kept_old_disk.millis;
    if (time == 0 || !verdicts_.emplace(node, time).second) return;
    has_kept_old_disk = true;
    if (!may_have_old_disk()) return;
    has_kept_all_ = has_kept_all_ || state.kept.empty();
    kept_.insert(state.kept.begin(), state.kept.end());
  }
  // Some node has kept the key's keyspace from before a purge, so deleted values may return.
  bool is_kept(const std::string& key) const {
    return has_kept_all_ || (!kept_.empty() && kept_.contains(keyspace_of(key)));
  }

  // A salvage counts its disk as old to be safe. That alone excuses nothing.
  std::function<bool()> may_have_old_disk = [] { return true; };
  std::uint64_t purged = 0;
  bool has_kept_old_disk = false;  // some node has, or a part of one

 private:
  struct Erased {
    replication::VersionSet set;
    runtime::PurgeNumbers numbers;
  };
  std::map<std::string, std::vector<Erased>> erased_;
  std::set<std::pair<std::string, std::int64_t>> verdicts_;
  std::set<storage::KeyspaceNumber> kept_;
  bool has_kept_all_ = false;
};

}  // namespace parley::sim
