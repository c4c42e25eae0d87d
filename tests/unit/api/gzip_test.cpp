// Reading and writing gzip.
#include "api/rows/gzip.h"

#include "api/rows/text_decoder.h"
#include "base/random.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

// What `printf hello | gzip -n` gives.
Bytes hello() {
  return from_hex("1f8b0800000000000003cb48cdc9c9070086a6103605000000").value_or("");
}

TEST_CASE("gzip: joined files are read as one (a byte at a time, with padding)", "[api][rows]") {
  GzipReader reader;
  Bytes text;
  for (const char byte : hello() + hello() + Bytes(3, '\0')) {
    reader.add({&byte, 1});
    text += *reader.next();
  }
  reader.end();
  CHECK(reader.next()->empty());
  CHECK(text == "hellohello");
}

TEST_CASE("gzip: data that is cut short or damaged is refused", "[api][rows]") {
  Bytes file = hello();
  for (std::size_t size = 2; size < file.size(); ++size) {
    CHECK(decode_text(file.substr(0, size), 99).error().message == "the gzip data is cut short");
  }
  CHECK_FALSE(decode_text(file + "more", 99));
  file[18] = 'x';  // in the checksum
  CHECK(decode_text(file, 99).error().message == "the gzip data is damaged");
}

TEST_CASE("gzip: what is written is read again, up to the maximum size", "[api][rows]") {
  Random random(1);
  Bytes text(200'000, 'x');
  for (int i = 0; i < 200'000; ++i) text += static_cast<char>(1 + random.below(127));
  GzipWriter writer;
  Bytes file = writer.add(text);
  file += writer.end();
  CHECK((*decode_text(file, text.size()) == text));
  CHECK(decode_text(file, text.size() - 1).error().code == ErrorCode::TooLarge);
}

}  // namespace
}  // namespace parley::api
