#include "api/rows/json_rows.h"

#include <algorithm>
#include <utility>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "api/rows/foreign_fields.h"
#include "api/rows/table_rows.h"
#include "base/text.h"

namespace parley::api {
namespace {

void add_value(Row& row, TypedValue one, const std::optional<Expiry>& expiry = {}) {
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    if (row.values[i] == one.value && row.types[i] == one.type && row.expiries[i] == expiry) return;
  }
  row.values.push_back(std::move(one.value));
  row.types.push_back(one.type);
  row.expiries.push_back(expiry);
}

Status take_values(const Json& json, bool is_foreign, const std::optional<Expiry>& common,
                   Row& row) {
  const auto several = json.find("values");
  auto one = take_value(json, is_foreign);
  if (!one) return one.error();
  if (one->has_value() == (several != json.end())) return invalid("a value is wanted, or values");
  if (*one) {
    add_value(row, std::move(**one), common);
    return Done{};
  }
  if (!several->is_array() || several->empty()) return invalid("values must be a list");
  for (const Json& item : *several) {
    if (!item.is_object()) return invalid("each of the values must be an object with a value");
    if (!is_foreign && item.contains("siblings")) {
      if (Status typed = check_type_field(item); !typed) return typed;
    }
    auto value = take_value(item, is_foreign);
    if (!value) return value.error();
    if (!*value) return invalid("each of the values must be an object with a value");
    const auto own = take_expiry(item);
    if (!own) return own.error();
    add_value(row, std::move(**value), *own ? *own : common);
  }
  return Done{};
}

// Of a field that the option names. A number keeps its digits if the parser has kept them.
Result<Bytes> picked_bytes(const Json& json, const std::string& name) {
  const auto field = json.find(name);
  if (field != json.end() && (field->is_number_integer() || field->is_binary()))
    return plain_text(*field);
  const std::string own(export_field_of(name));
  auto bytes = take_bytes(json, own.empty() ? name : own);
  if (!bytes) return bytes.error();
  std::optional<Bytes>& found = *bytes;
  if (found) return std::move(*found);
  return invalid(own == "key" ? "there is no key" : "the line has no field " + shown_field(name));
}

Status check_fields(const Json& json, const ImportOptions& options) {
  if (Status typed = check_type_field(json); !typed) return typed;
  for (const auto& [name, value] : json.items()) {
    if (is_row_field(name)) continue;
    return invalid(unknown_field_text(name) + ": " + options.spell("columns", "NAME,NAME") +
                   " picks two fields and ignores the others" + options.table_advice());
  }
  return Done{};
}

Result<Row> json_row(const Json& json, const std::optional<Expiry>& expiry,
                     const ImportOptions& options) {
  if (!json.is_object()) return invalid("an object with a key and a value is wanted");
  const bool picks = !options.columns.empty();
  if (const Status own = picks ? Done{} : check_fields(json, options); !own) return own.error();
  auto key = picked_bytes(json, picks ? options.columns[0] : "key");
  if (!key) return key.error();
  if (key->empty()) return invalid("there is no key");
  Row row{0, std::move(*key), {}, {}};
  if (!options.has_own_fields()) {
    auto value = picked_bytes(json, options.columns[1]);
    if (!value) return value.error();
    add_value(row, {std::move(*value)}, expiry);
  } else if (const Status taken = take_values(json, picks, expiry, row); !taken) {
    return taken.error();
  }
  return row;
}

class JsonRows final : public RowReader {
 public:
  // Where unknown fields are refused, a misspelt name shows by itself.
  explicit JsonRows(ImportOptions options)
      : options_(std::move(options)),
        awaits_expiry_(!options_.expiry_field.empty() &&
                       (options_.table || !options_.columns.empty())) {}

  void add(ByteView text) override { items_.add(text); }
  void end() override {
    items_.end();
    has_ended_ = true;
  }
  std::optional<Row> next() override {
    auto row = read_row();
    if (row && !row->wrong.empty() && place_in_line_ > 1)
      row->wrong += " (object " + std::to_string(place_in_line_) + " of this line)";
    if (row && row->expiry_of(0)) awaits_expiry_ = false;
    if (row && row->wrong.empty()) has_sound_row_ = true;
    if (row || !has_ended_ || !has_sound_row_ || !std::exchange(awaits_expiry_, false)) return row;
    return wrong_row(line_, doubt("no row has an expiry in " + shown_field(options_.expiry_field) +
                                  ": check this name, or leave out the option"));
  }

 private:
  std::optional<Row> read_row() {
    while (const auto item = items_.next()) {
      place_in_line_ = std::exchange(line_, item->line) == item->line ? place_in_line_ + 1 : 1;
      if (options_.table) return row_at(item->line, json_table_row(*item, options_));
      auto json = parse_item(*item, options_.max_line_values,
                             options_.has_own_fields() ? parse_json : parse_exact_json);
      std::optional<Expiry> expiry;
      const auto is_wanted = json ? adopt_fields(*json, options_, expiry, database_) : json.error();
      if (!is_wanted) return wrong_row(item->line, is_wanted.error());
      if (*is_wanted) return row_at(item->line, json_row(*json, expiry, options_));
    }
    return std::nullopt;
  }

  const ImportOptions options_;
  bool awaits_expiry_, has_sound_row_ = false, has_ended_ = false;
  std::size_t line_ = 0, place_in_line_ = 0;  // These are of the latest object.
  JsonItems items_;
  std::optional<std::uint64_t> database_;
};

}  // namespace

bool begins_as_json(ByteView start) {
  const std::string_view text = trimmed(start);
  if (text.find_first_of("{[") != 0) return false;
  if (Json::accept(first_line_of(text)) || Json::accept(text)) return true;
  const std::string_view inner = text.starts_with('[') ? trimmed(text.substr(1)) : text;
  if (!inner.starts_with('{') || !trimmed(inner.substr(1)).starts_with('"')) return false;
  JsonItems items;
  items.add(text);
  const auto first = items.next();
  return !first || !first->is_alone;
}

bool is_row_field(std::string_view name) {
  return std::find(kJsonFields.begin(), kJsonFields.end(), name) != kJsonFields.end();
}

std::string shown_field(std::string_view name) { return "'" + key_text(name.substr(0, 64)) + "'"; }

std::string unknown_field_text(std::string_view name) {
  return "the field " + shown_field(name) + " is not known";
}

Result<std::unique_ptr<RowReader>> read_json_rows(ByteView start, const ImportOptions& options) {
  if (options.places() && !trimmed(start).empty()) {
    return invalid("this is JSON, whose fields have no numbers: say " +
                   options.spell("columns", "NAME,NAME"));
  }
  const auto& table = options.table;
  if ((options.null_text || (table && table->json_columns.size() + table->names.size() > 0)) &&
      !trimmed(start).empty())
    return invalid("this is JSON, which has its own names and types: leave out the options of CSV");
  return std::unique_ptr<RowReader>(std::make_unique<JsonRows>(options));
}

}  // namespace parley::api
