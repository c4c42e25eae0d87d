// RepeatedKeys: finds the earlier line of an import that gave a key another value. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/rows/formats.h"
#include "base/bytes.h"

namespace parley::api {

class RepeatedKeys {
 public:
  // It remembers at least so many of the latest keys, and at most twice as many.
  static constexpr std::size_t kRemembered = 100'000;

  // That line, or 0 if none is remembered.
  std::size_t add(std::size_t line, ByteView key, const std::vector<Bytes>& values);

 private:
  struct Seen {
    std::uint64_t values_hash = 0;
    std::size_t line = 0, other_line = 0;
  };
  std::unordered_map<std::uint64_t, Seen> newer_, older_;  // by the hash of the key
};

inline std::string repeated_key_text(std::size_t earlier_line, const ImportOptions& options) {
  return "the key has another value in line " + std::to_string(earlier_line) +
         ": make the keys distinct, or drop all but the last row of each with " +
         (options.before_name.empty() ? "replace and last_wins" : "--replace --last-wins");
}

}  // namespace parley::api
