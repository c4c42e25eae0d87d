// The rows of JSON Lines, and why a text is not that. Pure.
#pragma once

#include "api/json/result_json.h"
#include "api/rows/rows.h"

namespace parley::api {

// One JSON value. InvalidArgument: why it is none, or why a part of it would be lost.
// TooLarge: it has more than about `max_values` values. The strings of hashes and sets have a
// bound of their own.
Result<Json> parse_json(std::string_view text, std::size_t max_values);
// The same for a hash or set by itself.
Result<Json> parse_value_json(std::string_view text, std::size_t max_values);
// As parse_json(), but a number that is no integer of 64 bits stays as it was written, in a
// literal_json(). No object may have a field twice.
Result<Json> parse_exact_json(std::string_view text, std::size_t max_values);
// JSON that is to be written as it is. It is a binary value, which no text can give.
inline Json literal_json(std::string_view text) { return Json::binary({text.begin(), text.end()}); }

// Whether a file begins with JSON, and not with a cell that has a brace or a bracket.
bool begins_as_json(ByteView start);
// InvalidArgument: it is JSON, but not with an object on each line.
Status check_json_lines(ByteView start);

bool is_row_field(std::string_view name);
std::string shown_field(std::string_view name);
std::string unknown_field_text(std::string_view name);

// As read_rows(), for what can only be JSON Lines.
Result<std::unique_ptr<RowReader>> read_json_rows(ByteView start, const ImportOptions& options);

}  // namespace parley::api
