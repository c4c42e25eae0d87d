// The expired values that an update of a CRDT leaves beside itself. Pure.
//
// An update replaces only what it has joined, since another replica may have a touch by which an
// expired value is live. But a counter may begin anew every second, so such values cannot all wait
// for a purge. One goes once all owners have shown that it expired a while ago. Beyond a bound, a
// majority is enough for the oldest ones. An owner that hears no majority drops none.
// Each data centre acknowledges touches by itself, so a majority means one in every centre.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "replication/version/purgeable.h"

namespace parley::replication {

// Whose copies of a key a read has.
enum class ReadReach : std::uint8_t { Minority, Majority, All };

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
  void drop_confirmed(DropTime time, ReadReach reach, WallTime settled = {}) {
    if (reach != ReadReach::Minority) drop_fetched(time, kNeverPurged);
    while (reach == ReadReach::All && has_settled(settled) && may_drop_oldest(time)) drop_oldest();
  }
  // `fetched`: the set has a majority's touches of what had expired by then (remote_touches.h).
  void drop_fetched(DropTime time, WallTime fetched) {
    while (exceeds_bound() && has_settled(fetched) && may_drop_oldest(time)) drop_oldest();
  }
  // The `fetched` that would drop all beyond the bound. nullopt: there are none.
  std::optional<WallTime> wanted_fetch() const {
    std::size_t count = 0, bytes = 0;
    for (const Sibling& one : siblings_) {
      bytes += bytes_of(one);
      if (exceeds_bound(++count, bytes)) return expires(one);
    }
    return std::nullopt;
  }
  // The read that would drop enough to be worth its cost.
  ReadReach wanted_read(WallTime settled) const {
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
  bool exceeds_bound(std::size_t count, std::size_t bytes) const {
    return count > kMaxKept || bytes > max_set_bytes_ / 4;
  }
  bool exceeds_bound() const { return exceeds_bound(siblings_.size(), bytes_); }
  bool may_drop_oldest(DropTime time) const { return !outlives(siblings_.back(), time); }
  void drop_oldest() {
    bytes_ -= bytes_of(siblings_.back());
    siblings_.pop_back();
  }
  bool has_settled(WallTime settled) const {
    return !siblings_.empty() && expires(siblings_.back()) <= settled;
  }

  std::vector<Sibling> siblings_;  // the oldest one is last
  std::size_t bytes_ = 0;
  std::size_t max_set_bytes_;
};

}  // namespace parley::replication
