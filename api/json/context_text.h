// A context as text, in HTTP, on the Redis port and on the command line. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "base/at_least.h"
#include "base/bytes.h"
#include "base/text.h"

namespace parley::api {

// The empty context in a header, since curl and some proxies drop headers without a value.
inline constexpr const char* kNoContext = "none";

// nullopt: the text is no context.
inline std::optional<Bytes> context_from_text(std::string_view text) {
  text = trimmed(text);
  return text == kNoContext ? Bytes() : from_base64url(text);
}

// Adds the contexts of a list with commas. The errors are those of check_at_least().
inline Status read_at_least_text(std::string_view list, std::vector<Bytes>& tokens) {
  for (std::size_t begin = 0; begin <= list.size();) {
    const std::size_t end = std::min(list.find(',', begin), list.size());
    const auto token = context_from_text(list.substr(begin, end - begin));
    if (!token)
      return Error{ErrorCode::BadContext, "bad context in at-least: it is not what an answer gave"};
    if (!token->empty()) tokens.push_back(*token);
    if (Status valid = check_at_least(tokens); !valid) return valid;
    begin = end + 1;
  }
  return Done{};
}

}  // namespace parley::api
