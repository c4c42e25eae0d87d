// The expired values that an update of a CRDT leaves beside itself. Pure.
//
// An update replaces only what it has joined, since another replica may have a touch by which an
// expired value is live. But a counter may begin anew every second, so such values cannot all wait
// for a purge. One goes once all owners have shown that it expired a while ago. Beyond a bound, a
// majority is enough for the oldest ones. An owner that hears no majority drops none.
// While a data centre is cut off, where touches go on, they go only when the record is full.
#pragma once

#include <algorithm>
#include <vector>

#include "replication/version/purgeable.h"

namespace parley::replication {

// Whose copies of a key a read has.
enum class ReadReach : std::uint8_t { Minority, MajorityInCut, Majority, All };

class ExpiredSiblings {
 public:
  // `purged`: a purge has shown that what had expired by then is gone.
  ExpiredSiblings(const VersionSet& set, WallTime now, WallTime purged, std::size_t max_set_bytes)
      : max_set_bytes_(max_set_bytes) {
    for (const Sibling& one : set.siblings()) {
      if (expires(one) == kNoExpiry || is_live(one, now) || purge_time(one) <= purged) continue;
      siblings_.push_back(one);
      bytes_ += bytes_of(one);
    }
    std::ranges::stable_sort(siblings_, std::greater(), expires);
  }

  // `settled`: no touch of what had expired by then is still under way.
  void drop_confirmed(ReadReach reach, WallTime settled = {}) {
    while ((reach >= ReadReach::Majority && exceeds_bound()) ||
           (reach == ReadReach::MajorityInCut && is_full()) ||
           (reach == ReadReach::All && has_settled(settled))) {
      bytes_ -= bytes_of(siblings_.back());
      siblings_.pop_back();
    }
  }
  // The read that would drop enough to be worth its cost.
  ReadReach wanted_read(WallTime settled) const {
    if (is_full()) return ReadReach::MajorityInCut;
    if (exceeds_bound()) return ReadReach::Majority;
    return bytes_ > 1_KiB && has_settled(settled) ? ReadReach::All : ReadReach::Minority;
  }
  Status check_room(std::size_t value_bytes) const {
    const bool fits = siblings_.size() <= kMaxUnconfirmed && bytes_ + value_bytes <= max_set_bytes_;
    if (fits || !exceeds_bound()) return Done{};
    return Error{ErrorCode::SiblingCap,
                 "the key is full of expired values, which other replicas may have kept alive: "
                 "update it when a majority can be reached, or delete it"};
  }
  std::vector<Sibling> take() { return std::move(siblings_); }

 private:
  static constexpr std::size_t kMaxKept = 16, kMaxUnconfirmed = 1000;

  static WallTime expires(const Sibling& one) { return expiry_item(one).expires; }
  static std::size_t bytes_of(const Sibling& one) { return one.value.size() + one.items.size(); }
  bool exceeds_bound() const { return siblings_.size() > kMaxKept || bytes_ > max_set_bytes_ / 4; }
  bool is_full() const { return siblings_.size() > kMaxUnconfirmed || bytes_ > max_set_bytes_ / 2; }
  bool has_settled(WallTime settled) const {
    return !siblings_.empty() && expires(siblings_.back()) <= settled;
  }

  std::vector<Sibling> siblings_;  // the oldest one is last
  std::size_t bytes_ = 0;
  std::size_t max_set_bytes_;
};

}  // namespace parley::replication
