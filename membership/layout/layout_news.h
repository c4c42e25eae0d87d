// What one node tells another of its layout.
#pragma once

#include "membership/layout/layout.h"

namespace parley::membership {

struct LayoutNews {
  LayoutVersion version = {};
  std::uint64_t digest = 0;
  LayoutPtr layout = nullptr;  // only for a receiver that may have an earlier one
  bool operator==(const LayoutNews&) const = default;

  bool exists() const { return version.number != 0; }
  LayoutNews brief() const { return {version, digest}; }
  LayoutNews for_holder_of(const LayoutNews& theirs) const {
    return theirs.version < version ? *this : brief();
  }
  bool contradicts(const LayoutNews& other) const {
    return version == other.version && digest != other.digest;
  }
};

}  // namespace parley::membership
