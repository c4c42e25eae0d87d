#include "node/changes/copy_progress.h"

#include "api/admin/member_health.h"
#include "membership/layout/machines.h"

namespace parley::node {

void CopyProgress::view_changed() {
  const auto view = gossiper_.view();
  if (!view) return;
  // A change of a factor or of all racks names no node.
  NodeId mover = view->change ? view->change->node() : NodeId{};
  if (view->change && mover.is_nil()) mover = view->self;
  if (mover_ == mover) return;
  mover_ = mover;
  begun_ = loop_.now();
  filled_first_ = repair_.copied().filled;
}

api::PeerTaken CopyProgress::report() const {
  api::PeerTaken out;
  out.has_all = repair_.has_all();
  out.broken_links = api::broken_links(gossiper_.view().get());
  out.is_full = lacks_room();
  const auto copied = repair_.copied();
  out.gains = copied.gains;
  out.filled = copied.filled;
  out.keeps = copied.keeps;
  out.kept_filled = copied.kept_filled;
  out.since = loop_.now() - begun_;
  out.filled_first = filled_first_;
  return out;
}

bool CopyProgress::lacks_room() const {
  if (store_.room().free_bytes >= kMinRoomToCopy) return false;
  const auto view = gossiper_.view();
  const bool moves = view && view->change && on_own_machine(*view, view->change->node());
  return !moves || repair_.copied().gains > 0;  // giving keys away takes no room
}

}  // namespace parley::node
