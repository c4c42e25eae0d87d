// The rows of a table: some columns make the key, and the others a JSON object. Numbers are copied
// as text, so they keep all their digits. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "api/json/json_items.h"
#include "api/json/result_json.h"
#include "api/rows/rows.h"

namespace parley::api {

// `fields` may hold literal_json(), and all its strings are UTF-8.
Result<Row> table_row(const Json::object_t& fields, const ImportOptions& options);
// It may be an item of DynamoDB's export.
Result<Row> json_table_row(const JsonItem& item, const ImportOptions& options);
// Of a cell of CSV in one of the json_columns. A list or an object comes as a literal_json(), which
// takes far less memory. InvalidArgument: it is no JSON.
Result<Json> json_cell(const std::string& column, std::string_view text);

}  // namespace parley::api
