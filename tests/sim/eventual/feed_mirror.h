// The copy of a keyspace that a follower builds from its events. Pure.
#pragma once

#include <algorithm>
#include <map>

#include "tests/sim/history/records.h"

namespace parley::sim {

class FeedMirror {
 public:
  // False: the state is older than one that came before. A purge makes contexts shrink, but then a
  // value is of a write that none of them had.
  bool change(const std::string& key, const std::vector<client::Value>& values,
              const replication::VersionVector& context, bool has_had_expiry = false) {
    State& state = states_[key];
    // A value that has expired returns by a touch that was under way, or at a slower clock.
    const bool is_gone = state.values.empty() && state.seen.covers(context) && !has_had_expiry;
    const bool has_shrunk = !context.covers(state.context);
    const bool is_older =
        may_be_purged(key)
            ? !values.empty() && (is_gone || (has_shrunk && state.seen.covers(context)))
            : has_shrunk;
    state.seen.merge(context);
    state = {values, context, state.seen};
    return !is_older;
  }
  void reset() {
    for (auto& [key, state] : states_) state.is_stale = true;
    has_all_ = true;
  }
  void forget_order() {
    for (auto& [key, state] : states_) state.context = state.seen = {};
  }
  void synced() {
    for (auto& [key, state] : states_) {
      if (state.is_stale) state.values.clear();
    }
  }

  // Otherwise it need only learn of the key if that changes.
  bool tracks(const std::string& key) const { return has_all_ || states_.contains(key); }
  bool has(const std::string& key, const std::vector<client::Value>& values) const {
    const auto found = states_.find(key);
    if (found == states_.end()) return values.empty();
    return std::ranges::equal(found->second.values, values, [](const auto& a, const auto& b) {
      return a.value == b.value && a.expires == b.expires && a.type == b.type;
    });
  }

 private:
  struct State {
    std::vector<client::Value> values;
    replication::VersionVector context, seen;  // of the last event, and of all
    bool is_stale = false;
  };
  std::map<std::string, State> states_;
  bool has_all_ = false;
};

}  // namespace parley::sim
