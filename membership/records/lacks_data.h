// A member that does not serve usually lacks data. But one that has moved after a crash only waits
// to learn that it does not run twice, and says so in an item of its record.
#pragma once

#include "base/items.h"
#include "membership/view.h"

namespace parley::membership {

inline constexpr std::uint8_t kHasDataItem = 6;

inline void mark_has_data(NodeRecord& record) {
  record.items = with_item(record.items, kHasDataItem, "\1");
}
inline bool lacks_data(const NodeRecord& record) {
  return !record.serves && find_item(record.items, kHasDataItem).empty();
}

}  // namespace parley::membership
