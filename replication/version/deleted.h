// Whether a sibling or a version set says nothing but that its key was deleted. Pure.
#pragma once

#include <algorithm>

#include "replication/version/expiry.h"

namespace parley::replication {

// An expired value becomes a tombstone too, but a touch may still bring that one back.
inline bool is_delete(const Sibling& sibling) {
  return sibling.tombstone && expiry_item(sibling).expires == kNoExpiry;
}

inline bool is_deleted(const VersionSet& set) {
  return std::ranges::all_of(set.siblings(), &Sibling::tombstone);
}

}  // namespace parley::replication
