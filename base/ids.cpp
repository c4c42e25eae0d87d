#include "base/ids.h"

#include "base/address.h"
#include "base/check.h"

namespace parley {

std::string uuid_text(ByteView sixteen_bytes) {
  PARLEY_CHECK(sixteen_bytes.size() == 16);
  std::string text(36, '-');
  char* out = text.data();
  for (const std::size_t bytes : {4U, 2U, 2U, 2U, 6U}) {
    out = write_hex(sixteen_bytes.substr(0, bytes), out) + 1;
    sixteen_bytes.remove_prefix(bytes);
  }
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
