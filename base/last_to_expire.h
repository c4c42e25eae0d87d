// The TTL of a key with several values is that of the one which stays longest. Pure.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

namespace parley {

// Of at least one value. Each has `expires`, where 0 means never.
template <typename Value>
const Value& last_to_expire(const std::vector<Value>& values) {
  return *std::ranges::max_element(values, {}, [](const Value& value) {
    return std::pair(value.expires.millis == 0, value.expires.millis);
  });
}

}  // namespace parley
