// The constants of encoded version sets and contexts (docs/internals/formats.md).
#pragma once

#include <cstddef>
#include <cstdint>

namespace parley::replication {

inline constexpr std::uint8_t kSetFormat = 1;
inline constexpr std::uint8_t kContextFormat = 1;
inline constexpr std::uint8_t kStampedContextFormat = 2;
inline constexpr std::uint8_t kRetriesFormat = 3;  // The set or context ends with a retry log.
inline constexpr std::uint8_t kOwnDotsFormat = 4;  // Single dots come before a context.
inline constexpr std::uint8_t kFlagTombstone = 1;
inline constexpr std::uint8_t kFlagOp = 2;
inline constexpr std::uint8_t kFlagStamp = 4;
inline constexpr std::uint8_t kFlagLongItems = 8;  // Their length takes four bytes instead of two.
inline constexpr std::uint8_t kFlagsKnown = kFlagTombstone | kFlagOp | kFlagStamp | kFlagLongItems;
// No writer gets so far. Decoders refuse more, so that the next counter cannot wrap around. If a
// write follows a false counter near this one, its record counts as damaged.
inline constexpr std::uint64_t kMaxDotCounter = UINT64_MAX - UINT32_MAX;
// storage id, epoch, counter
inline constexpr std::size_t kEntryBytes = 16 + 8 + 8;

}  // namespace parley::replication
