// AntiEntropy: one comparison after the other with the nodes that share slots with this one, for
// ever. A node that serves begins one at a time. One that fetches what it lacks compares itself
// with several at once, the nearest first, each in another order: what one of them gave the next
// need not give again. Besides, one comparison may run with each other data centre, so that a slow
// or silent centre holds up no other. Driver of SyncSchedule.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "membership/layout/source.h"
#include "repair/anti_entropy/comparisons.h"
#include "repair/anti_entropy/peer_sync.h"
#include "repair/anti_entropy/shared_cache.h"
#include "repair/anti_entropy/sync_schedule.h"
#include "repair/world.h"

namespace parley::repair {

class AntiEntropy {
 public:
  AntiEntropy(const RepairWorld& world, SlotIndex& index, SharedCache& cache, Random random);

  void start();
  void view_changed();
  // To be called before the slot index hears of it.
  void record_changed(storage::KeyspaceNumber keyspace, Token token, std::uint64_t digest_before,
                      std::uint64_t digest_after) {
    if (has_other_dcs_ && digest_after != 0) remember(keyspace, token, digest_before, digest_after);
  }
  void compare_soon(const NodeId& peer);
  // A comparison that `peer` began with this node; not equal: it is mending the differences now.
  void compared_by(const NodeId& peer, bool equal);
  void run_round(Duration timeout, std::function<void(Result<std::uint64_t>)> done);
  std::vector<SyncRow> status() const;
  Comparisons comparisons() const;
  bool has_all() const;
  std::map<NodeId, membership::Source> sources(bool hurry);
  void when_compared(std::function<void()> done);
  void when_compared_anew(std::function<void()> done);
  // For a purge: takes the deletes up to `mark` from every co-owner, in comparisons that begin now.
  void take_deletes(WallTime mark);
  // One of whom they are still to be taken.
  std::optional<NodeId> owes_deletes();

 private:
  // A run_round() that has not ended.
  struct Round {
    explicit Round(runtime::Loop& loop) : timer(loop) {}
    std::set<NodeId> waiting;
    std::string missed;  // addresses of those that died before they were compared
    std::uint64_t keys = 0;
    std::uint64_t first_run = 0;  // runs begun before it do not count
    std::function<void(Result<std::uint64_t>)> done;
    runtime::Timer timer;
  };
  using RoundAt = std::list<Round>::iterator;
  // A comparison that this node began.
  struct Run {
    std::uint64_t number = 0;
    std::uint64_t stages = 0;  // what it takes counts for this one
    ring::DcId dc = ring::kFirstDc;
    bool is_remote = false;
    Instant begun = {};
    std::unique_ptr<PeerSync> sync;
  };

  bool is_known(const membership::ViewPtr& view) const;
  void schedule_next();
  void begin_next();
  void begin_with(const NodeId& peer, const membership::View& view);
  void on_ended(const NodeId& peer, const SyncOutcome& outcome);
  // Those who can be waited for no more leave the rounds.
  void drop_the_gone(const membership::View& view);
  void leave_rounds(const NodeId& peer, std::uint64_t run, std::uint64_t keys);
  void end_round(RoundAt round, Result<std::uint64_t> result);
  static Result<std::uint64_t> result_of(const Round& round);
  void took_deletes(const NodeId& peer, bool took_all);
  void tell_compared();
  std::function<bool(const NodeId&)> liveness() const;
  // And no comparison with it is under way.
  std::function<bool(const NodeId&)> is_free() const;
  // How far away a node may be that is asked now; nullopt: any distance.
  std::optional<int> steps_most() const;
  bool all_begun(const membership::View& view) const;
  bool has_room(const membership::View& view, ring::DcId dc) const;
  bool is_routine(const NodeId& peer) const;
  void remember(storage::KeyspaceNumber keyspace, Token token, std::uint64_t digest_before,
                std::uint64_t digest_after);

  const RepairWorld& world_;
  SlotIndex& index_;
  SharedCache& cache_;
  std::uint64_t stage_ = 0;  // membership::stage_of() of the last view
  bool started_ = false, has_other_dcs_ = false;
  RecentDigests recent_;
  SyncSchedule schedule_;
  std::uint64_t runs_begun_ = 0;
  std::uint64_t stages_ = 0;                          // how many there were
  std::map<NodeId, membership::Source> took_needed_;  // as in SyncOutcome, in this stage
  WallTime purge_mark_{};
  std::set<NodeId> owe_deletes_;
  bool purge_took_all_ = true;  // and not only the deletes, in the comparisons so far
  std::uint64_t first_run_of_purge_ = 0;
  std::map<NodeId, Run> runs_;
  std::list<Round> rounds_;
  std::function<void()> compared_;
  runtime::Timer timer_;

  MetricFamily<Counter> rounds_total_;
  MetricFamily<Counter> keys_total_;
  Gauge oldest_;
  Lifetime alive_;
};

}  // namespace parley::repair
