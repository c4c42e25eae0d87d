// kFlat: the codec of a value that travels as a flat Cap'n Proto message. A struct with a list of
// fields (api/schema/field_list.h) is the whole message, and any other value is its first field.
#pragma once

#include <capnp/message.h>

#include "api/schema/field_codec.h"
#include "api/schema/peer_admin.h"
#include "runtime/kj/flat_message.h"
#include "runtime/rpc/peer_call.h"

namespace parley::api {

template <typename T>
concept HasFieldList = requires {
  wire::FieldList<T>::kNames;
};

inline Error malformed_peer_message(const char* /*flaw*/ = nullptr) {
  return invalid("malformed peer administration message");
}

template <typename Message, typename Fill>
Bytes write_flat(Fill fill) {
  capnp::word scratch[64] = {};
  capnp::MallocMessageBuilder message(scratch);
  fill(message.initRoot<Message>());
  return runtime::flat_bytes(message);
}

template <typename Message, typename T>
Bytes encode_flat(const T& value) {
  return write_flat<Message>([&value](wire::StructBuilder out) {
    if constexpr (HasFieldList<T>) {
      wire::write_fields(value, out);
    } else {
      wire::write_field(value, out, out.getSchema().getFields()[0]);
    }
  });
}

// The rows of all lists are counted before any is read, since a row takes far more memory than it
// need take in the message.
template <typename Message, typename T, std::size_t kMaxRows, bool (*kIsValid)(const T&)>
Result<T> decode_flat(ByteView bytes) {
  const auto read = [](const wire::StructReader& in) -> Result<T> {
    std::size_t rows = 0;
    for (const wire::Field field : in.getSchema().getFields()) {
      if (field.getType().isList()) rows += in.get(field).as<capnp::DynamicList>().size();
    }
    if (rows > kMaxRows) return malformed_peer_message();
    T value{};
    if constexpr (HasFieldList<T>) {
      value = wire::read_fields<T>(in);
    } else {
      wire::read_field(in.get(in.getSchema().getFields()[0]), value);
    }
    return kIsValid(value) ? Result<T>(std::move(value)) : malformed_peer_message();
  };
  return runtime::read_flat<Message>(bytes, read, malformed_peer_message);
}

template <typename T>
bool is_always_valid(const T& /*value*/) {
  return true;
}

template <typename Message, typename T, std::size_t kMaxRows = kMaxPeerRows,
          bool (*kIsValid)(const T&) = is_always_valid<T>>
inline constexpr runtime::Codec<T> kFlat{encode_flat<Message, T>,
                                         decode_flat<Message, T, kMaxRows, kIsValid>};

}  // namespace parley::api
