// The entries of a hash, set or map, read and changed in their stored form (base/collection.h). The
// key must be absent or of that type. Views point into its value, so they last until that changes.
#pragma once

#include "values/rows.h"

namespace parley::values {

// Members, or fields and values in turn.
std::vector<ByteView> all_strings(KeyState& state);
// The value of a field, or an empty one for a member. nullopt: there is no such entry.
std::optional<ByteView> find_entry(KeyState& state, ByteView name);
std::vector<std::optional<ByteView>> find_entries(KeyState& state, Arguments names);

struct EntryEdit {
  ByteView name;
  std::optional<ByteView> value;  // as above; nullopt removes the entry
  bool keeps_siblings = false;    // In a map, it replaces only the value that is shown.
};
// Counts the entries that were added or removed. The last edit of a name wins, and the key is
// deleted with its last entry, unless it is a CRDT.
std::size_t edit_entries(KeyState& state, ValueType type, std::vector<EntryEdit> edits);

// Whole commands, which check the type themselves: HDEL and SREM, HSCAN and SSCAN.
Reply remove_entries(KeyState& state, ValueType type, Arguments names);
Reply scan_entries(KeyState& state, ValueType type, Arguments arguments);

}  // namespace parley::values
