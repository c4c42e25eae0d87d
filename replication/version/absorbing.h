// The item of a tombstone that stands for other deletes. A delete has it if it has absorbed some
// (sibling_limits.h), and so has what the retry log leaves of an attempt. Without such a tombstone,
// the key could be purged before the time of those deletes. Pure.
#pragma once

#include "base/items.h"
#include "replication/version/version.h"

namespace parley::replication {

inline constexpr std::uint8_t kAbsorbingTag = 131;

inline void set_absorbing(Sibling& sibling) {
  sibling.items = with_item(sibling.items, kAbsorbingTag, "\x01");
}

inline bool is_absorbing(const Sibling& sibling) {
  return !find_item(sibling.items, kAbsorbingTag).empty();
}

// Whether it is what the retry log has left of an attempt.
inline bool is_dropped_attempt(const Sibling& sibling) {
  return sibling.op.is_nil() && is_absorbing(sibling);
}

}  // namespace parley::replication
