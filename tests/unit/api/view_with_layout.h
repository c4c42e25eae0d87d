// Layouts for the views that tests make by hand.
#pragma once

#include <memory>

#include "membership/layout/layout.h"
#include "membership/view.h"

namespace parley::fake {

// Gives the view a layout with its members and keyspaces. Its ring stays as it is.
inline void add_layout(membership::View& view) {
  auto layout = std::make_shared<membership::Layout>();
  layout->stage = layout->version.number = 1;
  for (const membership::Member& member : view.members)
    layout->members.push_back({.record = member.record, .has_joined = true});
  layout->keyspaces = view.keyspaces;
  view.layout = std::move(layout);
}

// Returns a view that has nothing but an empty layout and ring.
inline std::shared_ptr<membership::View> empty_view() {
  auto view = std::make_shared<membership::View>();
  view->ring = ring::Ring::build({});
  add_layout(*view);
  return view;
}

}  // namespace parley::fake
