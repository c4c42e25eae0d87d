// ConsentDriver: a member that is lost is removed by the others, who write its record in its place
// (docs/internals/consent.md).
#include <algorithm>
#include <utility>

#include "membership/consent/driver.h"
#include "membership/consent/own_ring.h"
#include "membership/consent/removal_steps.h"

namespace parley::membership {

using ring::RingStatus;

void ConsentDriver::remove_members(const std::vector<NodeId>& lost, bool vouched, Told done) {
  std::vector<NodeId> left;
  for (const NodeId& node : lost) {
    const Member* member = world_.view && takes_part() ? world_.view->find(node) : nullptr;
    if (member == nullptr) return done(Error{ErrorCode::NotReady, "it is no member here", 500});
    if (member->record.ring.is_removed()) continue;
    auto can = may_remove(*member, may_lead_removal(*world_.view));
    if (!can.ok()) return done(can.error());
    left.push_back(node);
  }
  if (left.empty()) return done(Done{});
  if (!others_have_keys(*world_.view, left)) {
    return done(Error{ErrorCode::Refused,
                      "no other node has keys, so all data would be gone: replace it instead"});
  }
  const auto members = members_to_ask(left);
  if (!members.ok()) return done(members.error());
  const Status majority = check_majority(*world_.view, left);
  if (!vouched && !majority.ok()) return done(majority.error());
  ask_consents(
      left, *members, [this, left](const Status& consent) { return begin_removal(left, consent); },
      std::move(done));
}

// One may have come back while the others were asked, or another member may have begun.
Status ConsentDriver::begin_removal(const std::vector<NodeId>& lost, const Status& consent) {
  std::vector<std::pair<NodeId, RingStatus>> steps;
  for (const NodeId& node : lost) {
    const Member* member = world_.view ? world_.view->find(node) : nullptr;
    if (member == nullptr || member->record.ring.is_removed()) continue;
    if (!consent.ok()) return consent;
    auto can = may_remove(*member, may_lead_removal(*world_.view));
    if (!can.ok()) return can;
    steps.emplace_back(node, first_step(member->record.ring));
  }
  for (const auto& [node, status] : steps) write_ring_of(node, status);
  return Done{};
}

void ConsentDriver::go_on_removing(const NodeId& node, RingStatus status) {
  const NodeRecord* record = world_.records.find(node);
  if (record != nullptr && record->ring.is_removed()) write_ring_of(node, status);
}

// Whoever does the same at the same time writes the same.
void ConsentDriver::write_ring_of(const NodeId& node, RingStatus status) {
  NodeRecord record = *world_.records.find(node);
  if (record.ring.status == status || has_layout() || !takes_part()) return;
  // Of one that was Shifted the others need both stands (ring/change.h).
  record.ring.way.resize(status == RingStatus::Dropped && !record.ring.way.empty() ? 1 : 0);
  record.ring.status = status;
  ++record.ring.version;
  ++record.version;
  if (!world_.records.merge(record)) return;
  if (record.ring.has_left()) world_.clocks.forget(node);
  host_.save([] {});
  host_.publish({});
  host_.announce_ring();
}

// The others took this node for lost, and it was only cut off: its own word is the newer one. Once
// its slots are others' it is too late (is_dismissed).
void ConsentDriver::object_to_removal(const MemberSync& message) {
  for (const NodeRecord& record : message.node_records) {
    const bool is_own =
        record.node == world_.self.node && record.generation == world_.self.generation;
    const bool is_news = record.ring.status == RingStatus::Removing &&
                         record.version >= world_.self.version && takes_part();
    if (!is_own || !is_news) continue;
    world_.self.version = record.version + 1;
    world_.self.ring.version = std::max(record.ring.version, world_.self.ring.version) + 1;
    world_.records.merge(world_.self);
    host_.save([] {});
    host_.publish({});
    host_.announce();
  }
}

// The others remember that this node is no member any more: its directory is older than that, or
// nobody had told it.
bool ConsentDriver::is_dismissed(const MemberSync& message) {
  const auto told = std::find_if(message.node_records.begin(), message.node_records.end(),
                                 [this](const NodeRecord& record) {
                                   return record.node == world_.self.node && record.ring.is_out();
                                 });
  if (told == message.node_records.end() || world_.self.ring.has_left()) return false;
  // A new start asks for a new join. A process that ran on, cut off, is what the operator aborted.
  if (is_aborted_join(world_.self.ring) || (world_.self.ring.comes() && !world_.view)) {
    host_.join_anew();
    return true;
  }
  host_.dismiss(told->ring.status, !world_.self.ring.comes());
  return true;
}

bool ConsentDriver::hear(const MemberSync& message) {
  if (is_dismissed(message)) return false;
  if (has_layout()) return true;
  object_to_removal(message);
  recall_ring(message);
  return true;
}

}  // namespace parley::membership
