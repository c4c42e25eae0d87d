#include "api/rows/formats.h"

#include <algorithm>
#include <cctype>

#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::size_t kMaxColumnsBytes = 512;

std::optional<char> read_separator(std::string_view text) {
  const std::string word = lower_case(text);
  if (word.empty() || word == "auto") return '\0';
  if (word == "\\t") return '\t';
  for (const auto& [separator, name] : kSeparators) {
    if (word == name) return separator;
  }
  const auto code = static_cast<unsigned char>(word[0]);
  const bool has_other_use = std::isalnum(code) != 0 || word.find_first_of("\"\\\r\n") == 0;
  if (word.size() > 1 || code > 127 || has_other_use) return std::nullopt;
  return word[0];
}

std::optional<Quoting> read_quoting(std::string_view text) {
  const std::string word = lower_case(trimmed(text));
  if (word.empty() || word == "auto") return Quoting::Auto;
  if (word == "standard") return Quoting::Standard;
  if (word == "backslash" || word == "postgres") return Quoting::Backslash;
  if (word == "none") return Quoting::None;
  if (word == "cqlsh") return Quoting::Cqlsh;
  if (word == "dsbulk") return Quoting::Dsbulk;
  return std::nullopt;
}

}  // namespace

std::size_t column_number(const std::string& text) {
  return parse_number<std::uint16_t>(text).value_or(0);
}

std::optional<RowFormat> row_format_of(std::string_view name) {
  if (name == "jsonl") return RowFormat::JsonLines;
  if (name == "csv") return RowFormat::Csv;
  if (name == "tsv") return RowFormat::Tsv;
  return std::nullopt;
}

std::optional<std::vector<std::string>> read_columns(std::string_view text) {
  if (text.empty()) return std::vector<std::string>{};
  const auto comma = text.find(',');
  if (text.size() > kMaxColumnsBytes || comma == text.npos || comma != text.rfind(','))
    return std::nullopt;
  const std::string key(trimmed(text.substr(0, comma))), value(trimmed(text.substr(comma + 1)));
  if (key.empty() || value.empty()) return std::nullopt;
  return std::vector{key, value};
}

std::string_view export_field_of(std::string_view name) {
  if (name == "key" || name == "key_base64") return "key";
  return name == "value" || name == "value_base64" ? "value" : "";
}

Status ImportOptions::read(const ImportWords& words) {
  const auto wrong = [this](const std::string& rule, std::string_view text) {
    return invalid(std::string(before_name) + rule + ", not '" + key_text(text.substr(0, 64)) +
                   "'");
  };
  const auto names = read_columns(words.columns);
  if (!names)
    return wrong("columns wants two, as in " + spell("columns", "sku,price"), words.columns);
  const auto character = read_separator(words.separator);
  if (!character) {
    return wrong("separator must be auto, comma, semicolon, tab, pipe or one punctuation mark",
                 words.separator);
  }
  const auto style = read_quoting(words.quoting);
  if (!style)
    return wrong("quoting must be auto, standard, backslash, postgres, cqlsh, dsbulk or none",
                 words.quoting);
  const std::string header = lower_case(trimmed(words.header));
  if (!header.empty() && header != "auto")
    header_line = parse_number<std::size_t>(header).value_or(0);
  if (header_line == 0U && header != "none")
    return wrong("header must be auto, none or the number of a line", words.header);
  if (!words.encoding.empty() && !is_name(words.encoding))
    return wrong("encoding must be a name such as UTF-16 or WINDOWS-1252", words.encoding);
  if (!words.db.empty()) database = parse_number<std::uint64_t>(words.db);
  if (!words.db.empty() && !database) return wrong("db must be a number", words.db);
  ignores_expiry = lower_case(words.expiry) == "none";
  const std::size_t colon = words.expiry.rfind(':');
  if (!ignores_expiry) expiry_field = words.expiry.substr(0, colon);
  if (colon != std::string::npos) expiry_unit = lower_case(words.expiry.substr(colon + 1));
  const auto is_unit = [this](const auto& one) { return one.first == expiry_unit; };
  if (colon == 0 || (!expiry_unit.empty() && std::ranges::none_of(kExpiryUnits, is_unit)))
    return wrong("expiry must be none, or a name and perhaps :s, :ms, :unix or :unix-ms",
                 words.expiry);
  keeps_quotes = lower_case(trimmed(words.quoting)) == "postgres";
  columns = *names;
  separator = *character;
  quoting = *style;
  encoding = lower_case(words.encoding) == "utf-8" ? "" : words.encoding;
  null_text = words.null_text;
  return Done{};
}

bool ImportOptions::has_own_fields() const {
  return columns.empty() ||
         (export_field_of(columns[0]) == "key" && export_field_of(columns[1]) == "value");
}

bool ImportOptions::may_be_decorated() const {
  return !header_line &&
         (quoting == Quoting::Auto || quoting == Quoting::Standard || quoting == Quoting::None);
}

std::string ImportOptions::spell(std::string_view name, std::string_view value) const {
  return std::string(before_name).append(name).append(after_name).append(value);
}

std::string ImportOptions::table_advice() const {
  return offers_tables ? "; " + spell("key", "'{NAME}'") + " takes all columns of a table" : "";
}

std::optional<std::array<std::size_t, 2>> ImportOptions::places() const {
  if (columns.empty()) return std::nullopt;
  const std::size_t key = column_number(columns[0]), value = column_number(columns[1]);
  if (std::min(key, value) == 0) return std::nullopt;
  return std::array{key - 1, value - 1};
}

}  // namespace parley::api
