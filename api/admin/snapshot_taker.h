// SnapshotTaker: takes this node's part of a snapshot, in three steps. A driver.
//
//   pause     The node's batches stand still.
//   begin     Its snapshot is fixed.
//   complete  Its batches go on, and the answer waits until the files are written.
//
// All members finish one step before any is asked for the next. So no batch moves between the first
// snapshot and the last, and each is whole or absent after a restore.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/admin/snapshot_rules.h"
#include "base/lifetime.h"
#include "runtime/rpc/rpc.h"

namespace parley::api {

class SnapshotTaker {
 public:
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    std::function<membership::ViewPtr()> view;
    std::function<std::optional<std::string>()> not_ready;
    // Batches stand still while the result lives.
    std::function<std::shared_ptr<const void>()> pause_batches;
  };
  using Taken = storage::Completion<SnapshotMarks>;

  explicit SnapshotTaker(World world) : world_(std::move(world)), pause_timer_(world_.loop) {}

  // The pause ends by itself at the deadline, and once its coordinator is down or has restarted.
  Status pause(const storage::SnapshotId& id, const NodeId& leader, Instant deadline);
  void begin(const SnapshotRequest& request, const storage::Completion<Done>& begun);
  void complete(const storage::SnapshotId& id, const Taken& done);
  // Ends the pause of a snapshot that has failed.
  void abandon(const storage::SnapshotId& id);

 private:
  struct Attempt {
    std::optional<Result<SnapshotMarks>> result;
    Taken waiting;
  };

  bool is_paused_for(const storage::SnapshotId& id) const { return pause_ && token_ == id.token; }
  // It is 0 unless that member is up.
  Generation generation_of(const NodeId& node) const;
  void watch_pause(const NodeId& leader, Generation generation, Instant deadline);
  // `begun` comes once the snapshot is fixed, and `done` once its files are written.
  void take(const SnapshotRequest& request, std::function<void()> begun, const Taken& done);
  // Returns the stage of the layout, or an error if this node must not take a snapshot now.
  Result<std::uint64_t> quiet_ring() const;

  const World world_;
  std::uint32_t token_ = 0;  // of the snapshot that has asked for the last pause
  std::shared_ptr<const void> pause_;
  std::shared_ptr<Attempt> attempt_;
  runtime::Timer pause_timer_;
  Lifetime lifetime_;
};

}  // namespace parley::api
