// Words in a line that somebody typed.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace parley {

// What lies between any of the separators; empty pieces are left out.
inline std::vector<std::string> split(std::string_view text, std::string_view separators) {
  std::vector<std::string> out;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find_first_of(separators, at), text.size());
    if (end > at) out.emplace_back(text.substr(at, end - at));
    at = end + 1;
  }
  return out;
}

}  // namespace parley
