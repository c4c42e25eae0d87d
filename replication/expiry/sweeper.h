// Sweeper: gives back the room of what is gone. Readers do not depend on it.
//
// It turns expired values into tombstones. Every replica does that by itself and gets the same
// record, so it works while others are down. That needs most members' clocks to have agreed with
// the own one after the value came. It also erases the records that a purge has released, in one
// round for each horizon. The change log shows no erasures, so in a keyspace with a feed an expired
// value becomes a tombstone first, however long the grace is.
//
// Each pass of expiry and each round is a search of the store's DueIndex, so it covers the
// keyspaces on the disk, whether the view has them yet or not. A store that has neither an expiring
// value nor a purge is not swept.
#pragma once

#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "replication/expiry/due_times.h"
#include "replication/version/purgeable.h"
#include "replication/version/retry_log.h"
#include "replication/world.h"
#include "storage/due/due_index.h"

namespace parley::replication {

class Sweeper {
 public:
  explicit Sweeper(const ReplicationWorld& world);
  // After a record has changed.
  void stored(const storage::DueTimes& times);

  const runtime::PurgeNumbers& purge_numbers() const { return world_.rpc.fence().numbers(); }
  void horizon_changed();
  // Has the values dropped that a purge with this mark will erase, if any keyspace has a feed.
  // False: that is still under way.
  bool drop_for_feeds(WallTime mark);
  // The horizon up to which all records are erased.
  WallTime erased_to() const { return erased_to_; }
  // About when the oldest record here became a tombstone. A retry log counts as one, since it waits
  // for a purge too. Records whose times are not known yet count as tombstones of the start.
  WallTime oldest_tombstone() const;
  // Counts what shows that old tombstones, or what they replaced, may still be travelling.
  void note_unsettled() { ++unsettled_; }
  std::uint64_t unsettled() const { return unsettled_; }

 private:
  struct Search {
    storage::DueKind kind = nullptr;
    WallTime goal;  // the horizon of a round, or `drop_to_` when a pass of expiry began
    storage::DuePage page = {};
    std::size_t visited = 0;  // of the page
    Instant overdue_at = {};  // as it was when the page came
    std::int64_t left = storage::DueTimes::kNever;
    Instant began = {};
  };

  void start();
  void note(const storage::DueTimes& times);
  bool has_expiry();
  bool has_feed(std::optional<storage::KeyspaceNumber> keyspace) const;
  std::optional<DropTime> cutoff() const;
  void step();
  void read_page();
  bool holds_up_purge() const;
  void begin_search();
  void end_search();
  void rest();
  std::size_t page_records() const;
  void visit_page();
  void visit(const storage::ListedRecord& record, DropTime time);
  void drop_values(const storage::ListedRecord& record, DropTime time, const storage::DueTimes& due,
                   std::size_t weight);
  void erase(const storage::ListedRecord& record, const storage::DueTimes& due, std::size_t weight);
  void leave(const storage::DueTimes& due);
  void step_after(Duration pause);

  const ReplicationWorld& world_;
  storage::DueIndex& index_;
  const WallTime started_;
  std::optional<Search> search_;
  WallTime erased_to_{};
  Instant overdue_at_{};  // when a value last came that was due already
  // The marks for which drop_for_feeds() was called, and is done.
  WallTime drop_to_{}, dropped_to_{};
  WallTime retried_;         // of a logged attempt; it counts until the horizon has passed it
  bool has_missed_ = false;  // a record up to the horizon needs another round
  bool has_expiry_ = false, is_started_ = false;
  std::size_t updates_in_flight_ = 0;  // a large record counts as several
  std::uint64_t unsettled_ = 0;
  Instant next_listing_{};
  Counter expired_, purged_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
