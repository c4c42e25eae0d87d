// Features: what a node can do beyond the first release. While a cluster is upgraded, its nodes run
// several versions, and a feature is used only once all of them have it
// (docs/internals/membership.md).
#pragma once

#include <cstdint>

namespace parley::membership {

// A bit each, which travels: never renumber, only add.
enum class Feature : std::uint8_t {
  // All that came with these bits. Nodes leave, shift and spread replicas over racks, and they keep
  // items that they do not know (base/items.h).
  Changes = 0,
  Expiry = 1,    // values expire, and tombstones are purged
  Layout = 2,    // a majority agrees on the ring and the keyspaces (layout/layout.h)
  Release4 = 3,  // the forms of records and messages that came with 0.4.0
  // Those that came with 0.5.0. A member may still drop this bit, so only View::has_formats()
  // allows their use. The same holds for the bits of later releases, which are in releases.h.
  Release5 = 4,
};

using Features = std::uint16_t;

constexpr bool has_feature(Features features, Feature feature) {
  return (features >> static_cast<unsigned>(feature) & 1U) != 0;
}

inline constexpr Features kFeaturesBeforeLayout = 0b11;

}  // namespace parley::membership
