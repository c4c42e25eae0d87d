#include "base/bytes.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

#include "base/parse_number.h"

namespace parley {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";

// EVP_EncodeBlock or EVP_DecodeBlock. An error gives nothing.
Bytes convert_base64(decltype(EVP_EncodeBlock)& convert, ByteView in, std::size_t max_bytes) {
  Bytes out(max_bytes, '\0');
  const int size =
      convert(reinterpret_cast<unsigned char*>(out.data()),
              reinterpret_cast<const unsigned char*>(in.data()), static_cast<int>(in.size()));
  out.resize(static_cast<std::size_t>(std::max(size, 0)));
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
    const auto byte = parse_number<std::uint8_t>(text.substr(2 * i, 2), 16);
    if (!byte) return std::nullopt;
    out[i] = static_cast<char>(*byte);
  }
  return out;
}

std::string to_base64(ByteView bytes) {
  return convert_base64(EVP_EncodeBlock, bytes, (bytes.size() + 2) / 3 * 4 + 1);
}

std::string to_base64url(ByteView bytes) {
  std::string text = to_base64(bytes);
  while (text.ends_with('=')) text.pop_back();
  for (char& c : text) c = c == '+' ? '-' : c == '/' ? '_' : c;
  return text;
}

std::optional<Bytes> from_base64url(std::string_view text) {
  std::string padded(text);
  for (char& c : padded) c = c == '-' ? '+' : c == '_' ? '/' : c;
  padded.resize((text.size() + 3) / 4 * 4, 'A');
  Bytes out = convert_base64(EVP_DecodeBlock, padded, padded.size() / 4 * 3);
  out.resize(text.size() * 3 / 4);
  // OpenSSL accepts blanks and left-over bits, but no two texts may mean the same bytes.
  if (to_base64url(out) != text) return std::nullopt;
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
