// The separator of a keyspace: as it is typed, and in layouts.
#include "base/separator.h"

#include "membership/layout/layout_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

using lettered::after;

Status create_chat(Layout& layout) {
  return create_keyspace(layout, "chat", KeyspaceId{{8}}, {.separator = '\0'});
}

TEST_CASE("separator: what is shown can be typed, and mistakes name their cause") {
  for (int code = 0; code < 128; ++code) {
    const Bytes byte(1, static_cast<char>(code));
    CHECK(parse_separator(separator_text(byte)).value() == byte);
  }
  using Rows = std::map<std::string, std::string>;
  for (const auto& [text, byte] :
       Rows{{" ", " "}, {"\t", "\t"}, {"\\t", "\t"}, {"\\\\", "\\"}, {"0x1F", "\x1f"}})
    CHECK(parse_separator(text).value() == byte);
  for (const auto& [text, cause] : Rows{{"", "empty"},
                                        {"::", "one ASCII"},
                                        {"§", "one ASCII"},
                                        {"\\xff", "one ASCII"},
                                        {"\\xzz", "one ASCII"},
                                        {"t", "in quotes"},
                                        {"0", "\\x30"}})
    CHECK(parse_separator(text).error().message.find(cause) != std::string::npos);
}

TEST_CASE("separator: a layout has the second form exactly while a keyspace has one") {
  const Layout plain = lettered::layout_of("ABC"), sorted = after(plain, create_chat);
  const Layout dropped = after(sorted, drop_keyspace, "chat", WallTime{1}, nullptr);
  CHECK(encode(plain)[0] == 1);
  CHECK(encode(after(dropped, erase_keyspace, "chat"))[0] == 1);
  for (const Layout& layout : {sorted, dropped}) {
    const Bytes bytes = encode(layout);
    CHECK(bytes[0] == 2);
    CHECK(decode<Layout>(bytes).value() == layout);
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK(!decode<Layout>(bytes.substr(0, size)));
  }
  VoteRequest vote;
  vote.base.layout = std::make_shared<Layout>(plain);
  vote.value = std::make_shared<Layout>(sorted);
  const VoteRequest decoded = decode<VoteRequest>(encode(vote)).value();
  CHECK(*decoded.base.layout == plain);
  CHECK(*decoded.value == sorted);
  CHECK(!decode<ProgressRequest>("\2" + encode(ProgressRequest{}).substr(1)));
}

}  // namespace
}  // namespace parley::membership
