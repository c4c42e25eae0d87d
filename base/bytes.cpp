#include "base/bytes.h"

#include <array>
#include <cstdint>
#include <cstring>

namespace parley {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::string_view kBase64 =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view kBase64Url =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

int hex_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

std::string encode_base64(ByteView bytes, std::string_view alphabet, bool padded) {
  std::string out;
  out.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    std::uint32_t group = 0;
    const std::size_t present = std::min<std::size_t>(3, bytes.size() - i);
    for (std::size_t j = 0; j < 3; ++j) {
      group = group << 8 | (j < present ? static_cast<std::uint8_t>(bytes[i + j]) : 0U);
    }
    for (std::size_t j = 0; j <= present; ++j) out += alphabet[group >> (18 - 6 * j) & 63U];
    if (padded) out.append(3 - present, '=');
  }
  return out;
}

// How many groups of eight bytes are plain ASCII, as most text is from end to end.
std::size_t ascii_words(ByteView bytes) {
  std::size_t words = 0;
  for (; (words + 1) * 8 <= bytes.size(); ++words) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data() + words * 8, sizeof word);
    if ((word & 0x8080808080808080) != 0) break;
  }
  return words;
}

}  // namespace

char* write_hex(ByteView bytes, char* out) {
  static constexpr auto kPairs = [] {
    std::array<std::array<char, 2>, 256> all{};
    for (std::size_t b = 0; b < all.size(); ++b) all[b] = {kHexDigits[b >> 4], kHexDigits[b & 15]};
    return all;
  }();
  for (const char c : bytes) {
    std::memcpy(out, kPairs[static_cast<std::uint8_t>(c)].data(), 2);
    out += 2;
  }
  return out;
}

std::string to_hex(ByteView bytes) {
  std::string out(bytes.size() * 2, '\0');
  write_hex(bytes, out.data());
  return out;
}

std::optional<Bytes> from_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  Bytes out(text.size() / 2, '\0');
  for (std::size_t i = 0; i < out.size(); ++i) {
    const int high = hex_value(text[2 * i]);
    const int low = hex_value(text[2 * i + 1]);
    if (high < 0 || low < 0) return std::nullopt;
    out[i] = static_cast<char>(high << 4 | low);
  }
  return out;
}

std::string to_base64url(ByteView bytes) { return encode_base64(bytes, kBase64Url, false); }
std::string to_base64(ByteView bytes) { return encode_base64(bytes, kBase64, true); }

std::optional<Bytes> from_base64url(std::string_view text) {
  if (text.size() % 4 == 1) return std::nullopt;
  Bytes out;
  out.reserve(text.size() * 3 / 4);
  std::uint32_t group = 0;
  int bits = 0;
  for (const char c : text) {
    const auto digit = kBase64Url.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    group = group << 6 | static_cast<std::uint32_t>(digit);
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    out += static_cast<char>(group >> bits & 0xffU);
  }
  // Left-over bits must be zero, or two texts would mean the same bytes.
  if ((group & ((1U << bits) - 1)) != 0) return std::nullopt;
  return out;
}

bool is_utf8(ByteView bytes) {
  std::size_t i = ascii_words(bytes) * 8;
  while (i < bytes.size()) {
    const auto lead = static_cast<std::uint8_t>(bytes[i]);
    if (lead < 0x80) {
      ++i;
      continue;
    }
    const int more = lead >= 0xc2 && lead <= 0xdf   ? 1
                     : lead >= 0xe0 && lead <= 0xef ? 2
                     : lead >= 0xf0 && lead <= 0xf4 ? 3
                                                    : 0;
    if (more == 0 || i + static_cast<std::size_t>(more) >= bytes.size()) return false;
    for (int j = 1; j <= more; ++j) {
      const auto next = static_cast<std::uint8_t>(bytes[i + static_cast<std::size_t>(j)]);
      if ((next & 0xc0U) != 0x80U) return false;
    }
    const auto second = static_cast<std::uint8_t>(bytes[i + 1]);
    const bool overlong = (lead == 0xe0 && second < 0xa0) || (lead == 0xf0 && second < 0x90);
    const bool outside = (lead == 0xed && second > 0x9f) || (lead == 0xf4 && second > 0x8f);
    if (overlong || outside) return false;
    i += static_cast<std::size_t>(more) + 1;
  }
  return true;
}

}  // namespace parley
