// ConsentDriver: this node leaves the ring for good, or takes another stand on it
// (docs/internals/consent.md).
#include <algorithm>
#include <utility>

#include "membership/consent/driver.h"
#include "membership/consent/own_ring.h"
#include "membership/topology/removal.h"

namespace parley::membership {

using ring::RingStatus;

namespace {

std::uint32_t factor_of(const Records& records) {
  std::uint32_t most = 0;
  for (const auto& [id, held] : records.keyspaces()) {
    most = std::max(most, held.record.replication_factor);
  }
  return most;
}

}  // namespace

void ConsentDriver::change_with_consent(std::function<void()> begin, Told done) {
  const auto members = members_to_ask({});
  if (!members.ok()) return done(members.error());
  if (!world_.self.serves)
    return done(Error{ErrorCode::NotReady, "the node does not serve yet", 1000});
  if (world_.self.ring.status != RingStatus::Normal) {
    return done(
        Error{ErrorCode::NotReady,
              "the node is changing already: parley topology status tells how far it is, and "
              "parley topology abort takes that back"});
  }
  if (members->empty()) return done(Error{ErrorCode::Refused, "it is the only node"});
  if (world_.desk.leased_to(world_.loop.now(), world_.self.node)) {
    return done(Error{ErrorCode::NotReady, "it is asking the others already", 1000});
  }
  ask_consents(
      {}, *members,
      [begin = std::move(begin)](const Status& consent) {
        if (consent.ok()) begin();
        return consent;
      },
      std::move(done));
}

void ConsentDriver::leave_ring(Told done) {
  if (!world_.self.ring.comes() || world_.self.serves) {
    const bool has_all_keys = world_.records.ring()->nodes() == std::vector{world_.self.node};
    if (has_all_keys && world_.records.member_count() > 1 && members_to_ask({}).ok()) {
      return done(
          Error{ErrorCode::Refused, "no other node has keys: give one some first (parley weight)"});
    }
    return change_with_consent([this] { change_own_ring(RingStatus::Leaving); }, std::move(done));
  }
  // Nobody has ever counted on it.
  if (world_.self.ring.status == RingStatus::Entering) change_own_ring(RingStatus::Joining);
  world_.self.ring.slots.clear();  // nothing to hand over, should a later life have to end this
  end_change();
  done(Done{});
}

void ConsentDriver::shift_on_ring(const ring::ShiftWish& wish, Told done) {
  if (!wish.rack.empty() && !world_.self.ring.spreads) {
    return done(Error{ErrorCode::Refused, kRacksDoNotCount});
  }
  std::vector<ring::RingRecord> records;
  for (const auto& [node, record] : world_.records.nodes()) records.push_back(record.ring);
  auto way = ring::plan_shift(records, world_.self.node, wish, factor_of(world_.records));
  if (way.empty()) return done(Error{ErrorCode::Refused, "it has that already"});
  // Nobody else changes the ring until all have answered.
  change_with_consent(
      [this, way = std::move(way)] {
        ring::RingRecord shifts = world_.self.ring;
        shifts.way = way;
        shifts.status = RingStatus::Shifting;
        take_step(shifts);
      },
      std::move(done));
}

void ConsentDriver::take_step(const ring::RingRecord& next) {
  if (world_.self.ring == next || has_layout() || !takes_part()) return;
  world_.self.ring = next;
  tell_own_ring();
}

void ConsentDriver::hand_over() { take_step(handed_over(world_.self.ring)); }

void ConsentDriver::step_back() { take_step(stepped_back(world_.self.ring, ends_for_good_)); }

void ConsentDriver::end_change() {
  ends_for_good_ = true;
  host_.save([this, version = world_.self.ring.version] {
    if (world_.self.ring.version != version || !takes_part()) return;
    if (world_.self.ring.shifts()) ends_for_good_ = false;  // it goes on
    take_step(ended(world_.self.ring));
  });
}

bool ConsentDriver::may_stay() const {
  return membership::may_stay(world_.self.ring, ends_for_good_);
}

void ConsentDriver::stay_on_ring() {
  if (!may_stay()) return;
  if (world_.self.ring.status == RingStatus::Shifted) step_back();
  ring::RingRecord stays = world_.self.ring;
  stays.way.clear();
  stays.status = RingStatus::Normal;
  take_step(stays);
}

void ConsentDriver::change_own_ring(ring::RingStatus status) {
  if (world_.self.ring.status == status || has_layout() || !takes_part()) return;
  world_.self.ring.status = status;
  tell_own_ring();
}

void ConsentDriver::tell_own_ring() {
  host_.keep_rack();
  ++world_.self.ring.version;
  ++world_.self.version;
  world_.records.merge(world_.self);
  if (!world_.member) return;  // it is told with the rest
  host_.save([] {});
  host_.publish({});
  host_.announce_ring();
}

RingStatus ConsentDriver::status_to_save(const ring::RingRecord& own) const {
  return ends_for_good() ? status_at_end(own) : own.status;
}

void ConsentDriver::take_up_ring(const ring::RingRecord& last) {
  const ResumedRing resumed = resume(last, world_.lacks_data);
  world_.self.ring = resumed.record;
  ends_for_good_ = resumed.ends;
  host_.keep_rack();
  if (world_.self.ring != last) ++world_.self.ring.version;
}

// This disk was put back to an earlier day, and the others know better where its node stands.
void ConsentDriver::recall_ring(const MemberSync& message) {
  for (const NodeRecord& record : message.node_records) {
    const bool is_own = record.node == world_.self.node && !record.ring.is_out();
    if (!is_own || !world_.lacks_data || record.ring.version <= world_.self.ring.version) continue;
    take_up_ring(record.ring);
    if (world_.self.ring.is_removed()) world_.self.ring.status = ring::RingStatus::Normal;
    tell_own_ring();
  }
}

}  // namespace parley::membership
