// From when on a record says nothing but that its key is gone. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "replication/version/batch_dot.h"
#include "replication/version/cleared.h"
#include "replication/version/expiry.h"
#include "replication/version/serial_record.h"

namespace parley::replication {

inline constexpr WallTime kNeverPurged{INT64_MAX};

// The latest of the times at which it was written, was touched and expires. Deletes of released
// versions may have none, and count as very old.
inline WallTime purge_time(const Sibling& sibling) {
  if (!sibling.tombstone && sibling.items.empty()) return kNeverPurged;
  const ExpiryItem item = expiry_item(sibling);
  if ((!sibling.tombstone && item.expires == kNoExpiry) || !sibling.is_understood())
    return kNeverPurged;
  return std::max({WallTime{1}, wall_of(sibling.stamp), wall_of(item.touched), item.expires});
}

// The record may be erased once the horizon has reached this time.
inline WallTime purge_time(const VersionSet& set) {
  WallTime latest{1};
  for (const Sibling& sibling : set.siblings()) latest = std::max(latest, purge_time(sibling));
  if (latest == kNeverPurged) return latest;
  latest = std::max(latest, last_batch_time(set.context()));
  if (const SerialRecord* record = set.serial()) {
    if (record->proposal.fence != 0) return kNeverPurged;
    // A value in the plain part would come back beside the first proposal after the purge.
    latest = std::max({latest, record->promise.time, record->proposal.needed_until,
                       wall_of(record->proposal.counter), purge_time(record->plain)});
  }
  return latest;
}

// Whether `set` has a tombstone of a time after `from` and up to `to` that `known` lacks. The
// entries of cleared.h count as tombstones, since they go by the horizon too.
inline bool has_new_tombstone(const VersionSet& set, const VersionSet& known, WallTime from,
                              WallTime to) {
  if (set.serial() != nullptr && from < purge_time(set) && purge_time(set) <= to) {
    if (known.serial() == nullptr || known.serial()->proposal.id != set.serial()->proposal.id)
      return true;
  }
  if (from < to && !Cleared(known).covers(Cleared(set), from, to)) return true;
  return from < to && std::ranges::any_of(set.siblings(), [&](const Sibling& one) {
           const auto is_it = [&](const Sibling& other) {
             return other.dot == one.dot && other.items == one.items;
           };
           const WallTime time = purge_time(one);
           return from < time && time <= to && std::ranges::none_of(known.siblings(), is_it);
         });
}

// The time that a write or touch gets, whatever the clock says.
inline WallTime after_mark(WallTime now, WallTime mark) {
  return {std::max(now.millis, mark.millis + 1)};
}

// A new CRDT has no stamp, so only its expiry time keeps it from a purge.
inline WallTime expiry_of_update(WallTime expires, WallTime mark) {
  return expires == kNoExpiry ? kNoExpiry : after_mark(expires, mark);
}

}  // namespace parley::replication
