// The rule for several writes of one key in one call: a write that replaces all of its key's values
// supersedes the earlier ones. These are not carried out, and get its result. Carried out beside
// it, they could be missed by the read that it makes first, and so outlive it.
#pragma once

#include <cstddef>
#include <map>
#include <unordered_map>

#include "base/bytes.h"

namespace parley {

// From the index of each superseded write to that of the write whose result it gets.
using Superseded = std::map<std::size_t, std::size_t>;

// Both functions take an index. The keys have to outlive the call.
template <typename KeyOf, typename ReplacesAll>
Superseded find_superseded(std::size_t count, const KeyOf& key_of,
                           const ReplacesAll& replaces_all) {
  Superseded out;
  std::unordered_map<ByteView, std::size_t> last;
  for (std::size_t i = count; i-- > 0;) {
    if (const auto later = last.empty() ? last.end() : last.find(key_of(i)); later != last.end()) {
      out.emplace(i, later->second);
    } else if (replaces_all(i)) {
      last.emplace(key_of(i), i);
    }
  }
  return out;
}

}  // namespace parley
