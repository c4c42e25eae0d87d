// The item of a plain write that is to replace all values. Its node has found the key plain, but it
// may have become serial since, and then any read or repair can bring the write to the leader
// before its coordinator does. The item holds only for a while, so that an attempt which was given
// up and turns up after a partition replaces no more than it has read. Pure.
#pragma once

#include "base/codec.h"
#include "replication/version/version.h"

namespace parley::replication {

inline constexpr std::uint8_t kReplacesAllTag = 130;
// Beyond the timeouts of replicas, and the offset between two clocks that are allowed.
inline constexpr std::int64_t kReplacesAllMs = 30'000;

// After the type, and before any later item.
inline void set_replaces_until(Sibling& sibling, WallTime until) {
  ByteWriter out(3 + sizeof(std::uint32_t));
  out.number(kReplacesAllTag);
  out.number(std::uint16_t{sizeof(std::uint32_t)});
  out.number(static_cast<std::uint32_t>(until.millis / 1000));
  sibling.items += out.take();
}

// 0: it has no such item.
inline WallTime replaces_until(const Sibling& sibling) {
  for (ByteReader in(sibling.items); in.ok() && in.left() > 0;) {
    const auto tag = in.number<std::uint8_t>();
    ByteReader item(in.raw(in.number<std::uint16_t>()));
    if (tag == kReplacesAllTag) return {std::int64_t{item.number<std::uint32_t>()} * 1000};
  }
  return {};
}

}  // namespace parley::replication
