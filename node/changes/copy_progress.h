// CopyProgress: how far this node has come with the data that it gains, by a change of the ring or
// because it rebuilds itself. For reports to operators.
#pragma once

#include <optional>

#include "api/schema/peer_admin.h"
#include "membership/driver/gossiper.h"
#include "repair/repair.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::node {

// A full disk gets about so much back from each flush, until the next copies come.
inline constexpr std::uint64_t kMinRoomToCopy = 4_MiB;

class CopyProgress {
 public:
  CopyProgress(runtime::Loop& loop, const membership::Gossiper& gossiper,
               const repair::Repair& repair, storage::Store& store)
      : loop_(loop), gossiper_(gossiper), repair_(repair), store_(store), begun_(loop.now()) {}

  void view_changed();
  api::PeerTaken report() const;

 private:
  bool lacks_room() const;

  runtime::Loop& loop_;
  const membership::Gossiper& gossiper_;
  const repair::Repair& repair_;
  storage::Store& store_;
  // Whose change it is, since when, and what was here then.
  std::optional<NodeId> mover_;  // nil: nobody's
  Instant begun_;
  std::uint32_t filled_first_ = 0;
};

}  // namespace parley::node
