// For tests of how much room data takes.
#pragma once

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "base/random.h"

namespace parley {

// A value that takes its size on the disk, unless it shares a block with one of the same seed.
inline Bytes incompressible(std::size_t bytes, std::uint64_t seed = 0) {
  Random random(seed);
  Bytes out(bytes, '\0');
  for (std::size_t at = 0; at < bytes; at += 8) {
    const std::uint64_t word = random.next();
    std::memcpy(&out[at], &word, std::min<std::size_t>(8, bytes - at));
  }
  return out;
}

// Of all files, which must not change meanwhile.
inline std::uint64_t bytes_under(const std::string& directory) {
  std::uint64_t sum = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (entry.is_regular_file()) sum += entry.file_size();
  }
  return sum;
}

}  // namespace parley
