// KeyState: one key as commands see and change it. A value; pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/command.h"
#include "base/cpu_time.h"
#include "base/expiry.h"
#include "base/units.h"

namespace parley::values {

// Tokens and ids stay below this.
inline constexpr std::uint64_t kMaxToken = std::uint64_t{1} << 62;

// What a command has done to a CRDT. Its new value cannot tell that: to set a field is not the same
// as to add the difference. A counter is a map with one field, whose name is empty, and a set is a
// map whose values are empty.
struct CrdtEdit {
  enum class Kind : std::uint8_t { Set, Add, Remove };
  Kind kind = Kind::Set;
  Bytes field = {};
  Bytes value = {};         // of Set
  std::int64_t amount = 0;  // of Add
};

struct KeyState {
  // Given by the caller.
  ByteView key;
  WallTime now = {};
  Expiry default_expiry = {};  // for a value that is set or created without an expiry
  std::size_t max_value_bytes = 1_MiB;
  std::uint64_t seed = 0;
  // Of the live values. Several are a conflict: `value` is the one that expires last then.
  std::vector<std::string> versions = {};
  std::uint64_t change_tag = 0;              // differs after every write, delete, touch and expiry
  Duration (*cpu_time)() = thread_cpu_time;  // only to stop scripts: see script/sandbox.h

  // Changed by commands.
  std::optional<Bytes> value = {};  // nullopt: absent, deleted or expired
  ValueType type = ValueType::String;
  WallTime expires = {};    // 0: never
  std::uint64_t fence = 0;  // the highest fencing token that has written; it outlives the value
  // Above every token and id that this key has given, and at least the clock's milliseconds times
  // 2^16. A command that writes may raise it to the last number that it gives.
  std::uint64_t token = 1;

  // What the commands have done.
  enum class Change : std::uint8_t { None, Expiry, Value };  // Value: written or deleted
  Change change = Change::None;
  bool used_clock = false;  // the result is only right if `now` is
  std::size_t work = 0;     // in bytes copied or their like
  Duration script_time = {};
  std::vector<CrdtEdit> edits = {};  // in their order
};

}  // namespace parley::values
