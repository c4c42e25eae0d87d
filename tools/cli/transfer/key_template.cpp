#include "tools/cli/transfer/key_template.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "api/client/sortable.h"
#include "api/rows/json_rows.h"
#include "base/parse_number.h"
#include "base/rfc3339.h"
#include "base/text.h"

namespace parley::cli {
namespace {

constexpr std::size_t kMaxKeyDecimals = 18;

// The digits behind the point, without zeros at their end.
std::string_view decimals_of(std::string_view text) {
  const std::size_t point = text.find('.');
  if (point == text.npos) return {};
  text.remove_prefix(point + 1);
  text = text.substr(0, text.find_first_not_of("0123456789"));
  return text.substr(0, text.find_last_not_of('0') + 1);
}

// The value is `digits` times 10 to the power of `exponent`. No zero begins or ends the digits.
struct DecimalNumber {
  std::string digits;
  std::int64_t exponent = 0;
  bool operator==(const DecimalNumber&) const = default;
};

// Of a number without a sign, such as 1.5 or 1.25E+7.
std::optional<DecimalNumber> parse_decimal(std::string_view text) {
  const std::size_t mark = text.find_first_of("eE");
  std::string_view power = mark == text.npos ? "0" : text.substr(mark + 1);
  if (power.starts_with('+') && !power.starts_with("+-")) power.remove_prefix(1);
  const auto exponent = parse_number<std::int32_t>(power);
  std::string digits(text.substr(0, mark));
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (!exponent || digits.empty() || digits.find_first_not_of("0123456789") != digits.npos)
    return std::nullopt;
  digits.erase(digits.find_last_not_of('0') + 1);
  if (digits.empty()) return DecimalNumber{};
  return DecimalNumber{digits.substr(digits.find_first_not_of('0')),
                       *exponent + static_cast<std::int64_t>(point) - std::ssize(digits)};
}

// At a high precision, cqlsh writes the double 9.9 as 9.90000000000000035527. This gives the short
// number only if each digit of the long one is that of its Float.
template <typename Float>
std::optional<DecimalNumber> short_form(std::string_view text, const DecimalNumber& number) {
  const auto value = parse_number<Float>(text);
  if (!value || std::ssize(number.digits) < std::numeric_limits<Float>::max_digits10 ||
      parse_decimal(fmt::format("{:.{}e}", double{*value}, number.digits.size() - 1)) != number)
    return std::nullopt;
  auto shortest = parse_decimal(fmt::format("{}", *value));
  if (!shortest || std::ssize(shortest->digits) > std::numeric_limits<Float>::digits10)
    return std::nullopt;
  return shortest;
}

// nullopt: the result has decimals, or does not fit into 64 bits.
std::optional<Bytes> scaled(const DecimalNumber& number, bool is_negative, std::int64_t decimals) {
  const std::int64_t zeros = number.exponent + decimals;
  if (zeros < 0 || zeros > std::numeric_limits<std::uint64_t>::digits10) return std::nullopt;
  const std::string digits =
      (is_negative ? "-0" : "0") + number.digits + Bytes(static_cast<std::size_t>(zeros), '0');
  if (const auto value = parse_number<std::int64_t>(digits)) return client::sortable(*value);
  if (const auto value = parse_number<std::uint64_t>(digits)) return client::sortable(*value);
  return std::nullopt;
}

Result<Bytes> sortable_number(std::string_view text, std::int64_t decimals) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  auto number = parse_decimal(text);
  if (!number) return invalid("which is no number such as 42, -1.5 or 1.25E7");
  if (-number->exponent > decimals) {
    number = short_form<double>(text, *number)
                 .value_or(short_form<float>(text, *number).value_or(*number));
  }
  if (const auto key = scaled(*number, is_negative, decimals)) return *key;
  const std::int64_t needed = -number->exponent;
  if (needed <= decimals) return invalid("which does not fit into 64 bits");
  if (std::cmp_greater(needed, kMaxKeyDecimals) || !scaled(*number, is_negative, needed))
    return invalid("which has too many digits for :number: round the column, or take it as text");
  return invalid(fmt::format("whose decimals need :number.{}", needed));
}

// Respells the times of Java, Go, BigQuery and ISO 8601 as RFC 3339 wants them.
std::string plain_time(std::string_view text) {
  constexpr std::size_t kMinutesEnd = 16, kSecondsEnd = 19;
  if (text.ends_with(']')) text = text.substr(0, text.rfind('['));  // as in +01:00[Europe/Paris]
  const std::size_t name_at = text.find_last_of("0123456789") + 1;
  const std::string name = lower_case(trimmed(text.substr(name_at)));
  std::string time(text.substr(0, name_at));
  if (time.size() < kMinutesEnd) return std::string(text);
  const std::size_t offset_at = time.find_first_of("+-", kMinutesEnd);
  const bool has_offset = offset_at != time.npos;
  if (has_offset) {
    // Go repeats the offset of a zone without a name, and Java writes GMT+01:00.
    const std::string offset = time.substr(offset_at, time.find(' ', offset_at) - offset_at);
    const std::string_view again =
        trimmed(std::string_view(time).substr(offset_at + offset.size()));
    if (again.size() >= 3 && offset.starts_with(again)) time.resize(offset_at + offset.size());
    const std::string zone = lower_case(time.substr(offset_at - 3, 3));
    if (zone == "gmt" || zone == "utc") time.erase(offset_at - 3, 3);
  }
  if (time.size() == kMinutesEnd || time.find_first_of(" +-", kMinutesEnd) == kMinutesEnd)
    time.insert(kMinutesEnd, ":00");
  if (time.find(',') == kSecondsEnd) time[kSecondsEnd] = '.';
  // An offset makes the zone's name needless. BC, PM and p.m. are no such names.
  if (has_offset && name.size() > 2 && is_name(name) && name.find('.') == name.npos) return time;
  return time + (name == "utc" || name == "gmt" ? "Z" : name);
}

Result<Bytes> sortable_time(std::string_view cell) {
  const std::string text = parse_rfc3339(std::string(cell)) ? std::string(cell) : plain_time(cell);
  const auto time = parse_rfc3339(text);
  if (!time)
    return invalid(
        "which is no date with a time and an offset from UTC, such as 2030-01-31T12:00:00Z");
  if (decimals_of(text).size() > 3) return invalid("but :time keeps only milliseconds");
  return client::sortable(*time);
}

// As in a URL, and as Python's quote(text, safe="").
Bytes percent_encoded(std::string_view text) {
  Bytes out;
  for (const char c : text) {
    const bool is_safe = c == '~' || is_name({&c, 1});
    out += is_safe ? Bytes(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return out;
}

}  // namespace

Result<KeyTemplate::Column> KeyTemplate::parse_column(std::string_view text) {
  const std::size_t colon = std::min(text.rfind(':'), text.size());
  Column column{std::string(trimmed(text.substr(0, colon)))};
  if (column.name.empty()) return invalid("a column needs a name");
  std::string form = lower_case(trimmed(text.substr(std::min(colon + 1, text.size()))));
  constexpr std::string_view kDecimal = "decimal";
  column.is_decimal = form.starts_with(kDecimal);
  if (column.is_decimal) form.replace(0, kDecimal.size(), "number");
  for (const auto& [word, meant] : {std::pair{"", Form::Text},
                                    {"text", Form::Text},
                                    {"raw", Form::Raw},
                                    {"escaped", Form::Escaped},
                                    {"number", Form::Number},
                                    {"time", Form::Time}}) {
    column.form = meant;
    if (form == word) return column;
  }
  constexpr std::string_view kScaled = "number.";
  const auto decimals = form.starts_with(kScaled)
                            ? parse_number<std::size_t>(form.substr(kScaled.size()))
                            : std::nullopt;
  if (decimals && *decimals <= kMaxKeyDecimals)
    return Column{column.name, Form::Number, *decimals, column.is_decimal};
  return invalid(
      "a column may be text, number, number.DECIMALS, decimal, decimal.DECIMALS, time, escaped or "
      "raw, but not " +
      api::shown_field(text.substr(colon + 1)));
}

Result<KeyTemplate> KeyTemplate::parse(std::string_view text) {
  KeyTemplate out;
  while (!text.empty()) {
    std::string& literal = out.columns_.empty() ? out.prefix_ : out.columns_.back().behind;
    const bool is_doubled = text.starts_with("{{") || text.starts_with("}}");
    if (is_doubled || (text[0] != '{' && text[0] != '}')) {
      literal += text[0];
      text.remove_prefix(is_doubled ? 2 : 1);
      continue;
    }
    const std::size_t end = text.find_first_of("{}", 1);
    if (text[0] == '}' || end == text.npos || text[end] != '}')
      return invalid("a brace has no partner; {{ and }} stand for braces in the key");
    if (!out.columns_.empty() && literal.empty())
      return invalid("two columns need a separator between them, as in '{user}/{at}'");
    auto column = parse_column(text.substr(1, end - 1));
    if (!column) return column.error();
    out.columns_.push_back(std::move(*column));
    text.remove_prefix(end + 1);
  }
  if (out.columns_.empty()) return invalid("name the columns in braces, as in '{user}/{at}'");
  return out;
}

std::vector<std::string> KeyTemplate::columns() const {
  std::vector<std::string> names;
  names.reserve(columns_.size());
  for (const Column& column : columns_) names.push_back(column.name);
  return names;
}

Status KeyTemplate::check_cell(std::size_t column, std::string_view cell) const {
  // Spreadsheets save a number of twelve digits or more as in 1.23457E+11, with up to 15 of them.
  constexpr std::int64_t kMinRoundedDigits = 12;
  const Column& own = columns_[column];
  if (own.form != Form::Number || own.is_decimal) return Done{};
  const auto in_doubt = [&own, cell](const char* why) {
    return invalid(fmt::format("the key's column {} is {}, {}, say {{{}:decimal{}}}",
                               api::shown_field(own.name), api::shown_field(cell), why, own.name,
                               own.decimals == 0 ? "" : fmt::format(".{}", own.decimals)));
  };
  cell = trimmed(cell);
  if (cell.starts_with('+') || cell.starts_with('-')) cell.remove_prefix(1);
  const auto number = parse_decimal(cell);
  if (!number) return Done{};
  const std::int64_t digits = std::ssize(number->digits);
  if (lower_case(cell).contains("e+") && number->exponent > 0 &&
      digits + number->exponent >= kMinRoundedDigits) {
    return in_doubt(
        "which a spreadsheet may have rounded: save that column as text; only if no digit is lost");
  }
  const std::size_t point = cell.find('.');
  if (point >= 1 && point <= 3 && cell.size() == point + 4 && !cell.starts_with('0') &&
      cell.find_first_of("eE") == cell.npos && own.decimals < 3) {
    return in_doubt(
        "whose point may separate thousands: then export without it; only if it is a decimal "
        "point");
  }
  return Done{};
}

Result<Bytes> KeyTemplate::text_of(const Column& column, const std::string& cell,
                                   ByteView separator) const {
  if (cell.empty()) return invalid("but must not be empty");
  if (column.form == Form::Number)
    return sortable_number(trimmed(cell), static_cast<std::int64_t>(column.decimals));
  if (column.form == Form::Time) return sortable_time(trimmed(cell));
  const Bytes text = column.form == Form::Escaped ? percent_encoded(cell) : cell;
  if (column.form == Form::Raw) return text;
  const auto separator_behind = [this](const Column& one) {
    return &one == &columns_.back() ? ByteView() : ByteView(one.behind);
  };
  for (const ByteView one :
       {separator, separator_behind(columns_.front()), separator_behind(column)}) {
    if (one.empty() || text.find(one) == text.npos) continue;
    return invalid(fmt::format(
        "with the separator {} in it: {}, or allow it with {{{}:raw}}", api::shown_field(one),
        column.form == Form::Text && percent_encoded(cell).find(one) == text.npos
            ? "encode it with {" + column.name + ":escaped}"
            : "choose another separator",
        column.name));
  }
  return text;
}

Result<Bytes> KeyTemplate::key_of(const std::vector<std::string>& cells, ByteView separator) const {
  Bytes key = prefix_;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const auto text = text_of(columns_[i], cells[i], separator);
    if (!text) {
      return invalid("the key's column " + api::shown_field(columns_[i].name) + " is " +
                     api::shown_field(cells[i]) + ", " + text.error().message);
    }
    // The partition would end inside a number or a time.
    const Form form = columns_[i].form;
    if ((form == Form::Number || form == Form::Time) && !separator.empty() &&
        key.find(separator) == key.npos && text->find(separator) != text->npos) {
      return invalid("the key's column " + api::shown_field(columns_[i].name) + " becomes " +
                     api::shown_field(*text) + ", with the separator " +
                     api::shown_field(separator) + " in it: choose another separator");
    }
    key += *text + columns_[i].behind;
  }
  return key;
}

}  // namespace parley::cli
