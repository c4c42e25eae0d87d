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
#include "replication/version/retry_log.h"
#include "tests/sim/history/excuses.h"
#include "tests/sim/history/key_names.h"

namespace parley::sim {

class PurgeLedger {
 public:
  explicit PurgeLedger(const Excuses& excuses) : excuses_(excuses) {}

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
    for (const Erased& erased : erased_[key]) {
      replication::VersionSet merged = erased.set;
      merged.merge(set);
      for (const auto& one : set.siblings()) {
        const bool stays =
            std::ranges::count(merged.siblings(), one.dot, &replication::Sibling::dot) > 0;
        if (stays || !is_live(one, erased.numbers.horizon)) continue;
        if (excuses_.use_if("forgotten_op_id", is_repeated(key, one, erased.set))) continue;
        // A value that no node was seen to store comes from a hint or a copy, and may be old.
        const std::size_t stored = first_stored_[{key, one.dot}];
        if (!excuses_.use_if("fenced_disk", state.numbers.stage < erased.numbers.fence) &&
            !excuses_.use_if("old_disk_value", stored < last_kept(key)))
          return to_text(one.dot);
      }
    }
    for (const auto& one : set.siblings())
      first_stored_.try_emplace({key, one.dot}, verdicts_.size());
    return "";
  }

  // A node saves or finds this state. Only the first one after a verdict names the keyspaces.
  void on_state(const std::string& node, const repair::PurgeState& state) {
    const std::int64_t time = state.kept_old_disk.millis;
    if (time == 0 || !verdicts_.emplace(node, time).second) return;
    has_kept_old_disk = true;
    if (!may_have_old_disk()) return;
    if (state.kept.empty()) kept_all_ = verdicts_.size();
    for (const auto keyspace : state.kept) kept_[keyspace] = verdicts_.size();
  }
  // Some node has kept the key's keyspace from before a purge, so deleted values may return.
  bool is_kept(const std::string& key) const { return last_kept(key) > 0; }

  // A salvage counts its disk as old to be safe. That alone excuses nothing.
  std::function<bool()> may_have_old_disk = [] { return true; };
  std::uint64_t purged = 0;
  bool has_kept_old_disk = false;  // some node has, or a part of one

 private:
  // Whether a put that the erased serial record had logged has got this version only afterwards.
  bool is_repeated(const std::string& key, const replication::Sibling& one,
                   const replication::VersionSet& erased) {
    const replication::RetryLog* log = erased.context().retries();
    if (erased.serial() == nullptr || erased.context().covers(one.dot) || log == nullptr ||
        log->of(one).empty())
      return false;
    if (!first_stored_.contains({key, one.dot})) repeated_.insert(one.dot);
    return repeated_.contains(one.dot);
  }

  struct Erased {
    replication::VersionSet set;
    runtime::PurgeNumbers numbers;
  };
  std::size_t last_kept(const std::string& key) const {
    const auto found = kept_.empty() ? kept_.end() : kept_.find(keyspace_of(key));
    return found == kept_.end() ? kept_all_ : std::max(kept_all_, found->second);
  }

  const Excuses& excuses_;
  std::set<replication::Dot> repeated_;
  std::map<std::string, std::vector<Erased>> erased_;
  std::set<std::pair<std::string, std::int64_t>> verdicts_;
  // These tell the time by the number of verdicts until then.
  std::map<std::pair<std::string, replication::Dot>, std::size_t> first_stored_;
  std::map<storage::KeyspaceNumber, std::size_t> kept_;
  std::size_t kept_all_ = 0;
};

}  // namespace parley::sim
