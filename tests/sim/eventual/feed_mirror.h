// The copy of a keyspace that a follower builds from its events, and whether these can be true. No
// state is older than one that came before it. A purge makes contexts shrink, but then a value is
// of a write that none of them had. Pure.
#pragma once

#include <map>

#include "replication/version/serial_record.h"
#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

// What all stores were given of one key.
class StoredVersions {
 public:
  void add(const replication::VersionSet& set);
  const replication::VersionVector& context() const { return context_; }

  // Whether the value may have been only hidden by its expiry, for a read that had seen so much.
  bool may_have_expired(const client::Value& value, const replication::VersionVector& seen,
                        WallTime time) const;
  // Whether `seen` has a leader's version that `context` lacks, and that a later proposal lacks
  // too.
  bool has_unchosen(const replication::VersionVector& seen,
                    const replication::VersionVector& context) const;

 private:
  struct Expiring {
    std::optional<Bytes> value;  // A CRDT has none, since readers get the join of its versions.
    WallTime earliest;
    std::optional<replication::VersionVector> replaced_in = {};
  };
  replication::VersionVector context_;
  std::map<replication::Dot, Expiring> expiring_;
  std::map<replication::Proposal::Id, replication::VersionSet> proposals_;
};

class FeedMirror {
 public:
  struct Event {
    std::string key;
    std::vector<client::Value> values;
    std::optional<replication::VersionVector> context;
    Period read = {};       // The key was read at some time in this period.
    bool is_local = false;  // It may have been read at `local_quorum`.
  };

  explicit FeedMirror(std::string prefix = {}) : prefix_(std::move(prefix)) {}

  // The violation is `phantom` or `older`.
  std::optional<Violation> change(const Event& event, const StoredVersions& stored,
                                  const ClockDoubt& clocks, const Excuses& excuses);
  void reset();
  void forget_order();
  // A loss of the key has ended. It counts as absent, and its next event may have any state.
  void forget(const std::string& key) { states_[key] = {}; }
  void synced(Instant now);

  // Otherwise it need only learn of the key if that changes.
  bool tracks(const std::string& key) const { return has_all_ || states_.contains(key); }
  // The violation is `unheard`.
  std::optional<Violation> judge_final(const std::string& key,
                                       const std::vector<client::Value>& values) const;

 private:
  struct State {
    std::vector<client::Value> values;
    replication::VersionVector context, seen;  // of the last event, and of all
    Period read = {};
    bool is_stale = false;
  };
  std::string prefix_;
  std::map<std::string, State> states_;
  bool has_all_ = false;
};

}  // namespace parley::sim
