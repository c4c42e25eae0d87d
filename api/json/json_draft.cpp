#include "api/json/json_draft.h"

#include <cstdint>

namespace parley::api {
namespace {

std::string library_text(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

void draft_string(const std::string& text, std::string& out) {
  if (!is_utf8(text)) {
    out += library_text(text);
    return;
  }
  constexpr std::size_t kRestBytes = 512;  // so that what follows a large value does not move it
  if (text.size() > kRestBytes) out.reserve(out.size() + text.size() + kRestBytes);
  out += '"';
  std::size_t from = 0, quote = text.find('"'), backslash = text.find('\\');
  while (quote != backslash) {
    std::size_t& next = quote < backslash ? quote : backslash;
    out.append(text, from, next - from) += '\\';
    from = next;
    next = text.find(text[next], next + 1);
  }
  out.append(text, from) += '"';
}

void draft_value(const Json& json, std::string& out) {
  if (json.is_string()) return draft_string(json.get_ref<const std::string&>(), out);
  if (!json.is_structured()) {
    out += json.is_number_unsigned()  ? std::to_string(json.get<std::uint64_t>())
           : json.is_number_integer() ? std::to_string(json.get<std::int64_t>())
                                      : library_text(json);
    return;
  }
  out += json.is_object() ? '{' : '[';
  for (auto item = json.begin(); item != json.end(); ++item) {
    if (item != json.begin()) out += ',';
    if (json.is_object()) {
      draft_string(item.key(), out);
      out += ':';
    }
    draft_value(*item, out);
  }
  out += json.is_object() ? '}' : ']';
}

// Of one UTF-16 code unit.
char* write_escape(std::uint32_t unit, char* to) {
  *to++ = '\\';
  if (unit >= '\b' && unit <= '\r' && unit != '\v') {
    *to++ = "btn fr"[unit - '\b'];
    return to;
  }
  const char* const digits = "0123456789abcdef";
  to[0] = 'u';
  to[1] = digits[unit >> 12];
  to[2] = digits[unit >> 8 & 0xfU];
  to[3] = digits[unit >> 4 & 0xfU];
  to[4] = digits[unit & 0xfU];
  return to + 5;
}

}  // namespace

std::string json_draft(const Json& json) {
  std::string out;
  draft_value(json, out);
  return out;
}

std::size_t escape_draft(std::string_view draft, JsonCharset charset, std::size_t max_size,
                         std::string& out) {
  constexpr std::size_t kPieceBytes = 4096, kMaxEscapeBytes = 12;
  const std::uint32_t last_plain = charset == JsonCharset::Ascii ? 0x7e : 0xff;
  const char* from = draft.data();
  const char* const end = from + draft.size();
  char piece[kPieceBytes + kMaxEscapeBytes];
  while (from < end && out.size() < max_size) {
    char* to = piece;
    while (from < end && to < piece + kPieceBytes) {
      std::uint32_t code = static_cast<std::uint8_t>(*from++);
      if (code >= ' ' && code <= last_plain) {
        *to++ = static_cast<char>(code);
        continue;
      }
      int more = code >= 0xf0 ? 3 : code >= 0xe0 ? 2 : code >= 0xc0 ? 1 : 0;
      if (more > 0) code &= 0x3fU >> more;
      for (; more > 0; --more) code = code << 6 | (static_cast<std::uint8_t>(*from++) & 0x3fU);
      if (code > 0xffff) to = write_escape(0xd7c0 + (code >> 10), to);
      to = write_escape(code > 0xffff ? 0xdc00 + (code & 0x3ffU) : code, to);
    }
    out.append(piece, static_cast<std::size_t>(to - piece));
  }
  return static_cast<std::size_t>(from - draft.data());
}

}  // namespace parley::api
