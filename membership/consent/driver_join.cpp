// ConsentDriver: this node joins, with a grant of every member.
#include <utility>

#include "membership/consent/driver.h"
#include "membership/membership_codec.h"

namespace parley::membership {
namespace {

constexpr Duration kGrantTimeout = 1s;

auto ring_of(const std::vector<NodeRecord>& nodes) {
  std::vector<ring::RingRecord> rings;
  rings.reserve(nodes.size());
  for (const NodeRecord& record : nodes) rings.push_back(record.ring);
  return ring::Ring::build(rings);
}

}  // namespace

void ConsentDriver::carry_out(ConsentJoin& join, const JoinOutbox& out) {
  if (!out.grants.empty()) ask_grants(join, out.grants);
  for (const auto& granter : out.releases) tell_done(join, granter, true);
  for (const auto& granter : out.dones) tell_done(join, granter, false);
}

void ConsentDriver::ask_grants(ConsentJoin& join, const std::vector<JoinOutbox::Grant>& granters) {
  const JoinGrant grant{world_.self.node, join.shown().cluster,
                        ring_of(join.shown().nodes)->digest(), !world_.self.serves};
  const Bytes body = encode_join_grant(grant);
  for (const auto& granter : granters) {
    host_.call(granter.at, runtime::Verb::JoinGrant, body, kGrantTimeout,
               [this, &join, node = granter.node](const Result<Bytes>& answer) {
                 JoinOutbox out;
                 join.on_grant_answer(world_.loop.now(), node,
                                      answer ? decode_join_grant_reply(*answer) : answer.error(),
                                      out);
                 host_.carry_out(std::move(out));
               });
  }
}

void ConsentDriver::tell_done(ConsentJoin& join, const JoinOutbox::Grant& granter, bool gave_up) {
  JoinDone done{world_.self.node, join.shown().cluster, {}};
  if (!gave_up) done.record.push_back(world_.self);
  host_.call(granter.at, runtime::Verb::JoinDone, encode_join_done(done), kGrantTimeout,
             [this, &join, gave_up, node = granter.node](const Result<Bytes>& answer) {
               if (gave_up) return;
               const Status status = answer.ok() ? Status(Done{}) : Status(answer.error());
               JoinOutbox out;
               join.on_done_answer(world_.loop.now(), node, status, out);
               host_.carry_out(std::move(out));
             });
}

void ConsentDriver::resume_slots() {
  // The lost disk may have told somebody that this step was over.
  ends_for_good_ = !has_layout() && world_.self.ring.status == ring::RingStatus::Shifted;
}

void ConsentDriver::allocate_slots(const std::vector<NodeRecord>& shown) {
  const auto ring = ring_of(shown);
  world_.self.ring.status =
      world_.self.serves ? ring::RingStatus::Normal : ring::RingStatus::Joining;
  ++world_.self.ring.version;
  ++world_.self.version;
  world_.self.rack = world_.self.ring.rack =
      world_.start.self.rack;  // an earlier attempt may have had another
  world_.self.ring.spreads = ring->spreads();
  world_.self.ring.slots =
      ring::allocate_slots(*ring, world_.self.node, world_.start.vnodes, world_.self.rack);
}

void ConsentDriver::become_member() {
  // Whose place it took was being removed, and is lost no more.
  if (world_.self.ring.is_removed()) change_own_ring(ring::RingStatus::Normal);
  make_first_layout();
}

void ConsentDriver::enter_ring() {
  if (world_.self.ring.comes() && !ends_for_good_) change_own_ring(ring::RingStatus::Entering);
}

void ConsentDriver::end_join() {
  if (!world_.self.ring.comes() || has_layout()) return;
  world_.self.ring.status = ring::RingStatus::Normal;
  ++world_.self.ring.version;
}

}  // namespace parley::membership
