#include "base/ids.h"

#include <array>
#include <cstring>

#include "base/address.h"
#include "base/check.h"

namespace parley {

std::string uuid_text(ByteView sixteen_bytes) {
  PARLEY_CHECK(sixteen_bytes.size() == 16);
  std::array<char, 32> hex;
  write_hex(sixteen_bytes, hex.data());
  std::string text(36, '-');
  const auto put_group = [&](std::size_t from, std::size_t digits, std::size_t dashes_before) {
    std::memcpy(text.data() + from + dashes_before, hex.data() + from, digits);
  };
  put_group(0, 8, 0);
  put_group(8, 4, 1);
  put_group(12, 4, 2);
  put_group(16, 4, 3);
  put_group(20, 12, 4);
  return text;
}

std::optional<Bytes> parse_uuid(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  std::string hex;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool dash = i == 8 || i == 13 || i == 18 || i == 23;
    if (dash != (text[i] == '-')) return std::nullopt;
    if (!dash) hex += text[i];
  }
  return from_hex(hex);
}

bool is_numeric_address(std::string_view address) { return canonical_address(address).has_value(); }

bool is_loopback_address(std::string_view address) {
  const auto canonical = canonical_address(address);
  return canonical && (canonical->starts_with("127.") || canonical == "::1");
}

std::string to_text(const Endpoint& endpoint) {
  const bool v6 = endpoint.address.find(':') != std::string::npos;
  const std::string host = v6 ? "[" + endpoint.address + "]" : endpoint.address;
  return host + ":" + std::to_string(endpoint.port);
}

std::optional<Endpoint> parse_endpoint(std::string_view text) {
  auto place = parse_place(text, 0);
  if (!place || !is_numeric_address(place->address)) return std::nullopt;
  return std::move(*place);
}

}  // namespace parley
