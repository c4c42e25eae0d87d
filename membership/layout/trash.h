// What gives way in the trash. Pure.
//
// Dropped keyspaces never do. Of the truncations of one name, the trash keeps the last two that
// hold keys and the largest of the earlier ones. So a truncation that is repeated does not undo the
// way back from the first, and a cache that is flushed every hour fills no disk. When the whole
// trash is full, empty truncations go first, and the last one of each name goes last.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "membership/layout/layout.h"

namespace parley::membership {

inline constexpr std::size_t kMaxTrash = 32;
inline constexpr std::size_t kMaxTruncations = 3;  // of one name, that hold keys

// What the members have said of keyspaces before an edit, and what that edit has erased.
struct TrashAccount {
  // By number, in any unit. 0: all members have answered, and none holds anything of it.
  std::map<std::uint32_t, std::uint64_t> sizes = {};
  std::set<std::uint32_t> live = {};        // they were not in the trash, and may have grown since
  std::vector<KeyspaceRecord> erased = {};  // those that may have held keys

  bool is_empty(const KeyspaceRecord& keyspace) const;
};

std::size_t trash_size(const Layout& layout);
// Whether the next edit of the trash may depend on sizes, if it adds so many keyspaces.
bool needs_sizes(const Layout& layout, std::size_t added);
// To be called when the keyspace `added` has entered the trash. False: the trash is too full.
bool make_room_in_trash(Layout& layout, std::uint32_t added, TrashAccount& account);

}  // namespace parley::membership
