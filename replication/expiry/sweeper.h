// Sweeper: gives back the room of what is gone. Readers do not depend on it.
//
// It turns expired values into tombstones. Every replica does that by itself and gets the same
// record, so it works while others are down. That needs most members' clocks to have agreed with
// the own one after the value came. It also erases the records that a purge has released, in one
// round for each horizon. The change log shows no erasures, so in a keyspace with a feed an expired
// value becomes a tombstone first, however long the grace is.
//
// After a start, all slots are due once. A store that has had neither an expiring value nor a purge
// is not swept. It goes by the keyspaces on the disk, whether the view has them yet or not. A
// driver around DueKeyspaces.
#pragma once

#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "replication/expiry/due_keyspaces.h"
#include "replication/version/purgeable.h"
#include "replication/version/retry_log.h"
#include "replication/world.h"

namespace parley::replication {

// When a record needs the sweeper.
struct SweepTimes {
  WallTime expires = kNoExpiry, purge = kNeverPurged;
  WallTime retried = {};  // as oldest_attempt()
  bool operator==(const SweepTimes&) const = default;
};
inline SweepTimes sweep_times(const VersionSet& set) {
  return {first_expiry(set), purge_time(set), oldest_attempt(set)};
}

class Sweeper {
 public:
  explicit Sweeper(const ReplicationWorld& world);
  // After a record has changed.
  void stored(storage::KeyspaceNumber keyspace, Token token, const SweepTimes& times);

  const runtime::PurgeNumbers& purge_numbers() const { return world_.rpc.fence().numbers(); }
  void horizon_changed();
  // Has the values dropped that a purge with this mark will erase, if any keyspace has a feed.
  // False: that is still under way.
  bool drop_for_feeds(WallTime mark);
  // The horizon up to which all records are erased.
  WallTime erased_to() const { return erased_to_; }
  // About when the oldest record here became a tombstone. Records that were not looked at since the
  // start count as tombstones of that time, and so does a retry log, which waits for a purge too.
  WallTime oldest_tombstone() const;
  // Counts what shows that old tombstones, or what they replaced, may still be travelling.
  void note_unsettled() { ++unsettled_; }
  std::uint64_t unsettled() const { return unsettled_; }

 private:
  void start();
  void mark_store();
  void schedule(storage::KeyspaceNumber keyspace, Token token, const SweepTimes& times);
  bool has_feed(std::optional<storage::KeyspaceNumber> keyspace) const;
  void begin_expiring();
  void lower(DueKeyspaces& due, const DueKeyspaces::Range& range, WallTime time);
  void lower_all(DueKeyspaces& due);
  void forget_erased();
  std::optional<WallTime> cutoff() const;
  void step();
  void step_of_expiry();
  void step_of_purge(WallTime horizon);
  void begin_range(const DueKeyspaces::Range& range);
  void list();
  void on_listed(const Result<std::vector<storage::ListedRecord>>& records, Instant overdue_at);
  bool visit(const storage::ListedRecord& record, WallTime time);
  void drop_values(const storage::ListedRecord& record, WallTime time, std::size_t weight);
  void erase(const storage::ListedRecord& record, WallTime purge, std::size_t weight);
  void step_after(Duration pause);

  const ReplicationWorld& world_;
  DueKeyspaces expiring_, tombstones_;
  bool has_expiry_ = false;
  bool has_unseen_expiry_ = false;  // `expiring_` has yet to get the keyspaces on the disk
  WallTime unseen_since_;           // kNeverPurged: all records were looked at
  std::optional<WallTime> round_;   // the horizon of the round of erasing
  bool is_round_listed_ = false;    // it waits only for the disk
  WallTime erased_to_{};
  Instant overdue_at_{};  // when a value last came that was due already
  // The marks for which drop_for_feeds() was called, has listed all records, and is done.
  WallTime drop_to_{}, listed_to_{}, dropped_to_{};
  std::optional<WallTime> pass_;   // `drop_to_` when this pass through `expiring_` began
  WallTime retried_{};             // of a logged attempt; it counts until the horizon has passed it
  bool has_missed_ = false;        // a record up to the horizon needs another round
  std::optional<Slot> last_slot_;  // of the range that is being listed
  storage::RecordKey after_;       // where that listing goes on
  std::size_t page_records_ = 0;
  std::size_t updates_in_flight_ = 0;  // a large record counts as several
  bool is_marked_ = false, is_started_ = false;
  std::uint64_t unsettled_ = 0;
  Instant next_listing_{};
  Counter expired_, purged_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
