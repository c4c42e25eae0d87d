#include "runtime/kj/flat_message.h"

#include <capnp/any.h>

#include "tests/catch.h"

namespace parley::runtime::flat_message_test {
namespace {

// The root and its text lie in different segments.
Bytes two_segments() {
  capnp::MallocMessageBuilder message(1, capnp::AllocationStrategy::FIXED_SIZE);
  message.getRoot<capnp::AnyPointer>().setAs<capnp::Text>("hello");
  return flat_bytes(message);
}

std::string text_in(ByteView bytes, std::uint32_t max_segments = kMaxFlatSegments) {
  return read_flat<capnp::AnyPointer>(
      bytes,
      [](capnp::AnyPointer::Reader root) { return std::string(root.getAs<capnp::Text>().cStr()); },
      [](const char* flaw) { return std::string("refused: ") + flaw; }, max_segments);
}

TEST_CASE("flat message: it is read at any alignment", "[runtime]") {
  for (std::size_t offset = 0; offset < 8; ++offset) {
    const Bytes frame = Bytes(offset, 'x') + two_segments();
    CHECK(text_in(ByteView(frame).substr(offset)) == "hello");
  }
}

TEST_CASE("flat message: its table has to describe exactly its bytes", "[runtime]") {
  const Bytes whole = two_segments();
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK(text_in(whole.substr(0, size)) == "refused: its length");
  CHECK(text_in(whole + Bytes(8, '\0')) == "refused: its length");
}

TEST_CASE("flat message: too many segments are refused", "[runtime]") {
  CHECK(text_in(two_segments(), 2) == "hello");
  CHECK(text_in(two_segments(), 1) == "refused: its segments");
  CHECK(text_in(two_segments().replace(0, 4, 4, '\xff')) == "refused: its segments");
}

TEST_CASE("flat message: a pointer that leads outside is refused", "[runtime]") {
  Bytes bytes = two_segments();
  bytes[20] = 9;  // the segment that the root points to
  CHECK(text_in(bytes).starts_with("refused: "));
}

}  // namespace
}  // namespace parley::runtime::flat_message_test
