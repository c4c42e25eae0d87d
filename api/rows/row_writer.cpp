#include "api/rows/row_writer.h"

#include <algorithm>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "base/collection.h"
#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

// Leaves room for the header and the longest key.
constexpr std::size_t kMaxCellBytes = kMaxImportBytes - 256_KiB;

// A field that any program reads back as it was.
std::string csv_field(ByteView text) {
  if (text.find_first_of("\",;\t\r\n") == text.npos && trimmed(text).size() == text.size()) {
    return std::string(text);
  }
  std::string out = "\"";
  for (const char c : text) out.append(c == '"' ? 2 : 1, c);
  return out + "\"";
}

// Programs that edit tables lose other characters.
bool fits_a_cell(ByteView bytes) {
  const auto quotes = static_cast<std::size_t>(std::count(bytes.begin(), bytes.end(), '"'));
  return bytes.size() + quotes <= kMaxCellBytes && is_utf8(bytes) &&
         std::none_of(bytes.begin(), bytes.end(), [](char c) {
           const auto code = static_cast<unsigned char>(c);
           return code < ' ' && c != '\t' && c != '\n' && c != '\r';
         });
}

// Such as -12.5, which a spreadsheet saves as it was; not 007, 1.50 or 16 digits.
bool is_stable_number(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || text.size() > 15 || text.find_first_not_of("0123456789.") != text.npos) {
    return false;
  }
  const auto point = text.find('.');
  if (text.size() > 1 && text[0] == '0' && point != 1) return false;
  return point == text.npos ||
         (point > 0 && point == text.rfind('.') && text.back() != '0' && text.back() != '.');
}

// A number with a sign is none. Spreadsheets in East Asia also take the wide forms of these signs.
bool is_formula(std::string_view cell) {
  cell = trimmed(cell);
  if (cell.find_first_of("+-") == 0)
    return cell.size() > 1 && (cell[1] > '9' || !parse_number<double>(cell.substr(1)));
  return std::ranges::any_of(std::array{"=", "@", "＝", "＠", "＋", "－"},
                             [cell](const char* sign) { return cell.starts_with(sign); });
}

// A spreadsheet that expects semicolons sees no quotes behind a comma, and cuts such a cell apart.
bool has_formula_in_piece(std::string_view cell) {
  constexpr std::string_view kCuts = ";\r\n";
  for (auto cut = cell.find_first_of(kCuts); cut != cell.npos;) {
    cell.remove_prefix(cut + 1);
    cut = cell.find_first_of(kCuts);
    if (is_formula(cell.substr(0, cut))) return true;
  }
  return false;
}

// A number, date or time that a spreadsheet writes in its own way.
bool is_at_risk(std::string_view cell) {
  cell = trimmed(cell);
  return cell.find_first_of("+-0123456789") == 0 && !is_stable_number(cell) &&
         cell.find_first_not_of("0123456789.,:/+-eE% ") == cell.npos;
}

// What spreadsheets convert depends on their language, so only ordinary words go without a mark.
bool needs_text_mark(std::string_view cell) {
  constexpr std::array<std::string_view, 14> kConverted = {"jan", "feb", "mar", "apr", "may",
                                                           "jun", "jul", "aug", "sep", "oct",
                                                           "nov", "dec", "tru", "fal"};
  if (cell.empty()) return false;
  const std::string start = lower_case(cell.substr(0, 3));
  return start[0] < 'a' || start[0] > 'z' ||
         std::find(kConverted.begin(), kConverted.end(), start) != kConverted.end();
}

std::string json_line(const client::ScannedKey& row) {
  std::string line = json_text(row_json(row)) + "\n";
  if (line.size() <= kMaxImportBytes) return line;
  return json_text(row_json(row, true)) + "\n";
}

// The cells value and value_base64. A hash, set or map stands there as the JSON of that field.
std::pair<Bytes, Bytes> value_cells(const client::Value& value) {
  if (is_plain_text(value.type)) {
    if (fits_a_cell(value.value)) return {value.value, ""};
    return {"", to_base64(value.value)};
  }
  Json json;
  put_in_one_field(json, value);
  if (json.contains("value")) {
    Bytes text = json_text(json.at("value"));
    if (fits_a_cell(text)) return {std::move(text), ""};
    put_in_one_field(json, value, true);
  }
  return {"", json_text(json.at("value_base64"))};
}

}  // namespace

bool RowWriter::holds(const client::ScannedKey& row) const {
  return !is_table() || (row.values.size() == 1 && holds(row.values.front().type) &&
                         (options_.with_expiry || row.values.front().expires.millis == 0));
}

bool RowWriter::holds(ValueType type) const {
  return !is_table() || options_.with_types || type == ValueType::String;
}

std::string RowWriter::header() const {
  std::string out;
  if (!is_table()) return out;
  for (const std::string_view name : kCsvColumns) {
    if (!out.empty()) out += separator();
    if (options_.spreadsheet) out += kTextMark;  // tells an import to take the marks off
    out += name;
  }
  if (options_.with_expiry) out += separator() + std::string(kExpiryColumn);
  if (options_.with_types) out += separator() + std::string(kTypeColumn);
  return out + "\r\n";
}

std::string RowWriter::table_line(ByteView key, const client::Value& value) {
  const bool plain_key = fits_a_cell(key);
  auto [text, coded] = value_cells(value);
  std::array<std::string, kCsvColumns.size()> cells = {Bytes(plain_key ? key : ""), std::move(text),
                                                       plain_key ? "" : to_base64(key),
                                                       std::move(coded)};
  std::string out;
  for (std::string& cell : cells) {
    if (options_.spreadsheet && needs_text_mark(cell)) cell.insert(cell.begin(), kTextMark);
    if (!options_.is_exact && is_at_risk(cell)) ++cells_at_risk_;
    if (!options_.is_exact && !formula_key_ &&
        (is_formula(cell) || (options_.format == RowFormat::Csv && has_formula_in_piece(cell))))
      formula_key_ = key;
    out += csv_field(cell);
    out += separator();
  }
  if (!options_.with_expiry) out.pop_back();
  if (value.expires.millis != 0)
    out += std::string(options_.spreadsheet ? 1 : 0, kTextMark) + rfc3339_text(value.expires);
  if (options_.with_types) out += separator() + std::string(to_text(value.type));
  return out + "\r\n";
}

std::string RowWriter::line(const client::ScannedKey& row) {
  if (!is_table()) return json_line(row);
  return table_line(row.key, row.values.front());
}

Status RowWriter::check_no_formula(const std::string& before_name) const {
  if (!formula_key_) return Done{};
  if (options_.spreadsheet) {
    return invalid("a spreadsheet that splits at semicolons would run a piece of the key " +
                   key_text(*formula_key_) + " or its value as a formula: the format tsv keeps " +
                   "cells whole");
  }
  return invalid("a spreadsheet would run a cell of the key " + key_text(*formula_key_) +
                 " as a formula: " + before_name + "spreadsheet keeps such cells text, and " +
                 before_name + "exact writes them as they are");
}

std::string RowWriter::warning(std::string_view option) const {
  if (cells_at_risk_ == 0) return "";
  return "a spreadsheet would take " + std::to_string(cells_at_risk_) +
         " of the cells for numbers or dates, and change them: " + std::string(option) +
         " keeps them text";
}

}  // namespace parley::api
