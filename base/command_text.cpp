#include "base/command_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace parley {
namespace {

bool is_plain_in_shell(unsigned char c) {
  return std::isalnum(c) != 0 ||
         std::string_view("-_./:,=@%+").find(static_cast<char>(c)) != std::string_view::npos;
}

bool is_escaped_in_shell(unsigned char c) { return c < ' ' || c > '~' || c == '`'; }

std::string shell_tail(const std::vector<std::string>& words) {
  std::string out;
  for (const std::string& word : words) out += " " + shell_quoted(word);
  return out;
}

}  // namespace

std::string shell_quoted(std::string_view text) {
  if (!text.empty() && std::ranges::all_of(text, is_plain_in_shell)) return std::string(text);
  const bool has_escapes = std::ranges::any_of(text, is_escaped_in_shell);
  std::string out = has_escapes ? "$'" : "'";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (has_escapes && (is_escaped_in_shell(byte) || c == '\'' || c == '\\'))
      out += fmt::format("\\{:03o}", byte);
    else
      out += c == '\'' ? "'\\''" : std::string(1, c);
  }
  return out + "'";
}

std::string command_text(std::string_view verb, const std::vector<std::string>& arguments,
                         const std::vector<std::string>& options) {
  const bool looks_like_option =
      std::ranges::any_of(arguments, [](const std::string& one) { return one.starts_with('-'); });
  return "`parley " + std::string(verb) +
         (looks_like_option ? shell_tail(options) + " --" + shell_tail(arguments)
                            : shell_tail(arguments) + shell_tail(options)) +
         "`";
}

}  // namespace parley
