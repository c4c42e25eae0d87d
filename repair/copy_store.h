// Version sets to where they belong: merged into this node's replica when asked by a peer, or sent
// to a peer in batches. Every repair path that stores goes through here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "base/lifetime.h"
#include "repair/peer_calls.h"
#include "repair/wan/wan_throttle.h"
#include "repair/world.h"

namespace parley::repair {

// Merges each copy whose key this node owns under `view` (`early`: or is about to own); `done`
// comes when all are durable or failed, with one outcome a copy; inside the call when nothing was
// to be merged, or all was refused as no version set.
void merge_copies(const RepairWorld& world, const Lifetime& alive, const membership::View& view,
                  storage::KeyspaceNumber keyspace, std::vector<KeyedSet> copies,
                  std::function<void(StoreReply)> done, bool early = false);

class CopySender {
 public:
  CopySender(const RepairWorld& world, WanThrottle& throttle)
      : world_(world), throttle_(throttle) {}

  // Sends the copies to `node` in one call, or merges them if that is the local node. `done` comes
  // once, in a later turn, with one outcome for each copy. Its errors are those of a call, and
  // NotFound if the node or the keyspace is not known.
  void send(const NodeId& node, const StoreCall& call, storage::KeyspaceNumber keyspace,
            std::vector<KeyedSet> copies, std::function<void(Result<StoreReply>)> done);

 private:
  const RepairWorld& world_;
  WanThrottle& throttle_;
  std::uint64_t calls_made_ = 0;
  std::map<std::uint64_t, runtime::CallHandle> calls_;
  Lifetime alive_;
};

}  // namespace parley::repair
