#include "tools/cli/line/parameter.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>

#include "base/split.h"
#include "base/text.h"
#include "tools/cli/line/level_word.h"

namespace parley::cli {

UsageError check_number(const std::string& typed, bool is_signed) {
  constexpr std::size_t kMaxDigits = 9;
  const std::string text = is_signed && typed.starts_with('-') ? typed.substr(1) : typed;
  if (text.empty() || text.find_first_not_of("0123456789") != std::string::npos) {
    return "a whole number is wanted, not '" + typed + "'";
  }
  return text.size() > kMaxDigits ? UsageError(typed + " is too large") : std::nullopt;
}

bool read_value(const std::string& text, std::string& out) {
  out = text;
  return true;
}

bool read_value(const std::string& text, std::vector<std::string>& out) {
  out.push_back(text);
  return true;
}

// A flag may be given a value, as in --yes=false or --yes=1.
bool read_value(const std::string& text, bool& out) {
  const auto is_among = [word = lower_case(text)](const char* words) {
    return std::ranges::count(split(words, " "), word) > 0;
  };
  char* end = nullptr;
  out = std::strtoll(text.c_str(), &end, 10) > 0 || is_among("true t yes y on enable + {}");
  return out || end != text.c_str() || is_among("false f no n off disable -");
}

// As in C, a number that begins with 0 is octal.
bool read_value(const std::string& text, std::int64_t& out) {
  char* end = nullptr;
  out = std::strtoll(text.c_str(), &end, 0);
  return !text.empty() && *end == '\0';
}

std::string Parameter::usage() const {
  const std::string word = name() + (target.is_list ? "..." : "");
  return is_required ? word : "[" + word + "]";
}

std::vector<std::string> Parameter::offers(const std::vector<std::string>& keyspaces) const {
  if (type == "LEVEL") return level_names();
  if (type == "KEYSPACE") return keyspaces;
  return type.find('|') == std::string::npos ? choices : split(type, "|");
}

UsageError Parameter::assign(const std::vector<std::string>& texts, CommandLine& line) const {
  const bool is_number = type == "N" || type == "UINT" || type == "INT";
  for (const std::string& text : texts) {
    UsageError wrong = is_number ? check_number(text, type == "INT") : std::nullopt;
    if (!wrong && validate != nullptr) wrong = validate(text);
    // An unset variable of a script must not choose the default.
    if (!wrong && text.empty() && (type == "KEYSPACE" || type == "LEVEL")) wrong = "it is empty";
    if (wrong) return name() + ": " + *wrong;
  }
  for (const std::string& text : texts) {
    const bool counts = target.read && (target.is_list || &text == &texts.back());
    if (counts && !target.read(text, line)) {
      return fmt::format("Could not convert: {} = {}", name(), fmt::join(texts, ","));
    }
  }
  return std::nullopt;
}

}  // namespace parley::cli
