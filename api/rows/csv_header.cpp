// Which columns a record names, if it is a header.
#include <algorithm>
#include <set>
#include <utility>

#include "api/rows/csv_layout.h"
#include "api/rows/foreign_fields.h"
#include "api/rows/json_rows.h"
#include "base/text.h"

namespace parley::api {
namespace {

// Joined files have a byte order mark in front of each header, and of its quotes.
std::string_view bare_name(std::string_view cell) {
  if (cell.starts_with(kByteOrderMark)) cell.remove_prefix(kByteOrderMark.size());
  cell = trimmed(cell);
  const bool is_quoted = cell.size() > 1 && cell.front() == '"' && cell.back() == '"';
  return is_quoted ? cell.substr(1, cell.size() - 2) : cell;
}

// Also finds "value_base64" where it was retyped as "value base64".
std::size_t place_of_words(const std::vector<std::string>& names, std::string_view wanted) {
  const auto is_same = [](char a, char b) { return (a == ' ' ? '_' : a) == b; };
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (std::ranges::equal(names[i], wanted, is_same)) return i;
  }
  return CsvField::kNowhere;
}

std::size_t place_in(const std::vector<std::string>& names, const std::string& wanted) {
  const auto found = std::ranges::find(names, wanted);
  return found == names.end() ? CsvField::kNowhere
                              : static_cast<std::size_t>(found - names.begin());
}

CsvField field_named(const std::vector<std::string>& names, const std::string& name) {
  const std::string own(export_field_of(name));
  return own.empty() ? CsvField{place_in(names, name)}
                     : CsvField{place_in(names, own), place_of_words(names, own + "_base64")};
}

CsvField field_at(const std::vector<std::string>& names, std::size_t place) {
  if (place >= names.size()) return {};
  const CsvField named = field_named(names, names[place]);
  return named.text == place || named.base64 == place ? named : CsvField{place};
}

std::optional<CsvColumns> table_header(const CsvRecord& record, const TableOptions& table,
                                       CsvColumns out) {
  for (const std::string& name : table.key_columns) {
    if (std::ranges::count(out.names, lower_case(name)) == 0) return std::nullopt;
  }
  out.fields.reserve(record.fields.size());
  for (const std::string& cell : record.fields) out.fields.emplace_back(bare_name(cell));
  return out;
}

bool has_text_marks(const CsvRecord& record) {
  return bare_name(record.cell(0)) == kTextMark + std::string(kCsvColumns[0]);
}

}  // namespace

std::vector<std::string> names_in(const CsvRecord& record) {
  constexpr std::size_t kMaxNameBytes = 512;
  const bool has_marks = has_text_marks(record);
  std::vector<std::string> names;
  names.reserve(record.fields.size());
  for (const std::string& cell : record.fields) {
    std::string_view name = bare_name(cell).substr(0, kMaxNameBytes);
    if (has_marks && name.starts_with(kTextMark)) name.remove_prefix(1);
    names.push_back(lower_case(name));
  }
  return names;
}

std::size_t place_of_column(const CsvColumns& columns, const std::string& name) {
  const std::size_t exact = place_in(columns.fields, name);
  return exact != CsvField::kNowhere ? exact : place_in(columns.names, lower_case(name));
}

std::size_t place_of_expiry(const CsvColumns& columns, const ImportOptions& options) {
  if (options.expiry_field.empty()) return CsvField::kNowhere;
  const std::size_t number = options.places() ? column_number(options.expiry_field) : 0;
  return number > 0 && number <= columns.width ? number - 1
                                               : place_of_column(columns, options.expiry_field);
}

std::optional<CsvColumns> read_header(const CsvRecord& record, const ImportOptions& options) {
  CsvColumns out;
  out.has_text_marks = has_text_marks(record);
  out.names = names_in(record);
  out.width = record.fields.size();
  out.used_width = record.used_width();
  if (options.table) return table_header(record, *options.table, std::move(out));
  const auto places = options.places();
  const bool named = !options.columns.empty() && !places;
  out.key = field_named(out.names, named ? lower_case(options.columns[0]) : "key");
  out.value = field_named(out.names, named ? lower_case(options.columns[1]) : "value");
  if (places && (options.header_line || (out.key.is_found() && out.value.is_found()))) {
    out.key = field_at(out.names, (*places)[0]);
    out.value = field_at(out.names, (*places)[1]);
  }
  if (!out.key.is_found() || !out.value.is_found()) return std::nullopt;
  auto end = out.names.end();
  for (const std::string_view optional : {kTypeColumn, kExpiryColumn}) {
    if (end != out.names.begin() && end[-1] == optional) --end;
  }
  out.is_export = std::equal(out.names.begin(), end, kCsvColumns.begin(), kCsvColumns.end());
  const bool has_own_expiry =
      out.has_base64() && options.expiry_field.empty() && !options.ignores_expiry;
  out.expiry =
      has_own_expiry ? place_of_words(out.names, kExpiryColumn) : place_of_expiry(out, options);
  out.type = place_of_words(out.names, kTypeColumn);
  return out;
}

Status check_columns(const CsvColumns& columns, const ImportOptions& options) {
  const auto& names = columns.names;
  const auto twice = [](const std::string& name) {
    return invalid("several columns are named " + shown_field(name) + ": rename them");
  };
  if (!options.expiry_field.empty() && place_of_expiry(columns, options) == CsvField::kNowhere)
    return invalid("there is no column " + shown_field(options.expiry_field));
  if (!options.table) {
    for (std::size_t place = 0; place < names.size(); ++place) {
      const bool is_read =
          place == columns.key.text || place == columns.value.text || place == columns.expiry;
      if (is_read && !options.places() && std::ranges::count(names, names[place]) > 1)
        return twice(names[place]);
      if (!is_read && columns.expiry == CsvField::kNowhere && !options.ignores_expiry &&
          suggests_expiry(names[place]))
        return unread_expiry(names[place], options);
    }
    return Done{};
  }
  std::set<std::string_view> seen;
  for (const std::string& name : columns.fields) {
    if (!name.empty() && !seen.insert(name).second) return twice(name);
  }
  for (const auto* wanted : {&options.table->key_columns, &options.table->json_columns}) {
    for (const std::string& name : *wanted) {
      const auto count = seen.contains(name) ? 1 : std::ranges::count(names, lower_case(name));
      if (count != 1)
        return count > 1 ? twice(name) : invalid("there is no column " + shown_field(name));
    }
  }
  return Done{};
}

}  // namespace parley::api
