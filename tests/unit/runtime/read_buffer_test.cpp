#include "runtime/kj/read_buffer.h"

#include "base/random.h"
#include "tests/catch.h"

namespace parley::runtime {
namespace {

TEST_CASE("read buffer: it keeps no large memory once it is empty", "[runtime]") {
  ReadBuffer buffer;
  buffer.tail().append(1_MiB, 'x');
  buffer.give(1_MiB);
  Bytes read(1_MiB, '\0');
  CHECK(buffer.take(read.data(), read.size()) == read.size());
  CHECK(buffer.tail().capacity() < 1_KiB);
}

TEST_CASE("read buffer: the reader gets what was given, and what was dropped takes no room",
          "[runtime]") {
  Random random(1);
  ReadBuffer buffer;
  Bytes given, unseen;
  for (int step = 0; step < 4000; ++step) {
    const bool reader_rests = step / 500 % 2 == 1;
    for (auto words = random.below(512); words > 0 && unseen.size() < 16_KiB; --words) {
      const Bytes word(8, static_cast<char>(random.below(256)));
      buffer.tail() += word;
      unseen += word;
    }
    const std::size_t next = 8 * random.below(unseen.size() / 8 + 1);
    if (random.below(8) == 0) {
      buffer.give(next);
      given += unseen.substr(0, next);
    } else {
      buffer.drop(next);
    }
    unseen.erase(0, next);
    Bytes read(reader_rests ? 0 : random.below(1000), '\0');
    read.resize(buffer.take(read.data(), read.size()));
    REQUIRE(given.starts_with(read));
    given.erase(0, read.size());
    REQUIRE(buffer.size() == given.size());
    REQUIRE(buffer.unseen() == unseen);
    REQUIRE((buffer.tail().size() - unseen.size()) % 8 == 0);
    REQUIRE(buffer.tail().size() <= 2 * (given.size() + unseen.size()) + 96_KiB);
  }
}

}  // namespace
}  // namespace parley::runtime
