#include "base/printable_key.h"

#include "base/bytes.h"
#include "base/text.h"

namespace parley {

std::string printable_key(std::string_view key) {
  for (std::size_t i = 0; i < key.size(); ++i) {
    const auto is_in = [&](std::string_view lead, unsigned first, unsigned last) {
      if (i + lead.size() >= key.size() || !key.substr(i).starts_with(lead)) return false;
      const auto next = static_cast<unsigned char>(key[i + lead.size()]);
      return next >= first && next <= last;
    };
    // The ranges are U+0080 to U+009F, U+2028 to U+202E, and U+2066 to U+2069.
    if (key[i] == '`' || key[i] == '\x7f' || is_in("\xc2", 0x80, 0x9f) ||
        is_in("\xe2\x80", 0xa8, 0xae) || is_in("\xe2\x81", 0xa6, 0xa9))
      return "0x" + to_hex(key);
  }
  return key_text(key);
}

}  // namespace parley
