// The real KeyspaceAdmin and SlotSumService of a test's node, on floors in memory. Both follow the
// view in `gossiper.shown`, which is null at first.
#pragma once

#include "api/admin/dc_admin.h"
#include "api/admin/keyspace_admin.h"
#include "api/admin/slot_sums.h"
#include "api/admin/trash_service.h"
#include "tests/unit/api/fixed_gossiper.h"
#include "tests/unit/repair/memory_floor.h"

namespace parley::api {

class CountedRepair final : public repair::Repair {
 public:
  void take_deletes(WallTime) override {}
  std::optional<NodeId> owes_deletes() override { return std::nullopt; }
  bool hurry_cleanup() override { return false; }
  std::optional<repair::CleanupFailure> cleanup_failure() const override { return std::nullopt; }
  void start() override {}
  void run_round(Duration, std::function<void(Result<std::uint64_t>)> done) override {
    ++rounds;
    if (hangs) return;
    done(fails ? Result<std::uint64_t>(Error{ErrorCode::Unknown, "some did not end"})
               : Result<std::uint64_t>(keys));
  }
  repair::Comparisons comparisons() const override { return {}; }
  bool has_all() const override { return false; }
  bool has_damage() const override { return is_damaged; }
  const repair::SlotIndex* slot_index() const override { return index; }
  repair::Copied copied() const override { return {}; }
  void when_compared(std::function<void()>) override {}
  void when_compared_anew(std::function<void()>) override {}
  std::vector<repair::SyncRow> status() const override {
    repair::SyncRow row;
    row.peer = peer;
    row.keys_last = keys;
    row.last_sync_ms = 5;
    row.equal = true;
    return {row};
  }
  void record_changed(storage::KeyspaceNumber, Token, ByteView, std::uint64_t,
                      std::uint64_t) override {}
  void view_changed(const membership::ViewPtr&) override {}
  void member_returned(const NodeId&) override {}
  void replicas_stale(const storage::RecordKey&, const Bytes&,
                      const std::vector<NodeId>&) override {}
  void record_damaged(const storage::RecordKey&) override {}
  void hint_dropped(const NodeId&, const storage::RecordKey&) override {}

  std::size_t rounds = 0;
  std::uint64_t keys = 0;
  bool fails = false, hangs = false, is_damaged = false;
  const repair::SlotIndex* index = nullptr;
  NodeId peer;
};

struct AdminParts {
  AdminParts(repair::test::Switchboard& board, runtime::Loop& loop, const NodeId& node = {},
             const Endpoint& at = {})
      : store(loop),
        rpc(board, loop, node, at),
        timekeeper(loop, time_options, purge_numbers,
                   {[this] { return gossiper.cluster_time(); }, [] { return std::nullopt; }}),
        trash(loop, rpc, store, repair, gossiper, timekeeper, {}),
        keyspaces(gossiper, trash, Random(1)),
        slot_sums({loop, rpc, store, repair, [this] { return gossiper.view(); }}) {}

  repair::test::MemoryStore store;
  repair::test::MemoryRpc rpc;
  FixedGossiper gossiper;
  CountedRepair repair;
  replication::ReplicationOptions time_options;
  runtime::PurgeNumbers purge_numbers;
  replication::Timekeeper timekeeper;
  TrashService trash;
  KeyspaceAdmin keyspaces;
  SlotSumService slot_sums;
  DcAdmin dcs{gossiper, repair, [] { return std::string(); }};
};

}  // namespace parley::api
