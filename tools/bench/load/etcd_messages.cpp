#include "tools/bench/load/etcd_messages.h"

#include <cstdint>
#include <initializer_list>
#include <utility>

#include "storage/run/varint.h"

namespace parley::bench {
namespace {

constexpr std::size_t kGrpcHeaderBytes = 5;  // "not compressed", and the length
constexpr std::uint64_t kVarintType = 0, kBytesType = 2;
constexpr std::uint64_t kKeyField = 1, kPutValueField = 2, kSerializableField = 7;
constexpr std::uint64_t kPairsField = 2, kPairValueField = 5;

using storage::put_varint;

void append_field(std::uint64_t field, ByteView bytes, Bytes& out) {
  put_varint(out, field << 3 | kBytesType);
  put_varint(out, bytes.size());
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

// These messages have no fields of other types than the two. A varint is found as its bytes.
std::optional<ByteView> find_field(ByteView in, std::uint64_t field,
                                   std::uint64_t type = kBytesType) {
  while (const auto tag = take_varint(in)) {
    const ByteView before = in;
    const auto number = take_varint(in);
    if (!number) break;
    if (type == kVarintType && *tag == field << 3)
      return before.substr(0, before.size() - in.size());
    if ((*tag & 7) == kVarintType) continue;
    if ((*tag & 7) != kBytesType || *number > in.size()) break;
    if (*tag >> 3 == field) return in.substr(0, *number);
    in.remove_prefix(*number);
  }
  return std::nullopt;
}

// In nested messages. Empty: there is none.
ByteView find_varint(ByteView in, std::initializer_list<std::uint64_t> path, std::uint64_t field) {
  for (const std::uint64_t step : path) in = find_field(in, step).value_or("");
  return find_field(in, field, kVarintType).value_or("");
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
    put_varint(out, kSerializableField << 3 | kVarintType);
    put_varint(out, 1);
  }
  return with_length(std::move(out));
}

std::optional<ByteView> etcd_value(ByteView answer) {
  if (answer.size() < kGrpcHeaderBytes) return std::nullopt;
  const auto pair = find_field(answer.substr(kGrpcHeaderBytes), kPairsField);
  return pair ? find_field(*pair, kPairValueField) : std::nullopt;
}

Bytes etcd_txn(ByteView key, ByteView value, ByteView revision) {
  constexpr std::uint64_t kTarget = 2, kTargetMod = 2, kComparedKey = 3, kModRevision = 6;
  constexpr std::uint64_t kRange = 1, kPut = 2, kCompare = 1, kSuccess = 2, kFailure = 3;
  Bytes compare, success, failure, out(kGrpcHeaderBytes, '\0');
  put_varint(compare, kTarget << 3 | kVarintType);
  put_varint(compare, kTargetMod);
  append_field(kComparedKey, key, compare);
  put_varint(compare, kModRevision << 3 | kVarintType);
  compare += revision;
  if (revision.empty()) put_varint(compare, 0);
  append_field(kPut, etcd_put(key, value).substr(kGrpcHeaderBytes), success);
  append_field(kRange, etcd_range(key, false).substr(kGrpcHeaderBytes), failure);
  append_field(kCompare, compare, out);
  append_field(kSuccess, success, out);
  append_field(kFailure, failure, out);
  return with_length(std::move(out));
}

EtcdTxnResult etcd_txn_result(ByteView answer) {
  constexpr std::uint64_t kResponseHeader = 1, kSucceeded = 2, kResponses = 3, kRange = 1;
  constexpr std::uint64_t kRevision = 3, kModRevision = 3;
  if (answer.size() < kGrpcHeaderBytes) return {};
  answer.remove_prefix(kGrpcHeaderBytes);
  if (find_varint(answer, {}, kSucceeded) == "\x01") {
    return {true, find_varint(answer, {kResponseHeader}, kRevision)};
  }
  return {false, find_varint(answer, {kResponses, kRange, kPairsField}, kModRevision)};
}

}  // namespace parley::bench
