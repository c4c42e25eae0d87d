#include "base/collection.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/codec.h"

namespace parley {

const char* to_text(ValueType type) {
  switch (type) {
    case ValueType::Hash: return "hash";
    case ValueType::Set: return "set";
    case ValueType::Counter: return "counter";
    case ValueType::CrdtSet: return "crdt-set";
    case ValueType::CrdtMap: return "crdt-map";
    case ValueType::String: break;
  }
  return "string";
}

std::optional<ValueType> parse_value_type(std::string_view text) {
  for (const ValueType type : {ValueType::String, ValueType::Hash, ValueType::Set,
                               ValueType::Counter, ValueType::CrdtSet, ValueType::CrdtMap}) {
    if (text == to_text(type)) return type;
  }
  return std::nullopt;
}

Result<std::vector<ByteView>> decode_collection(ValueType type, ByteView stored) {
  if (type == ValueType::String || type > kMaxValueType) return invalid("not a hash or a set");
  const auto malformed = [type](const char* why) {
    return invalid(std::string("the value is not a valid ") + to_text(type) + ": " + why);
  };
  if (type == ValueType::Counter) {
    std::int64_t number = 0;
    std::from_chars(stored.data(), stored.data() + stored.size(), number);
    if (std::to_string(number) != stored) return malformed("it is no whole number of 64 bits");
    return std::vector{stored};
  }
  if (stored.empty() && !is_crdt(type)) return malformed("it is empty");
  std::vector<ByteView> strings;
  std::optional<ByteView> previous;
  for (ByteReader in(stored); in.left() > 0;) {
    const ByteView name = strings.emplace_back(in.sized());
    if (has_fields(type)) strings.push_back(in.sized());
    if (!in.ok()) return malformed("it is cut short");
    if (previous && (name < *previous || (name == *previous && type != ValueType::CrdtMap)))
      return malformed("its entries are not sorted and unique");
    previous = name;
  }
  return strings;
}

Bytes encode_collection(ValueType type, const std::vector<ByteView>& strings) {
  if (type == ValueType::Counter) return Bytes(strings.at(0));
  const std::size_t step = has_fields(type) ? 2 : 1;
  PARLEY_CHECK(strings.size() % step == 0);
  std::vector<std::size_t> order(strings.size() / step);
  for (std::size_t i = 0; i < order.size(); ++i) order[i] = i * step;
  std::stable_sort(order.begin(), order.end(),
                   [&](std::size_t a, std::size_t b) { return strings[a] < strings[b]; });
  ByteWriter out;
  std::set<std::pair<ByteView, ByteView>> pairs;  // of a map
  for (std::size_t i = 0; i < order.size(); ++i) {
    const bool is_repeated = i + 1 < order.size() && strings[order[i]] == strings[order[i + 1]];
    if (type != ValueType::CrdtMap && is_repeated) continue;
    if (type == ValueType::CrdtMap &&
        !pairs.emplace(strings[order[i]], strings[order[i] + 1]).second)
      continue;
    for (std::size_t part = 0; part < step; ++part) out.sized(strings[order[i] + part]);
  }
  return out.take();
}

}  // namespace parley
