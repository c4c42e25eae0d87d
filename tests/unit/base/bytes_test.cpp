#include "base/bytes.h"

#include <cctype>

#include "base/parse_number.h"
#include "tests/catch.h"

using namespace parley;

TEST_CASE("bytes: hexadecimal round trip, both cases") {
  CHECK(to_hex(Bytes("\x00\xff\x10", 3)) == "00ff10");
  CHECK(from_hex("00FF10") == Bytes("\x00\xff\x10", 3));
  CHECK_FALSE(from_hex("0"));
  CHECK_FALSE(from_hex("0g"));
}

TEST_CASE("bytes: base64 has the examples of its standard") {
  const char* const texts[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
  for (std::size_t size = 0; size < std::size(texts); ++size) {
    const Bytes bytes("foobar", size), padded = texts[size];
    CHECK(to_base64(bytes) == padded);
    CHECK(from_base64url(padded.substr(0, padded.find('='))) == bytes);
  }
  CHECK(to_base64("\xfb\xff") == "+/8=");
  CHECK(to_base64url("\xfb\xff") == "-_8");
  CHECK(to_base64(Bytes(300, '\0')) == Bytes(400, 'A'));  // in one line
}

TEST_CASE("bytes: decoders take only their digits, and no left-over bits") {
  constexpr ByteView kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  for (int byte = 0; byte < 256; ++byte) {
    const char c = static_cast<char>(byte);
    for (std::size_t size = 1; size <= 8; ++size) {
      for (std::size_t at = 0; at < size; ++at) {
        const Bytes text = Bytes(size, 'A').replace(at, 1, 1, c);
        const std::size_t digit = kDigits.find(c), spare_bits = at + 1 == size ? size * 6 % 8 : 0;
        const bool is_valid = digit < 64 && size % 4 != 1 && digit % (1U << spare_bits) == 0;
        REQUIRE(from_base64url(text).has_value() == is_valid);
        REQUIRE(from_hex(text).has_value() == (size % 2 == 0 && std::isxdigit(byte) != 0));
      }
    }
  }
}

TEST_CASE("numbers: only a whole text that fits the type is parsed") {
  CHECK(parse_number<std::uint16_t>("065535") == 65535);
  CHECK(parse_number<int>("-7") == -7);
  for (const char* text : {"", "65536", "-1", "+1", " 1", "1 ", "1.0", "0x1"})
    CHECK_FALSE(parse_number<std::uint16_t>(text));
}
