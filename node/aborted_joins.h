// AbortedJoins: gives back the room of further nodes whose join was aborted. A driver.
//
// Such a node has only copies: the earlier owners have every write until a change ends
// (membership/layout/ring_edits.h). So it marks its folder as it leaves, unless it keeps a hint
// that may be a write's only copy. The marker has the ids of those owners. One of them may have
// lost its data since, so the first node of the machine removes the folder only once each confirms
// that it serves, and has lost no records. If one has, or is no member any more, the folder is
// kept.
#pragma once

#include <functional>

#include "base/log.h"
#include "membership/peers.h"
#include "storage/store_admin.h"

namespace parley::node {

class AbortedJoins {
 public:
  AbortedJoins(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
               std::function<membership::ViewPtr()> view, Logger log);
  ~AbortedJoins();

  // This node is no member any more, and is about to end.
  void has_left();

 private:
  void look();
  void settle(const storage::SideFolder& folder, bool keeps);

  storage::Store& store_;
  const std::function<membership::ViewPtr()> view_;
  const Logger log_;
  membership::Peers peers_;
  bool is_busy_ = false;
  Lifetime lifetime_;
};

}  // namespace parley::node
