#include "base/separator.h"

#include <cctype>
#include <utility>

#include "base/text.h"

namespace parley {
namespace {

constexpr std::pair<std::string_view, char> kSeparatorEscapes[] = {
    {"\\0", '\0'}, {"\\t", '\t'}, {"\\n", '\n'}, {"\\r", '\r'}, {"\\\\", '\\'}};

}  // namespace

Status check_separator(ByteView bytes) {
  if (bytes.size() == 1 && static_cast<unsigned char>(bytes[0]) < 0x80) return Done{};
  return invalid("a separator is one ASCII character, such as /, not '" +
                 key_text(bytes.substr(0, 16)) + "'");
}

Result<Bytes> parse_separator(std::string_view text) {
  if (text.empty())
    return invalid("the separator is empty: name one such as /, or '\\0' for the zero byte");
  for (const auto& [escape, byte] : kSeparatorEscapes) {
    if (text == escape) return Bytes(1, byte);
  }
  Bytes bytes(text);
  if (text.size() == 4 && (text.starts_with("\\x") || text.starts_with("0x")))
    bytes = from_hex(text.substr(2)).value_or(bytes);
  if (const Status valid = check_separator(bytes); !valid) return valid.error();
  if (text.size() > 1 || std::isalnum(text[0]) == 0) return bytes;
  return invalid(
      "'" + bytes +
      "' is a letter or digit: put an escape such as '\\t' or '\\0' in quotes, or write '" +
      separator_text(bytes) + "' if you mean it");
}

std::string separator_text(ByteView separator) {
  if (separator.empty() || std::ispunct(static_cast<unsigned char>(separator[0])) != 0)
    return std::string(separator);
  for (const auto& [escape, byte] : kSeparatorEscapes) {
    if (separator[0] == byte) return std::string(escape);
  }
  return "\\x" + to_hex(separator);
}

}  // namespace parley
