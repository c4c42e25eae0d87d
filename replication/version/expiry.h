// Expiry: a sibling may carry the time from which on its value counts as deleted. Pure.
//
// Readers merge first and hide afterwards, so an expired value goes on replacing what it replaced.
// A *touch* gives a value another time and keeps its dot and stamp, so whatever replaces the value
// also replaces the touched one. Later, each replica turns an expired value into a tombstone of the
// same dot. Of two siblings with one dot the later touch wins, and only then the tombstone: a
// replica that has missed a touch cannot destroy the value for the others. CRDTs have further
// rules (crdt_expiry.h).
#pragma once

#include <optional>
#include <vector>

#include "base/expiry.h"
#include "replication/time/times.h"
#include "replication/version/version.h"

namespace parley::replication {

inline constexpr WallTime kNoExpiry{};

// Item 1 of a sibling. A sibling without it has these defaults.
struct ExpiryItem {
  Stamp touched = 0;  // or written. Deletes have the item for this
  WallTime expires = kNoExpiry;
  // The stamps of touches are odd, and those of writes even.
  bool is_of_touch() const { return (touched & 1U) != 0; }
};
ExpiryItem expiry_item(const Sibling& sibling);
void set_expiry_item(Sibling& sibling, const ExpiryItem& item);
ByteView items_after_expiry(const Sibling& sibling);

// A time that has passed becomes the earliest there is, so that slower clocks agree at once.
WallTime expiry_time(const Expiry& expiry, WallTime now);

inline bool has_passed(WallTime expires, WallTime now) {
  return expires != kNoExpiry && expires <= now;
}
bool is_live(const Sibling& sibling, WallTime now);
// Whether a value has or had an expiry time. Hidden here, it may be live by another clock.
bool has_expiry(const VersionSet& set);
// The earliest expiry time of its values, past or future.
WallTime first_expiry(const VersionSet& set);
// From then on it has no value.
WallTime last_expiry(const VersionSet& set);
// What a reader gets. A write that was minted twice shows once, with the later of its times.
// CRDTs are joined.
std::vector<Sibling> live_siblings(const VersionSet& set, WallTime now);

// Gives every live value this expiry time.
void touch_values(VersionSet& set, WallTime expires, WallTime now, WallTime mark = {});
// Gives this time to the live values that would expire earlier. It takes no stamp from the clock,
// so it loses to every touch_values() that `set` lacks. Among such touches the latest time wins.
void lengthen_values(VersionSet& set, WallTime expires, WallTime now);
// Whether the time has passed, or a value lives beyond it. A clock that is a little behind explains
// up to five seconds of that, but no more than half of the time that is left.
bool would_shorten(const VersionSet& set, WallTime expires, WallTime now);
// Whether it has a value that may not be dropped yet.
bool outlives(const Sibling& sibling, DropTime time);
// Sweeps the other values (see sweep_value), and counts them.
std::size_t drop_expired_values(VersionSet& set, DropTime time);

}  // namespace parley::replication
