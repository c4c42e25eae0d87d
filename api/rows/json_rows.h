// The rows of JSON, and why a text is not that. Pure.
#pragma once

#include "api/json/json_items.h"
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
// By one of these three. It is a doubt if a mistake may hide where the next item begins.
Result<Json> parse_item(const JsonItem& item, std::size_t max_values,
                        Result<Json> (*parse)(std::string_view, std::size_t) = parse_json);
// A string as it is, and anything else as JSON with all its digits.
std::string plain_text(const Json& json);
// JSON that is to be written as it is. It is a binary value, which no text can give.
inline Json literal_json(std::string_view text) { return Json::binary({text.begin(), text.end()}); }

// Whether a file begins with JSON, and not with a cell that has a brace or a bracket.
bool begins_as_json(ByteView start);

bool is_row_field(std::string_view name);
std::string shown_field(std::string_view name);
std::string unknown_field_text(std::string_view name);

// As read_rows(), for what can only be JSON.
Result<std::unique_ptr<RowReader>> read_json_rows(ByteView start, const ImportOptions& options);

}  // namespace parley::api
