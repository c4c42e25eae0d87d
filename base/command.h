// Commands on one key and their replies, as every protocol carries them. values/table.h says which
// commands there are.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/bytes.h"

namespace parley {

// The numbers are stored: never renumber, only add.
enum class ValueType : std::uint8_t {
  String = 0,
  Hash = 1,
  Set = 2,
  Counter = 3,
  CrdtSet = 4,
  CrdtMap = 5,
};
inline constexpr ValueType kMaxValueType = ValueType::CrdtMap;
// Concurrent values of such a type merge into one.
constexpr bool is_crdt(ValueType type) { return type >= ValueType::Counter; }

// The name in any case, then the arguments. The key is not among them: {"HSET", "name", "Ann"}.
using Command = std::vector<Bytes>;

struct CommandReply {
  // The numbers are stored and travel.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"  // g++ overlooks that Status is scoped here
  enum class Kind : std::uint8_t { Nil, Integer, String, Status, Error, Array, Map, Set };
#pragma GCC diagnostic pop
  static constexpr int kMaxDepth = 16;

  Kind kind = Kind::Nil;
  std::int64_t integer = 0;
  Bytes text = {};                       // an error begins with its class: "WRONGTYPE ..."
  std::vector<CommandReply> items = {};  // of a map: names and values in turn
  // A script's string may have a type of RESP3: "," for a double, "(" for a big number, or "=" and
  // the format of a verbatim string. All other protocols carry only the text.
  std::array<char, 4> resp3_type = {};
  bool operator==(const CommandReply&) const = default;
};

}  // namespace parley
