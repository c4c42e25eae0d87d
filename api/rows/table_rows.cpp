#include "api/rows/table_rows.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/rows/foreign_fields.h"
#include "api/rows/json_rows.h"
#include "base/text.h"

namespace parley::api {
namespace {

// An item of DynamoDB has at most 400 kB, and so fewer.
constexpr std::size_t kMaxTableValues = 500'000;

// Escapes can make a text six times as long, so one that no value can hold is cut off first.
void append_string(std::string_view text, std::string& out) {
  out += json_text(text.substr(0, kMaxRowValueBytes));
}

// It stops soon after `out` has become too large for a value. The parser bounds the depth of these
// recursions.
void append_exact(const Json& json, std::string& out) {
  if (out.size() > kMaxRowValueBytes) return;
  if (json.is_binary()) {
    out.append(json.get_binary().begin(), json.get_binary().end());
  } else if (json.is_structured()) {
    out += json.is_object() ? '{' : '[';
    for (auto at = json.begin(); at != json.end() && out.size() <= kMaxRowValueBytes; ++at) {
      if (at != json.begin()) out += ',';
      if (json.is_object()) {
        append_string(at.key(), out);
        out += ':';
      }
      append_exact(*at, out);
    }
    out += json.is_object() ? '}' : ']';
  } else if (json.is_string()) {
    append_string(json.get_ref<const std::string&>(), out);
  } else {
    out += json_text(json);
  }
}

bool drop_dynamodb_type(Json& attribute);

// `type` is a descriptor of DynamoDB. Its binary values are base64 already.
bool make_plain(const std::string& type, Json& value) {
  if (type == "S" || type == "B") return value.is_string();
  if (type == "BOOL") return value.is_boolean();
  if (type == "NULL") return std::exchange(value, nullptr) == true;
  if (type == "N") {
    if (!value.is_string()) return false;
    const std::string text = value.get<std::string>();
    value = literal_json(text);
    return text.find_first_not_of("0123456789+-.eE") == text.npos && Json::accept(text);
  }
  if (type == "M" ? !value.is_object() : !value.is_array()) return false;
  if (type == "M" || type == "L")
    return std::all_of(value.begin(), value.end(), drop_dynamodb_type);
  const auto make_member_plain = [&type](Json& one) { return make_plain(type.substr(0, 1), one); };
  return (type == "SS" || type == "NS" || type == "BS") &&
         std::all_of(value.begin(), value.end(), make_member_plain);
}

// {"N":"7"} becomes 7. False: it is no attribute.
bool drop_dynamodb_type(Json& attribute) {
  if (!attribute.is_object() || attribute.size() != 1) return false;
  const std::string type = attribute.begin().key();
  Json value = std::move(attribute.front());
  attribute = std::move(value);
  return make_plain(type, attribute);
}

// The case of letters counts only among several names that are otherwise equal.
std::size_t place_of_field(const Json::object_t& fields, const std::string& name) {
  auto found = fields.find(name);
  const auto is_like = [&name](const auto& one) {
    return lower_case(one.first) == lower_case(name);
  };
  if (found == fields.end()) found = std::find_if(fields.begin(), fields.end(), is_like);
  return static_cast<std::size_t>(found - fields.begin());
}

}  // namespace

std::string plain_text(const Json& json) {
  std::string text = json.is_string() ? json.get<std::string>() : "";
  if (!json.is_string()) append_exact(json, text);
  return text;
}

Result<Row> table_row(const Json::object_t& fields, const ImportOptions& options) {
  const TableOptions& table = options.table.value();
  std::vector<std::string> texts;
  std::vector<bool> is_in_key(fields.size());
  for (const std::string& name : table.key_columns) {
    const std::size_t place = place_of_field(fields, name);
    if (place == fields.size()) return invalid("the line has no field " + shown_field(name));
    const Json& cell = fields.data()[place].second;
    const std::string& text = texts.emplace_back(plain_text(cell));
    if (cell.is_null() || (!cell.is_string() && text.find_first_of("[{") == 0)) {
      return invalid("the key's column " + shown_field(name) +
                     (cell.is_null() ? " is null" : " holds a list or an object"));
    }
    if (text.size() > kMaxRowKeyBytes) return too_large_row();
    // In a file of JSON the point of a number is a decimal point, but the number may be rounded.
    const bool is_checked =
        cell.is_string() || !table.json_columns.empty() || text.find_first_of("eE") != text.npos;
    const Status clear = is_checked ? table.check_cell(texts.size() - 1, text) : Done{};
    if (!clear) return doubt(clear.error().message);
    is_in_key[place] = true;
  }
  auto key = table.make_key(texts);
  if (!key) return key.error();
  Bytes value = "{";
  std::size_t place = 0;
  for (const auto& [name, cell] : fields) {
    if (is_in_key[place++]) continue;
    if (value.size() > 1) value += ',';
    append_string(name, value);
    append_exact(cell, value += ':');
    if (value.size() >= kMaxRowValueBytes) return too_large_row();
  }
  Row row{0, std::move(*key), {value + '}'}, {}};
  if (!options.expiry_field.empty()) place = place_of_field(fields, options.expiry_field);
  if (place == fields.size() || fields.data()[place].second.is_null()) return row;
  const auto expiry =
      read_any_expiry(options.expiry_field, plain_text(fields.data()[place].second), options);
  if (!expiry) return expiry.error();
  row.expiries = {*expiry};
  return row;
}

Result<Row> json_table_row(const JsonItem& item, const ImportOptions& options) {
  auto json = parse_item(item, kMaxTableValues, parse_exact_json);
  if (!json) return json.error();
  if (!json->is_object()) return invalid("an object is wanted");
  const bool is_item = json->size() == 1 && json->contains("Item") && json->front().is_object();
  auto& fields = (is_item ? json->front() : *json).get_ref<Json::object_t&>();
  for (auto& [name, attribute] : fields) {
    if (is_item && !drop_dynamodb_type(attribute))
      return invalid("the attribute " + shown_field(name) + " is not as DynamoDB exports it");
  }
  return table_row(fields, options);
}

Result<Json> json_cell(const std::string& column, std::string_view text) {
  const std::string word = lower_case(trimmed(text.substr(0, 8)));
  if (word.size() == trimmed(text).size() && (word == "true" || word == "false"))
    return Json(word == "true");
  auto json = parse_exact_json(text, kMaxTableValues);
  if (json && !json->is_structured()) return json;
  if (json) return literal_json(plain_text(*json));
  if (json.error().code == ErrorCode::TooLarge || Json::accept(text))
    return invalid("the column " + shown_field(column) + ": " + json.error().message);
  return invalid("the column " + shown_field(column) + " is to be JSON, but holds " +
                 shown_field(text));
}

}  // namespace parley::api
