// The headers of Cap'n Proto before 1.0 compare a C string with a kj::StringPtr in an order that
// newer compilers no longer reverse. The build includes this file ahead of those headers.
#pragma once
#if __cplusplus >= 202002L  // Targets of a project that embeds Parley may have an older standard.
#include <concepts>

namespace kj {

class StringPtr;

// As a template, this needs no definition of the class yet.
template <std::same_as<StringPtr> Text>
bool operator==(const char* left, const Text& right) {
  return right.operator==(Text(left));
}

}  // namespace kj
#endif
