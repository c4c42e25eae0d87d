// The member that takes a change through its steps: the first voter that is present. Pure.
#pragma once

#include "membership/layout/change_progress.h"

namespace parley::membership {

// Null if there is none. The view has to have a layout.
inline const Member* change_leader(const View& view) {
  for (const Member& member : view.members) {
    const NodeId& node = member.record.node;
    if (is_present(view, node) && view.layout->find(node)->votes()) return &member;
  }
  return nullptr;
}

}  // namespace parley::membership
