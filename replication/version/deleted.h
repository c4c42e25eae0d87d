// Whether a version set says nothing but that its key was deleted. Pure.
#pragma once

#include <algorithm>

#include "replication/version/version.h"

namespace parley::replication {

inline bool is_deleted(const VersionSet& set) {
  return std::ranges::all_of(set.siblings(), &Sibling::tombstone);
}

}  // namespace parley::replication
