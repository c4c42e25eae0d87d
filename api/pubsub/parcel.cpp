#include "api/pubsub/parcel.h"

#include "base/codec.h"

namespace parley::api::pubsub {

constexpr unsigned kIsDatabase = 1, kIsSharded = 2;

Bytes encode_parcel(const Parcel& parcel) {
  ByteWriter out;
  out.number<std::uint64_t>(parcel.generation);
  out.number(parcel.sequence);
  out.number(static_cast<std::uint32_t>(parcel.messages.size()));
  for (const MessagePtr& message : parcel.messages) {
    out.raw(message->scope.rights_id.view());
    out.number(static_cast<std::uint8_t>((message->scope.is_database ? kIsDatabase : 0) |
                                         (message->is_sharded ? kIsSharded : 0)));
    out.sized(message->channel);
    out.sized(message->payload);
  }
  return out.take();
}

Result<Parcel> decode_parcel(ByteView bytes) {
  constexpr const char* kMalformed = "the published messages are malformed";
  ByteReader in(bytes);
  Parcel parcel{in.number<std::uint64_t>(), in.number<std::uint64_t>()};
  const auto count = in.number<std::uint32_t>();
  if (count == 0 || count > kMaxParcelMessages) return invalid(kMalformed);
  parcel.messages.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto id = KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId::octets)));
    if (!id) return invalid(kMalformed);
    const auto flags = in.number<std::uint8_t>();
    const Scope scope{*id, (flags & kIsDatabase) != 0};
    Message message{Bytes(in.sized()), Bytes(in.sized()), scope, (flags & kIsSharded) != 0};
    if (!in.ok() || !check_size(message)) return invalid(kMalformed);
    parcel.messages.push_back(std::make_shared<Message>(std::move(message)));
  }
  return parcel;
}

}  // namespace parley::api::pubsub
