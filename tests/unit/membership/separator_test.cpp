// The separator of a keyspace: as it is typed, in layouts, and beside nodes of 0.3.0.
#include "base/separator.h"

#include "membership/layout/layout_codec.h"
#include "membership/layout/outdated.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"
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

TEST_CASE("separator: older members are named (one is down, one is not in the view yet)") {
  View view = lettered::view_of(lettered::layout_of("ABC"), "B");
  view.members[0].record.version = view.members[2].record.version = NodeRecord::kFirstVersion;
  Layout layout = lettered::layout_of("ABCD");
  CHECK(check_members_can_read(view, layout).ok());
  layout = after(layout, create_chat);
  CHECK(check_members_can_read(view, layout)
            .error()
            .message.ends_with("remove 127.0.0.2, 127.0.0.4"));
  view.members[1].record.version = layout.members[3].record.version = NodeRecord::kFirstVersion;
  CHECK(check_members_can_read(view, layout).ok());
}

TEST_CASE("separator: a keyspace and an older joiner never both get in (any order, no data)") {
  std::set<bool> outcomes;
  for (Duration lead = 0ms; lead < 100ms; lead += lead / 3 + 250us) {
    TestCluster cluster(2);
    TestNode &member = cluster[0], &joiner = cluster[1];
    member.features = kFeaturesOfRelease4;
    REQUIRE(member.boot(cluster.seeds(1)).ok());
    REQUIRE(cluster.world.run_until([&] { return member.up(); }, 10s));
    joiner.features = 0b111;
    REQUIRE(joiner.boot(cluster.seeds(1)).ok());
    cluster.world.run_for(lead);
    const auto edit = [&](Layout& layout) {
      REQUIRE(create_chat(layout).ok());
      return check_members_can_read(*member.gossiper->view(), layout);
    };
    member.gossiper->layouts().propose({edit}, [](const auto&) {});
    cluster.world.run_for(3s);
    const Layout& layout = *member.gossiper->view()->layout;
    const bool is_created = layout.has_new_settings();
    CAPTURE(lead.count(), joiner.refused);
    CHECK(is_created == (layout.members.size() == 1));
    CHECK(is_created == (joiner.refused.find("version at " + joiner.address) != std::string::npos));
    outcomes.insert(is_created);
  }
  CHECK(outcomes.size() == 2);
}

}  // namespace
}  // namespace parley::membership
