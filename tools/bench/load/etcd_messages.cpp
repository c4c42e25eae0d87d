#include "tools/bench/load/etcd_messages.h"

#include <cstdint>
#include <utility>

namespace parley::bench {
namespace {

constexpr std::size_t kGrpcHeaderBytes = 5;  // "not compressed", and the length
constexpr std::uint64_t kVarintType = 0, kBytesType = 2;
constexpr std::uint64_t kKeyField = 1, kPutValueField = 2, kSerializableField = 7;
constexpr std::uint64_t kPairsField = 2, kPairValueField = 5;

void append_varint(std::uint64_t number, Bytes& out) {
  for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
  out += static_cast<char>(number);
}

void append_field(std::uint64_t field, ByteView bytes, Bytes& out) {
  append_varint(field << 3 | kBytesType, out);
  append_varint(bytes.size(), out);
  out += bytes;
}

Bytes with_length(Bytes message) {
  std::size_t length = message.size() - kGrpcHeaderBytes;
  for (std::size_t at = kGrpcHeaderBytes - 1; at > 0; --at, length >>= 8) {
    message[at] = static_cast<char>(length);
  }
  return message;
}

std::optional<std::uint64_t> take_varint(ByteView& in) {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const std::uint64_t byte = static_cast<std::uint8_t>(in.front());
    in.remove_prefix(1);
    number |= (byte & 0x7f) << shift;
    if (byte < 0x80) return number;
  }
  return std::nullopt;
}

// These messages have no fields of other types than the two.
std::optional<ByteView> find_field(ByteView in, std::uint64_t field) {
  while (const auto tag = take_varint(in)) {
    const auto number = take_varint(in);
    if (!number) break;
    if ((*tag & 7) == kVarintType) continue;
    if ((*tag & 7) != kBytesType || *number > in.size()) break;
    if (*tag >> 3 == field) return in.substr(0, *number);
    in.remove_prefix(*number);
  }
  return std::nullopt;
}

}  // namespace

Bytes etcd_put(ByteView key, ByteView value) {
  Bytes out(kGrpcHeaderBytes, '\0');
  append_field(kKeyField, key, out);
  append_field(kPutValueField, value, out);
  return with_length(std::move(out));
}

Bytes etcd_range(ByteView key, bool serializable) {
  Bytes out(kGrpcHeaderBytes, '\0');
  append_field(kKeyField, key, out);
  if (serializable) {
    append_varint(kSerializableField << 3 | kVarintType, out);
    append_varint(1, out);
  }
  return with_length(std::move(out));
}

std::optional<ByteView> etcd_value(ByteView answer) {
  if (answer.size() < kGrpcHeaderBytes) return std::nullopt;
  const auto pair = find_field(answer.substr(kGrpcHeaderBytes), kPairsField);
  return pair ? find_field(*pair, kPairValueField) : std::nullopt;
}

}  // namespace parley::bench
