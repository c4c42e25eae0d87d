// Which keys have lost what a majority had, by the cases of "Damage" in docs/evaluate/limits.md. A
// loss takes nothing from a key that comes into use after it, nor from a later write. But a hint or
// a former owner may bring the lost state back, so a loss ends only when the key is at rest.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/run/scene.h"

namespace parley::sim {

// Whether this disk can change nothing of the record.
bool adds_nothing(const DurableCopy& copy, const replication::VersionSet& record);

class KeyLosses {
 public:
  explicit KeyLosses(Scene& scene);
  KeyLosses(const KeyLosses&) = delete;
  KeyLosses& operator=(const KeyLosses&) = delete;

  void note_use(const std::string& key) { keys_.try_emplace(key, Key{scene_.world.now()}); }
  bool has(const std::string& key, Scopes scopes = only(kQuorumScope), Instant since = {}) const;
  LostSince of(const std::string& key, Scopes scopes) const {
    return [this, key, scopes](Instant since) { return has(key, scopes, since); };
  }
  // Whether one owner has lost data.
  bool has_lost_copy(const std::string& key) const;
  // Whether a node may have kept the key on a disk from before a purge.
  bool is_on_old_disk(const std::string& key) const;
  bool has_any(const std::string& key) const { return has(key, kAllScopes) || is_on_old_disk(key); }

  // These need a healed cluster with no request under way. A key is at rest if all its owners have
  // one record, to which no other copy or hint adds anything. Otherwise there is no such record.
  std::optional<replication::VersionSet> record_at_rest(const std::string& key) const;
  // A key that is at rest comes into use anew. Returns whether it does.
  bool end(const std::string& key);
  bool has_ended(const std::string& key) const {
    return keys_.contains(key) && keys_.at(key).has_ended;
  }

 private:
  struct Key {
    Instant first_use;
    std::map<Instant, Scopes> lost = {};  // by the time of each loss
    Scopes removed = 0;
    bool has_ended = false;
  };
  void lose_at_once(const std::vector<std::string>& names);

  Scene& scene_;
  std::map<std::string, Key> keys_;
  Lifetime alive_;
};

}  // namespace parley::sim
