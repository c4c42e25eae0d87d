// Flat Cap'n Proto messages for this floor's codecs; included by *_codec.cpp only.
#pragma once

#include <capnp/message.h>

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"
#include "runtime/kj/flat_message.h"

namespace parley::membership {

using runtime::flat_bytes;

// Without the zeros at the ends of its structs: whatever is missing there reads as zero.
template <typename Root>
Bytes short_flat_bytes(typename Root::Builder root) {
  const auto words = capnp::canonicalize(root.asReader());
  ByteWriter out(words.size() * sizeof(capnp::word) + 8);
  out.number(std::uint32_t{0});  // one segment
  out.number(static_cast<std::uint32_t>(words.size()));
  const auto bytes = words.asBytes();
  out.raw({reinterpret_cast<const char*>(bytes.begin()), bytes.size()});
  return out.take();
}

// `read(Message::Reader)` gives a std::optional, and a malformed message gives nullopt.
template <typename Message, typename Read>
auto read_flat(ByteView bytes, Read read) {
  return runtime::read_flat<Message>(bytes, read, [](const char*) { return std::nullopt; });
}

inline std::uint64_t id_half(ByteView sixteen, std::size_t at) {
  return ByteReader(sixteen.substr(at, 8)).number<std::uint64_t>();
}
template <typename Id>
Id id_from_halves(std::uint64_t head, std::uint64_t tail) {
  Id id;
  for (std::size_t i = 0; i < 8; ++i) {
    id.octets[i] = static_cast<std::uint8_t>(head >> (8 * i));
    id.octets[8 + i] = static_cast<std::uint8_t>(tail >> (8 * i));
  }
  return id;
}

inline capnp::Data::Reader data_of(ByteView bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}
inline Bytes bytes_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}

}  // namespace parley::membership
