#include "tools/cli/transfer/key_template.h"

#include <fmt/format.h>

#include <algorithm>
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

Result<Bytes> sortable_number(std::string_view text, std::size_t decimals) {
  if (text.starts_with('+')) text.remove_prefix(1);
  if (text.find_first_not_of("0123456789.", text.starts_with('-') ? 1 : 0) != text.npos ||
      std::ranges::count(text, '.') > 1 || text.find_first_of("0123456789") == text.npos)
    return invalid("which is no number such as 42 or -1.5");
  const std::string_view fraction = decimals_of(text);
  if (fraction.size() > decimals)
    return invalid(fmt::format("whose decimals need :number.{}", fraction.size()));
  std::string digits(text.substr(0, text.find('.')));
  digits.append(fraction).append(decimals - fraction.size(), '0');
  if (const auto number = parse_number<std::int64_t>(digits)) return client::sortable(*number);
  if (const auto number = parse_number<std::uint64_t>(digits)) return client::sortable(*number);
  return invalid("which does not fit into 64 bits");
}

Result<Bytes> sortable_time(std::string_view text) {
  const auto time = parse_rfc3339(std::string(text));
  if (!time)
    return invalid("which is no date with a time and a zone, such as 2030-01-31T12:00:00Z");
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
  const std::string form = lower_case(trimmed(text.substr(std::min(colon + 1, text.size()))));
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
  if (decimals && *decimals <= kMaxKeyDecimals) return Column{column.name, Form::Number, *decimals};
  return invalid("a column may be text, number, number.DECIMALS, time, escaped or raw, but not " +
                 api::shown_field(form));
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

Result<Bytes> KeyTemplate::text_of(const Column& column, const std::string& cell,
                                   ByteView separator) const {
  if (cell.empty()) return invalid("but must not be empty");
  if (column.form == Form::Number) return sortable_number(trimmed(cell), column.decimals);
  if (column.form == Form::Time) return sortable_time(trimmed(cell));
  const Bytes text = column.form == Form::Escaped ? percent_encoded(cell) : cell;
  if (column.form == Form::Raw) return text;
  const auto separator_behind = [this](const Column& one) {
    return &one == &columns_.back() ? ByteView() : ByteView(one.behind);
  };
  for (const ByteView one :
       {separator, separator_behind(columns_.front()), separator_behind(column)}) {
    if (one.empty() || text.find(one) == text.npos) continue;
    return invalid(fmt::format("with the separator {} in it: {}, or allow it with {{{}:raw}}",
                               api::shown_field(one),
                               column.form == Form::Text && percent_encoded(one) != one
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
