// PeerSync: one comparison with one peer over all keyspaces, a SyncRun after the other.
#pragma once

#include "repair/shared_cache.h"
#include "repair/sync_run.h"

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
  void on_ended(const SyncOutcome& outcome);

  const RepairWorld& world_;
  SlotIndex& index_;
  std::vector<Part> parts_;
  std::size_t next_ = 0;
  std::function<void(SyncOutcome)> done_;
  SyncOutcome total_;
  std::unique_ptr<SyncRun> run_;
};

}  // namespace parley::repair
