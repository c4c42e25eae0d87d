// The fields of a plain struct are listed once, and its forms follow from that list: Cap'n Proto
// and the console's facts by field_codec.h, and JSON by api/json/listed_json.h.
//
// A list names all members in the order of their declaration, and does not compile if one is
// missing. The position selects the member. The name is that of the schema's field, with
// `load_bytes` for `loadBytes`.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace parley::client::wire {

// FieldList<T>::visit(value, visitor) calls visitor(position, member) for each member.
template <typename T>
struct FieldList;

#define PARLEY_FIELDS(Type, ...)                             \
  template <>                                                \
  struct FieldList<Type> {                                   \
    static constexpr std::string_view kNames = #__VA_ARGS__; \
    static void visit(auto& whole, const auto& visitor) {    \
      auto& [__VA_ARGS__] = whole;                           \
      visit_members(visitor, __VA_ARGS__);                   \
    }                                                        \
  }

void visit_members(const auto& visitor, auto&... members) {
  std::size_t position = 0;
  (visitor(position++, members), ...);
}

// `names` is the kNames of a list.
std::vector<std::string> split_field_names(std::string_view names);

}  // namespace parley::client::wire

namespace parley::api {
namespace wire = client::wire;  // a node uses the same lists and codec
}
