// The stored form of hashes and sets: their strings in order, each after its length as a u32.
// Fields and members are sorted and unique, and there is at least one. A CRDT set has the same
// form, but may be empty. A counter is its decimal text, which is its only string. Pure.
//
// A CRDT map has the form of a hash, but may be empty, and repeats a field that has concurrent
// values. The first of these is the one that is shown.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/command.h"
#include "base/result.h"

namespace parley {

// "string", "hash", "set", "counter", "crdt-set" or "crdt-map".
const char* to_text(ValueType type);
std::optional<ValueType> parse_value_type(std::string_view text);

constexpr bool has_fields(ValueType type) {
  return type == ValueType::Hash || type == ValueType::CrdtMap;
}

// The members of a set, or the fields and values of a hash or map in turn. They point into
// `stored`. InvalidArgument for anything but the stored form.
Result<std::vector<ByteView>> decode_collection(ValueType type, ByteView stored);
// Of strings in any order. If a field of a hash is repeated, its last value counts. A map keeps all
// values of a field, in their order.
Bytes encode_collection(ValueType type, const std::vector<ByteView>& strings);

}  // namespace parley
