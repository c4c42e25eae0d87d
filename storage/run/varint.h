// Numbers of variable length (LEB128), in which runs store most of theirs. Pure.
#pragma once

#include <algorithm>
#include <cstring>

#include "base/codec.h"

namespace parley::storage {

template <typename T>
void put_fixed(Bytes& out, const T& value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

inline void put_varint(Bytes& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}

// For a difference that may be negative.
inline void put_zigzag(Bytes& out, std::uint64_t value) {
  put_varint(out, value << 1 ^ -(value >> 63));
}

inline void put_text(Bytes& out, ByteView text) {
  put_varint(out, text.size());
  out += text;
}

inline std::size_t common_prefix(ByteView a, ByteView b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

inline void put_front_coded(Bytes& out, ByteView previous, ByteView text) {
  const std::size_t shared = common_prefix(previous, text);
  put_varint(out, shared);
  put_text(out, text.substr(shared));
}

class VarintReader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  bool has_more() const { return ok() && left() > 0; }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const std::uint64_t byte = number<std::uint8_t>();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  }
  std::uint32_t varint32() { return static_cast<std::uint32_t>(varint()); }
  std::int64_t time() { return static_cast<std::int64_t>(varint()); }
  std::uint64_t zigzag() {
    const std::uint64_t value = varint();
    return value >> 1 ^ -(value & 1);
  }
  ByteView text() { return raw(varint()); }
  // Turns the previous text into the next.
  void front_coded(Bytes& previous) {
    previous.resize(std::min<std::uint64_t>(varint(), previous.size()));
    previous += text();
  }
};

}  // namespace parley::storage
