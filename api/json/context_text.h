// A context as text, in HTTP, on the Redis port and on the command line. Pure.
#pragma once

#include <optional>
#include <string_view>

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

}  // namespace parley::api
