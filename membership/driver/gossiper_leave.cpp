// GossiperDriver: this node leaves the ring for good, or takes another stand on it
// (docs/decisions/0020-a-leaver-goes-when-all-have-its-data.md,
// 0024-a-shift-only-takes-or-gives.md).
#include <algorithm>
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/topology/own_ring.h"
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

void GossiperDriver::change_with_consent(std::function<void()> begin, Told done) {
  const auto members = members_to_ask({});
  if (!members.ok()) return done(members.error());
  if (!self_.serves) return done(Error{ErrorCode::NotReady, "the node does not serve yet", 1000});
  if (self_.ring.status != RingStatus::Normal) {
    return done(
        Error{ErrorCode::NotReady,
              "the node is changing already: parley topology status tells how far it is, and "
              "parley topology abort takes that back"});
  }
  if (members->empty()) return done(Error{ErrorCode::Refused, "it is the only node"});
  if (desk_.leased_to(loop_.now(), self_.node)) {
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

void GossiperDriver::leave_ring(Told done) {
  if (!self_.ring.comes() || self_.serves) {
    const bool has_all_keys = records_.ring()->nodes() == std::vector{self_.node};
    if (has_all_keys && records_.member_count() > 1 && members_to_ask({}).ok()) {
      return done(
          Error{ErrorCode::Refused, "no other node has keys: give one some first (parley weight)"});
    }
    return change_with_consent([this] { change_own_ring(RingStatus::Leaving); }, std::move(done));
  }
  // Nobody has ever counted on it.
  if (self_.ring.status == RingStatus::Entering) change_own_ring(RingStatus::Joining);
  self_.ring.slots.clear();  // nothing to hand over, should a later life have to end this
  end_change();
  done(Done{});
}

void GossiperDriver::shift_on_ring(const ring::ShiftWish& wish, Told done) {
  if (!wish.rack.empty() && !self_.ring.spreads) {
    return done(Error{ErrorCode::Refused, kRacksDoNotCount});
  }
  std::vector<ring::RingRecord> records;
  for (const auto& [node, record] : records_.nodes()) records.push_back(record.ring);
  auto way = ring::plan_shift(records, self_.node, wish, factor_of(records_));
  if (way.empty()) return done(Error{ErrorCode::Refused, "it has that already"});
  // Nobody else changes the ring until all have answered.
  change_with_consent(
      [this, way = std::move(way)] {
        ring::RingRecord shifts = self_.ring;
        shifts.way = way;
        shifts.status = RingStatus::Shifting;
        take_step(shifts);
      },
      std::move(done));
}

void GossiperDriver::take_step(const ring::RingRecord& next) {
  if (self_.ring == next || has_layout() || !member_ || leaving_) return;
  self_.ring = next;
  tell_own_ring();
}

void GossiperDriver::hand_over() { take_step(handed_over(self_.ring)); }

void GossiperDriver::step_back() { take_step(stepped_back(self_.ring, ends_for_good_)); }

void GossiperDriver::end_change() {
  ends_for_good_ = true;
  save([this, version = self_.ring.version] {
    if (self_.ring.version != version || !member_ || leaving_) return;
    if (self_.ring.shifts()) ends_for_good_ = false;  // it goes on
    take_step(ended(self_.ring));
  });
}

bool GossiperDriver::may_stay() const { return membership::may_stay(self_.ring, ends_for_good_); }

void GossiperDriver::stay_on_ring() {
  if (!may_stay()) return;
  if (self_.ring.status == RingStatus::Shifted) step_back();
  ring::RingRecord stays = self_.ring;
  stays.way.clear();
  stays.status = RingStatus::Normal;
  take_step(stays);
}

}  // namespace parley::membership
