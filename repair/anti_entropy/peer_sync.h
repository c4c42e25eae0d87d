// PeerSync: one comparison with one peer over all keyspaces, a SyncRun after the other.
// It counts only if this node knew every keyspace that the peer knew when it began.
#pragma once

#include "repair/anti_entropy/shared_cache.h"
#include "repair/anti_entropy/sync_run.h"

namespace parley::repair {

class PeerSync {
 public:
  // The two share slots under `view`. `done` comes once, in a later turn, and may destroy this.
  PeerSync(const RepairWorld& world, SlotIndex& index, SharedCache& cache,
           const membership::View& view, const SyncPeer& peer,
           std::function<void(SyncOutcome)> done);
  void start();

 private:
  struct Part {
    std::shared_ptr<SharedSlots> shared;
    SyncPeer peer;
  };
  void add(const SyncOutcome& outcome);
  void on_ended(const SyncOutcome& outcome);

  const RepairWorld& world_;
  SlotIndex& index_;
  std::vector<Part> parts_;
  std::size_t next_ = 0;
  const std::uint32_t next_keyspace_;
  std::function<void(SyncOutcome)> done_;
  SyncOutcome total_;
  std::unique_ptr<SyncRun> run_;
};

}  // namespace parley::repair
