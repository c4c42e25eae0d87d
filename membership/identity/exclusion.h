// Exclusion: what a data directory has learned that keeps it from serving. It is saved, because
// the next boot may reach nobody who could tell it again.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace parley::membership {

inline constexpr ByteView kExclusionName = "exclusion";  // among the named values of a store

struct Exclusion {
  enum class Kind : std::uint8_t {
    None = 0,
    Left = 1,        // `member` has left its cluster
    Removed = 2,     // `member` was removed from it
    Replaced = 3,    // another process has taken the place of `member`
    Overlapped = 4,  // this empty directory has the name of `member`, and has seen that one run
    Clone = 5,       // it has done so for too long to be its successor (topology/takeover.h)
  };
  Kind kind = Kind::None;
  NodeId member = {};
  bool operator==(const Exclusion&) const = default;

  Bytes encode() const;
  // `stored`: nullopt if nothing was ever saved. Errors: Damaged.
  static Result<Exclusion> decode(const std::optional<Bytes>& stored);
};

}  // namespace parley::membership
