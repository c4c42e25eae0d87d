// For tests of how much room data takes.
#pragma once

#include <dirent.h>
#include <sys/stat.h>
#include <algorithm>
#include <cstring>
#include <memory>
#include <string>

#include "base/check.h"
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

// Of all files, also in folders. Tests ask thousands of times, and std::filesystem is slow.
inline std::uint64_t bytes_under(const std::string& directory) {
  std::uint64_t sum = 0;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(opendir(directory.c_str()), closedir);
  PARLEY_CHECK(folder != nullptr);
  while (const dirent* entry = readdir(folder.get())) {
    struct stat file {};
    if (entry->d_name[0] == '.' || fstatat(dirfd(folder.get()), entry->d_name, &file, 0) != 0)
      continue;
    sum += S_ISDIR(file.st_mode) ? bytes_under(directory + "/" + entry->d_name)
                                 : static_cast<std::uint64_t>(file.st_size);
  }
  return sum;
}

}  // namespace parley
