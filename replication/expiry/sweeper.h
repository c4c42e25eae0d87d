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
// value nor a purge is not swept. A pass and a round take turns page by page, so neither waits for
// the end of the other.
//
// It usually works at the node's background pace. But writers make its work, so it cannot live on
// what they leave. While a pass or a round is late, each value that comes with an expiry adds to a
// *debt*, and each record that is swept pays some of it. With a debt the sweeper ignores the pace,
// and with a large one it is *outrun*: the coordinator then holds back its answers to such writes.
#pragma once

#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "replication/expiry/due_times.h"
#include "replication/version/purgeable.h"
#include "replication/version/retry_log.h"
#include "replication/world.h"
#include "runtime/pacer.h"
#include "storage/due/due_index.h"

namespace parley::replication {

class Sweeper {
 public:
  Sweeper(const ReplicationWorld& world, runtime::Pacer& pacer);
  // After a record has changed.
  void stored(const storage::DueTimes& times);
  bool is_outrun() const { return debt_ > kOutrunDebt; }

  const runtime::PurgeNumbers& purge_numbers() const { return world_.rpc.fence().numbers(); }
  void horizon_changed();
  // Has the values dropped that a purge with this mark will erase, if any keyspace has a feed.
  // False: that is still under way.
  bool drop_for_feeds(WallTime mark);
  // The horizon up to which all records are erased.
  WallTime erased_to() const { return erased_to_; }
  // About when the oldest record here became a tombstone. A retry log counts as one, since it waits
  // for a purge too.
  WallTime oldest_tombstone() const;
  // Counts what shows that old tombstones, or what they replaced, may still be travelling.
  void note_unsettled() { ++unsettled_; }
  std::uint64_t unsettled() const { return unsettled_; }

 private:
  static constexpr double kOutrunDebt = 4096;

  struct Search {
    storage::DueKind kind = nullptr;
    WallTime goal;  // the horizon of a round, or `drop_to_` when a pass of expiry began
    Instant began;
    storage::DuePage page = {};
    std::size_t visited = 0;  // of the page
    Instant overdue_at = {};  // as it was when the page came
    std::int64_t left = storage::DueTimes::kNever;
    std::size_t updates = 0;  // in flight; a large record counts as several
    bool has_page = false;    // the first one has come
    bool has_failed = false;  // an update has
  };

  void start();
  void note(const storage::DueTimes& times);
  bool has_expiry();
  bool has_feed(std::optional<storage::KeyspaceNumber> keyspace) const;
  std::optional<DropTime> cutoff() const;
  Duration lag() const;
  void step();
  void step_after(Duration pause);
  bool has_more(const std::optional<Search>& search) const;
  bool begin_pass();
  bool begin_round();
  void begin_search(Search& search, WallTime time);
  void end_pass();
  void end_round();
  void read_page(Search& search);
  void visit_page(Search& search);
  void visit(Search& search, const storage::ListedRecord& record, DropTime time);
  void drop_values(Search& search, const storage::ListedRecord& record, DropTime time,
                   const storage::DueTimes& due, std::size_t weight);
  void erase(Search& search, const storage::ListedRecord& record, const storage::DueTimes& due,
             std::size_t weight);
  void leave(Search& search, const storage::DueTimes& due);
  std::size_t updates() const;

  const ReplicationWorld& world_;
  storage::DueIndex& index_;
  std::optional<Search> pass_, round_;
  Instant next_pass_{}, next_round_{};
  bool is_turn_of_round_ = false;
  Instant swept_to_;  // what was due then has been dropped
  double debt_ = 0;   // in records
  WallTime erased_to_{};
  Instant overdue_at_{};  // when a value last came that was due already
  // The marks for which drop_for_feeds() was called, and is done.
  WallTime drop_to_{}, dropped_to_{};
  WallTime retried_;         // of a logged attempt; it counts until the horizon has passed it
  bool has_missed_ = false;  // a record up to the horizon needs another round
  bool has_expiry_ = false, is_started_ = false;
  std::uint64_t unsettled_ = 0;
  runtime::Pacer::Job pace_;
  Counter expired_, purged_;
  Gauge lag_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
