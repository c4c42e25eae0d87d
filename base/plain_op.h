// The op-ids of plain writes, whose context was read by Parley and not by their caller. Pure.
//
// Such a context says nothing of what the caller knew, from which two rules follow. Equal plain
// puts leave one value in any order, so readers see concurrent ones as one. And a repeat of a plain
// write is no new write, although its new context covers the first attempt.
//
// The id has a constant in bytes 0 to 3. If Parley draws it for a put, bytes 4 to 7 are a digest of
// the value, by which even a record without its values shows the equal ones.
#pragma once

#include <algorithm>

#include "base/hash.h"
#include "base/ids.h"

namespace parley {

inline constexpr ByteView kPlainOpPrefix = "\xd7\x1a\x9e\x5c";
inline constexpr std::size_t kPlainOpSharedBytes = 8;  // which equal puts have in common

inline bool is_plain_op(const OpId& op) { return op.view().starts_with(kPlainOpPrefix); }

inline OpId make_plain_op(ByteView value, OpId random) {
  std::ranges::copy(kPlainOpPrefix, random.octets.begin());
  std::uint64_t digest = hash64(value);
  for (std::size_t i = kPlainOpPrefix.size(); i < kPlainOpSharedBytes; ++i, digest >>= 8U)
    random.octets[i] = static_cast<std::uint8_t>(digest);
  return random;
}

// The id under which a plain write with its caller's own id is sent. It is equal to no other put.
inline OpId plain_op_of(const OpId& own) {
  const Bytes hashed = mac128(own.view(), kPlainOpPrefix);
  return make_plain_op(own.view(), OpId::from_bytes(hashed).value_or(own));
}

}  // namespace parley
