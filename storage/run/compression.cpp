#include "storage/run/compression.h"

#include <lz4.h>

#include "base/units.h"

namespace parley::storage {

constexpr std::size_t kMaxBytesToCompress = 8_MiB;  // the buffer is as large

ByteView compress_values(ByteView plain, Bytes& buffer) {
  if (plain.size() > kMaxBytesToCompress) return plain;
  const int size = static_cast<int>(plain.size()), bound = LZ4_compressBound(size);
  if (std::ssize(buffer) < bound) buffer.resize(static_cast<std::size_t>(bound));
  const int stored = LZ4_compress_default(plain.data(), buffer.data(), size, bound);
  if (stored <= 0 || stored >= size - size / 16) return plain;
  return {buffer.data(), static_cast<std::size_t>(stored)};
}

std::optional<ByteView> decompress_values(ByteView stored, std::size_t plain_bytes,
                                          std::size_t wanted, Bytes& buffer) {
  if (stored.size() == plain_bytes) return stored.substr(0, wanted);
  if (plain_bytes > kMaxBytesToCompress) return std::nullopt;
  if (buffer.size() < wanted) buffer.resize(wanted);
  const int size = static_cast<int>(wanted);
  const int got = LZ4_decompress_safe_partial(stored.data(), buffer.data(),
                                              static_cast<int>(stored.size()), size, size);
  return got == size ? std::optional(ByteView(buffer.data(), wanted)) : std::nullopt;
}

}  // namespace parley::storage
