#include "tools/daemon/toml_advice.h"

#include <algorithm>
#include <initializer_list>

#include "base/text.h"

namespace parley::daemon {
namespace {

bool has_any(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::any_of(parts.begin(), parts.end(),
                     [text](std::string_view part) { return text.find(part) != text.npos; });
}

// Without its comment, and with nothing between its quotes: a = "" for a = "b # c" # d.
std::string skeleton_of(std::string_view line) {
  std::string out;
  char quote = 0;
  for (const char c : line) {
    if (quote == 0 && c == '#') break;
    if (quote != 0 && c != quote) continue;
    const bool is_quote = c == '"' || c == '\'';
    if (is_quote) quote = quote == 0 ? c : '\0';
    out += is_quote ? '"' : c;
  }
  return std::string(trimmed(out));
}

constexpr const char* kListAdvice = R"(write a list with quotes, commas and brackets: ["a", "b"])";

// As in [::1]:7401, where the parser sees the start of a list.
bool is_bracketed_ipv6(std::string_view value) {
  const std::string_view inside = value.substr(0, value.find(']'));
  return value.starts_with('[') && !has_any(inside, {"[[", "\"", ",", " "}) &&
         std::count(inside.begin(), inside.end(), ':') > 1;
}

std::string value_advice(const std::string& key, std::string_view value) {
  if (value.empty()) return key + " has no value; give it one, or remove the line";
  if (value.starts_with('[') && !is_bracketed_ipv6(value)) return kListAdvice;
  if (value.ends_with(',') || value.ends_with(';')) {
    return std::string("remove the '") + value.back() + "' at the end of the line";
  }
  if (has_any(value, {"="}) && !value.ends_with('=')) return "write one key = value on each line";
  if (std::count(value.begin(), value.end(), '"') > 2) return kListAdvice;
  if (has_any(value, {"\""})) return "the quotes must enclose the whole value";
  for (const char* word : {"true", "false", "yes", "no", "on", "off"}) {
    if (lower_case(value) == word) return "write true or false, in lower case";
  }
  if (value.find_first_not_of("0123456789, ") == value.npos) {
    return "write a number without commas, spaces or leading zeros, and text in quotes";
  }
  return "the value needs quotes: " + key + " = \"...\"";
}

}  // namespace

bool ends_in_list(std::string_view text) {
  std::ptrdiff_t open = 0;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    const std::string bare = skeleton_of(line);
    open += std::count(bare.begin(), bare.end(), '[') - std::count(bare.begin(), bare.end(), ']');
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return open > 0;
}

std::string toml_advice(std::string_view line, std::string_view parser_says, bool in_list) {
  if (has_any(parser_says, {"utf-8"}) || line.find('\0') != line.npos) return "save it as UTF-8";
  if (has_any(trimmed(line), {"\r"})) return "save it with the line ends of Unix or Windows";
  if (has_any(parser_says, {"redefine"})) return "this key or table is given twice; keep one";
  if (has_any(line.substr(0, line.find('#')), {"\u201c", "\u201d", "\u201e", "\u2018", "\u2019"})) {
    return "it has curly quotes; write \" instead";
  }
  if (has_any(parser_says, {"escape", "unicode"}) && has_any(line, {"\\"})) {
    return "a value with a backslash needs single quotes";
  }
  const std::string bare = skeleton_of(line);
  if (has_any(bare, {"\u00a0", "\u202f", "\u200b", "\ufeff"})) {
    return "it has an invisible character, such as a no-break space; type the line again";
  }
  if (has_any(" " + bare, {" ;", "\t;", "; ", " //", "\t//", " /*"})) {
    return "a comment begins with #";
  }
  if (std::count(bare.begin(), bare.end(), '"') % 2 != 0) return "a quote is not closed";
  if (in_list) return kListAdvice;
  if (bare.empty()) return "";
  if (bare.starts_with('[')) return "write the name of a table on a line of its own: [storage]";
  const auto equals = bare.find('=');
  const std::string key(trimmed(std::string_view(bare).substr(0, equals)));
  if (equals == bare.npos || !is_name(key) || key.starts_with('-') || key.starts_with("PARLEYD_")) {
    return "this file must be TOML, with lines such as data_dir = \"/var/lib/parley\"";
  }
  return value_advice(key, trimmed(std::string_view(bare).substr(equals + 1)));
}

}  // namespace parley::daemon
