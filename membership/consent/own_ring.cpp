#include "membership/consent/own_ring.h"

namespace parley::membership {

using ring::RingRecord;
using ring::RingStatus;

RingRecord handed_over(RingRecord ring) {
  if (!ring.shifts()) {
    ring.status = RingStatus::Emptying;
  } else if (ring.status == RingStatus::Shifting) {
    ring.swap_stand();
    ring.status = RingStatus::Shifted;
  }
  return ring;
}

RingRecord stepped_back(RingRecord ring, bool ends) {
  if (ends) return ring;
  if (!ring.shifts()) {
    ring.status = ring.comes() ? RingStatus::Joining : RingStatus::Leaving;
  } else if (ring.status == RingStatus::Shifted) {
    ring.swap_stand();
    ring.status = RingStatus::Shifting;
  }
  return ring;
}

RingRecord ended(RingRecord ring) {
  if (!ring.shifts()) {
    ring.status = RingStatus::Left;
    return ring;
  }
  ring.way.erase(ring.way.begin());
  ring.status = ring.way.empty() ? RingStatus::Normal : RingStatus::Shifting;
  return ring;
}

bool may_stay(const RingRecord& ring, bool ends) {
  if (ends) return false;
  if (!ring.shifts()) return ring.goes();
  // One that had to give all away first has no earlier stand any more.
  const bool is_made = ring.status == RingStatus::Shifted;
  return !(is_made ? ring.way.front().slots : ring.slots).empty();
}

RingStatus status_at_end(const RingRecord& ring) {
  return ring.shifts() ? RingStatus::Normal : RingStatus::Left;
}

bool is_aborted_join(const RingRecord& ring) {
  return ring.status == RingStatus::Emptying && ring.slots.empty();
}

ResumedRing resume(const RingRecord& last, bool lacks_data) {
  ResumedRing out{last};
  // It had all its data, and was ended before it could say so; or it had not, and the old owners
  // count until it goes on.
  if (!lacks_data && last.comes()) out.record.status = RingStatus::Normal;
  if (lacks_data && last.status == RingStatus::Entering) out.record.status = RingStatus::Joining;
  // A step was over, and perhaps nobody has heard of it (status_at_end).
  const bool is_over = last.has_left() || (last.status == RingStatus::Normal && !last.way.empty());
  if (is_over) out.record.status = last.has_left() ? RingStatus::Emptying : RingStatus::Shifted;
  // Or somebody has, and this disk is not the one that knew.
  out.ends = is_over || (last.status == RingStatus::Shifted && lacks_data);
  return out;
}

}  // namespace parley::membership
