// JSON text in two steps. A draft is that text, except that control characters and all beyond ASCII
// stand in its strings as they are. So it is about as large as its values, while the text may be
// six times that, and it can be escaped a piece at a time. The text is the same as the library's,
// which can only write it whole, and calls snprintf for each such character. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/json/result_json.h"

namespace parley::api {

std::string json_draft(const Json& json);

enum class JsonCharset : std::uint8_t { Utf8, Ascii };

// Appends the text of the draft's first characters until `out` has about `max_size` bytes. Returns
// how many bytes of the draft that were.
std::size_t escape_draft(std::string_view draft, JsonCharset charset, std::size_t max_size,
                         std::string& out);

}  // namespace parley::api
