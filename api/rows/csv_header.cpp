// Which columns a record names, if it is a header.
#include <algorithm>
#include <set>
#include <utility>

#include "api/rows/csv_layout.h"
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

CsvField field_named(const std::vector<std::string>& names, const std::string& name) {
  const auto place_of = [&names](const std::string& wanted) {
    const auto found = std::find(names.begin(), names.end(), wanted);
    return found == names.end() ? CsvField::kNowhere
                                : static_cast<std::size_t>(found - names.begin());
  };
  const std::string own(export_field_of(name));
  return own.empty() ? CsvField{place_of(name)}
                     : CsvField{place_of(own), place_of_words(names, own + "_base64")};
}

CsvField field_at(const std::vector<std::string>& names, std::size_t place) {
  if (place >= names.size()) return {};
  const CsvField named = field_named(names, names[place]);
  return named.text == place || named.base64 == place ? named : CsvField{place};
}

std::optional<CsvColumns> table_header(const CsvRecord& record, const TableOptions& table,
                                       CsvColumns out) {
  for (const std::string& name : table.key_columns) {
    const auto found = std::ranges::find(out.names, lower_case(name));
    if (found == out.names.end()) return std::nullopt;
    out.key = {static_cast<std::size_t>(found - out.names.begin())};
  }
  out.fields.reserve(record.fields.size());
  for (const std::string& cell : record.fields) out.fields.emplace_back(bare_name(cell));
  return out;
}

}  // namespace

std::optional<CsvColumns> read_header(const CsvRecord& record, const ImportOptions& options) {
  constexpr std::size_t kMaxNameBytes = 512;
  CsvColumns out;
  out.has_text_marks = bare_name(record.cell(0)) == kTextMark + std::string(kCsvColumns[0]);
  out.names.reserve(record.fields.size());
  for (const std::string& cell : record.fields) {
    std::string_view name = bare_name(cell).substr(0, kMaxNameBytes);
    if (out.has_text_marks && name.starts_with(kTextMark)) name.remove_prefix(1);
    out.names.push_back(lower_case(name));
  }
  out.width = record.fields.size();
  out.used_width = record.used_width();
  if (options.table) return table_header(record, *options.table, std::move(out));
  const auto places = options.places();
  const bool named = !options.columns.empty() && !places;
  out.key = field_named(out.names, named ? lower_case(options.columns[0]) : "key");
  out.value = field_named(out.names, named ? lower_case(options.columns[1]) : "value");
  if (places && out.key.is_found() && out.value.is_found()) {
    out.key = field_at(out.names, (*places)[0]);
    out.value = field_at(out.names, (*places)[1]);
  }
  if (!out.key.is_found() || !out.value.is_found()) return std::nullopt;
  auto end = out.names.end();
  for (const std::string_view optional : {kTypeColumn, kExpiryColumn}) {
    if (end != out.names.begin() && end[-1] == optional) --end;
  }
  out.is_export = std::equal(out.names.begin(), end, kCsvColumns.begin(), kCsvColumns.end());
  if (out.has_base64()) out.expiry = place_of_words(out.names, kExpiryColumn);
  out.type = place_of_words(out.names, kTypeColumn);
  return out;
}

Status check_table_header(const std::vector<std::string>& fields, const TableOptions& table) {
  std::set<std::string_view> seen;
  for (const std::string& name : fields) {
    if (!is_utf8(name)) return invalid("the header is no UTF-8: save the file as UTF-8");
    if (!name.empty() && !seen.insert(name).second)
      return invalid("several columns are named " + shown_field(name) + ": rename them");
  }
  for (const std::string& name : table.json_columns) {
    const auto is_it = [&name](const auto& one) { return lower_case(one) == lower_case(name); };
    if (std::ranges::none_of(fields, is_it))
      return invalid("there is no column " + shown_field(name));
  }
  return Done{};
}

}  // namespace parley::api
