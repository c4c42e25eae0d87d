// Remembers every record that a purge has erased. Whatever a node stores of that key afterwards has
// to show the same values as if the record were still there.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "repair/purge/purge_state.h"
#include "replication/version/purgeable.h"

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
    if (has_kept_old_disk) return "";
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

  std::uint64_t purged = 0;
  bool has_kept_old_disk = false;  // some node has: deleted keys may return

 private:
  struct Erased {
    replication::VersionSet set;
    runtime::PurgeNumbers numbers;
  };
  std::map<std::string, std::vector<Erased>> erased_;
};

}  // namespace parley::sim
