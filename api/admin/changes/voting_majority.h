// Whether enough members are up to choose a layout. Pure.
#pragma once

#include "membership/layout/layout.h"
#include "membership/machine_majority.h"

namespace parley::api {

inline bool is_voting_majority_up(const membership::View& view) {
  membership::MachineMajority up;
  for (const membership::LayoutMember& member : view.layout->members) {
    if (member.votes()) up.add_voter(member.record, view.is_up(member.record.node));
  }
  return up.is_reached();
}

}  // namespace parley::api
