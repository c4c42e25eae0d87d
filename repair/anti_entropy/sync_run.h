// SyncRun: one comparison with one peer, from the first digest to the last key. Driver of
// SyncSession, and for differing slots of KeyJoin, or of a DescentRun if any of them is large.
// Slots of which this node has next to nothing are listed with their sets instead.
// From another data centre it only pulls, through a FetchPipeline. A node that serves nobody before
// it has all only pulls too, or it would stay away for as long as it takes to fill its peer.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/lifetime.h"
#include "repair/anti_entropy/descent_run.h"
#include "repair/anti_entropy/merkle.h"
#include "repair/peer_calls.h"
#include "repair/wan/fetch_pipeline.h"
#include "repair/wan/recent_digests.h"
#include "repair/world.h"

namespace parley::repair {

struct SyncPeer {
  NodeId node;
  Endpoint endpoint;
  KeyspaceId keyspace;
  std::uint64_t ring_digest = 0;
  bool eager = false;  // this node serves nobody before it has all
  SyncOrder order = {};
  // The slots that a change of the ring needs this node to copy. Empty: all.
  std::function<bool(Slot)> is_needed = nullptr;
  WallTime purge_mark = {};      // of the purge that waits for this comparison; 0: none
  Partitioner partitioner = {};  // of the keyspace
  bool is_remote = false;        // in another data centre
  // If this is set, writes that are under way get time to arrive, and are not fetched.
  const RecentDigests* recent = nullptr;
};

struct SyncOutcome {
  bool equal = false;  // no difference at all
  std::uint64_t pulled = 0;
  std::uint64_t pushed = 0;
  bool took_all = false;  // all that the peer could give and this node lacked is durable here now
  bool took_needed = false;   // the same, but for unneeded slots that the disk had no room for
  bool took_deletes = false;  // as took_all, but for what a purge does not need of a full disk
  std::uint64_t damaged_there = 0;  // keys met whose copies are damaged at the peer
  std::optional<Error> error;       // it ended early; what was moved stays moved
  bool is_incomplete = false;       // the peer said that of itself
  std::uint32_t next_keyspace = 0;  // of its first answer
  bool went_through = false;        // all slots were compared, whatever became of single keys
};

class SyncRun {
 public:
  // `done` comes once, in a later turn, and may destroy the run.
  SyncRun(const RepairWorld& world, SlotIndex& index, std::shared_ptr<SharedSlots> shared,
          SyncPeer peer, std::function<void(SyncOutcome)> done);
  void start() { step(); }

 private:
  SyncRules rules() const;
  bool is_recent(std::uint64_t digest) const;
  // Delays an answer until the writes that the peer had then should be here.
  template <typename Reply>
  storage::Completion<Reply> after_grace(storage::Completion<Reply> then);
  void step();
  void ask_compare();
  bool wants_sets_of(Slot slot) const;
  void begin_descent(const std::vector<Slot>& on_both);
  void descend();
  void ask_mine();
  void ask_theirs();
  Status add_theirs(const ListReply& page);
  void on_listed(const Status& taken);
  void join();
  void settle(std::vector<KeyDifference> differences);
  bool is_full() const;
  bool leaves_out(const Bytes& key);
  bool is_settled() const;
  bool can_merge() const;
  bool only_pulls() const { return peer_.is_remote || peer_.eager; }
  void go_on();
  void run_pipeline();
  void fetch();
  void on_fetched(Result<FetchReply> reply);
  void ask_sets();
  void on_sets(Result<ListReply> page);
  bool is_needed_for_purge(const Bytes& key, const Bytes& set);
  void merge(const Bytes& key, Bytes set);
  void push();
  void send(std::vector<FetchedCopy> copies);
  void on_sent(const std::vector<Bytes>& sent, Result<StoreReply> reply);
  void note(const Error& error);
  void finish(std::optional<Error> error);
  template <typename Call>
  void call(const Call& described, const typename Call::Request& request,
            typename Call::Respond then, runtime::CallHandle& handle);

  const RepairWorld& world_;
  SlotIndex& index_;
  const std::shared_ptr<SharedSlots> shared_;
  const SyncPeer peer_;
  std::function<void(SyncOutcome)> done_;

  const std::uint32_t list_keys_, list_bytes_;  // of a page
  SyncSession session_;
  std::vector<Slot> slots_;  // being listed
  bool lists_sets_ = false;  // of these slots
  KeyJoin join_{token_function(peer_.partitioner)};
  std::unique_ptr<DescentRun> descent_;               // in place of `join_`
  bool asking_mine_ = false, asking_theirs_ = false;  // for a listing, or for digests
  std::vector<Bytes> to_fetch_, to_push_;
  std::set<Bytes> damaged_there_;  // keys, each once
  std::set<Bytes> absent_here_;    // those of to_fetch_ that have no record here, during a purge
  std::size_t asked_ = 0;          // keys of to_fetch_ or to_push_ in the batch under way
  bool moving_ = false;            // that batch or a page of sets, or handing it to the store
  // Merges without an answer yet, and the bytes of their sets.
  std::size_t merging_ = 0, merging_bytes_ = 0;
  std::optional<Error> trouble_;  // the first that did not end the run
  bool merge_failed_ = false, left_out_ = false, missed_delete_ = false;
  SyncOutcome outcome_;
  runtime::CallHandle call_, list_call_;
  std::unique_ptr<FetchPipeline> pipeline_;  // null for a local peer
  runtime::Pacer::Job pace_;                 // of the copies that it takes and gives
  runtime::Timer grace_timer_{world_.loop}, pace_timer_{world_.loop};
  runtime::WorkToken work_ = world_.rpc.fence().token();
  Lifetime alive_;
};

}  // namespace parley::repair
