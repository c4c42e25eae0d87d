#include "api/client/stranger.h"

#include "runtime/rpc/frame.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

bool has(const std::optional<std::string>& text, const std::string& part) {
  return text && text->find(part) != std::string::npos;
}

TEST_CASE("stranger: Cap'n Proto is a node's client port", "[api]") {
  const std::string one_segment("\0\0\0\0\x05\0\0\0\0\0\0\0\1\0\1\0", 16);
  const std::string three_segments("\2\0\0\0\x05\0\0\0\1\0\0\0\1\0\0\0", 16);
  CHECK_FALSE(stranger_of(one_segment));
  CHECK_FALSE(stranger_of(three_segments));
  CHECK_FALSE(stranger_of(one_segment.substr(0, 5)));
}

TEST_CASE("stranger: what is no client port is named, and the right one", "[api]") {
  runtime::FrameHeader hello;
  hello.verb = static_cast<runtime::Verb>(1);
  const auto peer = stranger_of(runtime::encode_frame(hello, std::string(120, 'h')));
  CHECK(has(peer, "that is the peers' port; clients use 7400"));
  CHECK(has(stranger_of("HTTP/1.1 400 Bad Request\r\n\r\n"),
            "that is an HTTP port; clients use 7400"));
  CHECK(has(stranger_of("SSH-2.0-OpenSSH_9.2\r\n"), "is no Parley: \"SSH-2.0-OpenSSH_9.2\""));
  CHECK(stranger_of("\x15\x03\x01\x02\x02\x28") == "what answers there is no Parley");
  CHECK(has(stranger_of(std::string(5000, 'x')), std::string(40, 'x') + "\""));
}

}  // namespace
}  // namespace parley::client
