// For the planted bug purge_ignores_absent_dc.
#pragma once

#include "membership/view.h"

namespace parley::sim {

inline membership::ViewPtr without_absent_dcs(const membership::ViewPtr& view) {
  if (view == nullptr) return view;
  auto rest = std::make_shared<membership::View>(*view);
  std::erase_if(rest->members, [&view](const membership::Member& member) {
    return !member.is_up() && !view->is_local(member.record.node);
  });
  return rest;
}

}  // namespace parley::sim
