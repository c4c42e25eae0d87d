#include "tools/cli/verbs/dc_factors.h"

#include <charconv>
#include <set>

#include "base/split.h"
#include "base/text.h"

namespace parley::cli {
namespace {

Status add_dc_once(std::set<std::string>& seen, const std::string& name) {
  if (Status valid = check_dc_name(name); !valid) return valid;
  if (!seen.insert(lower_case(name)).second) return invalid(name + " is named twice");
  return Done{};
}

}  // namespace

Status check_dc_name(const std::string& name) {
  if (is_name(name)) return Done{};
  return invalid("a data centre is named by 1 to 64 letters, digits, '-', '_' or '.', not '" +
                 (name.empty() ? "" : key_text(name)) + "'");
}

Result<std::vector<client::DcFactor>> parse_dc_factors(const std::string& text) {
  std::string spaced;
  for (const char c : text) spaced += c == '=' || c == ':' ? " = " : std::string(1, c);
  const std::vector<std::string> words = split(spaced, ",; \t\r\n{}'\"");
  if (words.empty()) return invalid("name each data centre, as in east=3,west=3");
  std::vector<client::DcFactor> out;
  std::set<std::string> seen;
  for (std::size_t i = 0; i < words.size(); i += 3) {
    if (i + 2 >= words.size() || words[i + 1] != "=")
      return invalid("each centre wants a name and a number, as in east=3,west=3, not '" + text +
                     "'");
    if (const Status once = add_dc_once(seen, words[i]); !once) return once.error();
    const std::string& number = words[i + 2];
    out.push_back({words[i]});
    const auto [end, wrong] =
        std::from_chars(number.data(), number.data() + number.size(), out.back().factor);
    if (wrong != std::errc{} || *end != '\0')
      return invalid(words[i] + " wants a small whole number, not '" + number + "'");
  }
  return out;
}

Result<std::vector<std::string>> parse_dc_names(const std::vector<std::string>& texts) {
  std::vector<std::string> out;
  std::set<std::string> seen;
  for (const std::string& text : texts) {
    const std::vector<std::string> names = split_list(text);
    if (names.empty()) return invalid("the name of a data centre is missing");
    for (const std::string& name : names) {
      if (const Status once = add_dc_once(seen, name); !once) return once.error();
      out.push_back(name);
    }
  }
  return out;
}

}  // namespace parley::cli
