// HintRoute: which owners must have stored a hint before it may be erased, where its target alone
// will not do. A hand-over may end or be aborted, so one earlier and one later owner are always
// among them. Pure.
#pragma once

#include <vector>

#include "membership/placement.h"
#include "storage/store.h"

namespace parley::repair {

// This node is in the last step of its leave.
bool is_emptying(const membership::View& view);
// The target gains the hint's slot in a hand-over, or gives it up.
bool is_target_moving(const membership::View& view, const storage::HintKey& hint);
// False if this node is in a hand-over that the sender has not planned for.
inline bool takes_hints(const membership::View& view, std::uint64_t senders_tag) {
  return !hands_over(view) || senders_tag == placement_tag(view);
}

class HintRoute {
 public:
  HintRoute(const membership::View& view, const storage::HintKey& hint);

  // Those that are up. None: the hint stays for now.
  const std::vector<NodeId>& receivers() const { return receivers_; }
  // True once, for the answer after which the hint may be erased.
  bool stored_by(const NodeId& node);

 private:
  bool is_done() const;

  membership::Owners owners_;
  std::vector<NodeId> receivers_;
  membership::OwnerMask required_ = 0, stored_ = 0;
};

}  // namespace parley::repair
