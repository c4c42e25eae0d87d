#include "replication/version/plain_record.h"

#include <cstring>

#include "base/codec.h"
#include "replication/version/context_token.h"
#include "replication/version/set_format.h"

namespace parley::replication {

std::optional<PlainRecord> PlainRecord::view(ByteView record) {
  ByteReader in(record);
  if (in.number<std::uint8_t>() != kSetFormat) return std::nullopt;
  const auto actors = in.number<std::uint32_t>();
  const ByteView all = in.raw(actors * kEntryBytes);
  if (in.number<std::uint32_t>() != 1 || token_bytes(actors) > kMaxReadTokenBytes)
    return std::nullopt;
  PlainRecord out{record.substr(sizeof(kSetFormat), sizeof(actors) + all.size())};
  const auto index = in.number<std::uint32_t>();
  out.dot.counter = in.number<std::uint64_t>();
  const auto flags = in.number<std::uint8_t>();
  if ((flags & kFlagOp) != 0) in.raw(sizeof(OpId));
  if ((flags & kFlagStamp) != 0) out.stamp = in.number<std::uint64_t>();
  if ((flags & ~(kFlagOp | kFlagStamp)) != 0 || in.number<std::uint16_t>() != 0)
    return std::nullopt;
  out.value = in.sized();
  if (!in.complete() || index >= actors) return std::nullopt;
  const char* const entry = all.data() + index * kEntryBytes;
  Actor& actor = out.dot.actor;
  std::memcpy(actor.storage.octets.data(), entry, sizeof(StorageId));
  std::memcpy(&actor.epoch, entry + sizeof(StorageId), sizeof(actor.epoch));
  return out;
}

Bytes PlainRecord::context_head() const {
  if (stamp == 0) return {static_cast<char>(kContextFormat)};
  ByteWriter out(sizeof(kStampedContextFormat) + sizeof(stamp));
  out.number(kStampedContextFormat);
  out.number(stamp);
  return out.take();
}

}  // namespace parley::replication
