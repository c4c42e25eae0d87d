// GossiperDriver: a member that is lost is removed by the others, who write its record in its place
// (docs/decisions/0023-others-remove-a-lost-node.md).
#include <algorithm>
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/topology/own_ring.h"
#include "membership/topology/removal.h"

namespace parley::membership {

using ring::RingStatus;

void GossiperDriver::remove_members(const std::vector<NodeId>& lost, bool vouched, Told done) {
  std::vector<NodeId> left;
  for (const NodeId& node : lost) {
    const Member* member = view_ && member_ && !leaving_ ? view_->find(node) : nullptr;
    if (member == nullptr) return done(Error{ErrorCode::NotReady, "it is no member here", 500});
    if (member->record.ring.is_removed()) continue;
    auto can = may_remove(*member, may_lead_removal(*view_));
    if (!can.ok()) return done(can.error());
    left.push_back(node);
  }
  if (left.empty()) return done(Done{});
  if (!others_have_keys(*view_, left)) {
    return done(Error{ErrorCode::Refused,
                      "no other node has keys, so all data would be gone: replace it instead"});
  }
  const auto members = members_to_ask(left);
  if (!members.ok()) return done(members.error());
  const Status majority = check_majority(*view_, left);
  if (!vouched && !majority.ok()) return done(majority.error());
  ask_consents(
      left, *members, [this, left](const Status& consent) { return begin_removal(left, consent); },
      std::move(done));
}

// One may have come back while the others were asked, or another member may have begun.
Status GossiperDriver::begin_removal(const std::vector<NodeId>& lost, const Status& consent) {
  std::vector<std::pair<NodeId, RingStatus>> steps;
  for (const NodeId& node : lost) {
    const Member* member = view_ ? view_->find(node) : nullptr;
    if (member == nullptr || member->record.ring.is_removed()) continue;
    if (!consent.ok()) return consent;
    auto can = may_remove(*member, may_lead_removal(*view_));
    if (!can.ok()) return can;
    steps.emplace_back(node, first_step(member->record.ring));
  }
  for (const auto& [node, status] : steps) write_ring_of(node, status);
  return Done{};
}

void GossiperDriver::go_on_removing(const NodeId& node, RingStatus status) {
  const NodeRecord* record = records_.find(node);
  if (record != nullptr && record->ring.is_removed()) write_ring_of(node, status);
}

// Whoever does the same at the same time writes the same.
void GossiperDriver::write_ring_of(const NodeId& node, RingStatus status) {
  NodeRecord record = *records_.find(node);
  if (record.ring.status == status || has_layout() || !member_ || leaving_) return;
  // Of one that was Shifted the others need both stands (ring/change.h).
  record.ring.way.resize(status == RingStatus::Dropped && !record.ring.way.empty() ? 1 : 0);
  record.ring.status = status;
  ++record.ring.version;
  ++record.version;
  if (!records_.merge(record)) return;
  if (record.ring.has_left()) clocks_.forget(node);
  save([] {});
  publish({});
  announce_ring();
}

// The others took this node for lost, and it was only cut off: its own word is the newer one. Once
// its slots are others' it is too late (is_dismissed).
void GossiperDriver::object_to_removal(const MemberSync& message) {
  if (has_layout() || message.layout.exists()) return;
  for (const NodeRecord& record : message.node_records) {
    const bool is_own = record.node == self_.node && record.generation == self_.generation;
    const bool is_news = record.ring.status == RingStatus::Removing &&
                         record.version >= self_.version && member_ && !leaving_;
    if (!is_own || !is_news) continue;
    self_.version = record.version + 1;
    self_.ring.version = std::max(record.ring.version, self_.ring.version) + 1;
    records_.merge(self_);
    save([] {});
    publish({});
    announce();
  }
}

// The others remember that this node is no member any more: its directory is older than that, or
// nobody had told it.
bool GossiperDriver::is_dismissed(const MemberSync& message) {
  if (message.layout.exists()) {
    const LayoutPtr& layout =
        message.layout.layout != nullptr ? message.layout.layout : records_.layout();
    return layout != nullptr && message.layout.version >= records_.layout_news().version &&
           is_dismissed_by(*layout);
  }
  const auto told = std::find_if(message.node_records.begin(), message.node_records.end(),
                                 [this](const NodeRecord& record) {
                                   return record.node == self_.node && record.ring.is_out();
                                 });
  if (told == message.node_records.end() || self_.ring.has_left()) return false;
  // A new start asks for a new join. A process that ran on, cut off, is what the operator aborted.
  if (is_aborted_join(self_.ring) || (self_.ring.comes() && !view_)) {
    join_anew();
    return true;
  }
  dismiss(told->ring.status, !self_.ring.comes());
  return true;
}

void GossiperDriver::dismiss(RingStatus status, bool has_joined) {
  if (!has_joined) {
    return refuse(
        {{ErrorCode::Refused,
          "this node was removed from its cluster before it had joined: to join, start it again"}});
  }
  const std::string what = status == RingStatus::Left
                               ? "this node has left its cluster, and the other nodes have its data"
                               : "this node was removed from its cluster while it was away, and "
                                 "what it alone had is in its --data-dir only";
  refuse({{ErrorCode::Refused, what + ": to join again, start with an empty --data-dir"}});
}

}  // namespace parley::membership
