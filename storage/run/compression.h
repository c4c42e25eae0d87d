// LZ4 for the values in runs. Pure; any thread.
#pragma once

#include <optional>

#include "base/bytes.h"

namespace parley::storage {

// Both give a part of `buffer`, or their input where compression saves nothing. So bytes are
// compressed exactly if they are fewer than the plain ones.
ByteView compress_values(ByteView plain, Bytes& buffer);
// The first `wanted` of `plain_bytes`; nullopt: they have rotted.
std::optional<ByteView> decompress_values(ByteView stored, std::size_t plain_bytes,
                                          std::size_t wanted, Bytes& buffer);

}  // namespace parley::storage
