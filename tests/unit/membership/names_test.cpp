// The deciders of names: who has one, and whose place an empty node with a name takes.
#include "membership/layout/names.h"

#include "membership/layout/layout_codec.h"
#include "membership/membership_codec.h"
#include "membership/topology/join.h"
#include "tests/catch.h"
#include "tests/unit/membership/dc_layouts.h"

namespace parley::membership {
namespace {

using namespace lettered;

constexpr ClusterId kNamedCluster{{1}};

// Each member's name is its letter.
Layout named_layout(std::string_view members, std::string_view owners = "ABC") {
  Layout layout = layout_of(members, owners);
  for (const char letter : members) REQUIRE(claim_name(layout, id(letter), {letter}).ok());
  return layout;
}

JoinAskReply showing(const Layout& layout) {
  JoinAskReply reply;
  reply.has_cluster = true;
  reply.cluster = kNamedCluster;
  reply.layout.layout = std::make_shared<const Layout>(layout);
  for (const LayoutMember& member : layout.members) reply.nodes.push_back(member.record);
  return reply;
}

// What a member says of A.
JoinAskReply opinion(char of, PlaceVerdict verdict) {
  JoinAskReply reply;
  reply.has_cluster = true;
  reply.cluster = kNamedCluster;
  reply.node = id(of);
  reply.nodes = {record_of('A')};
  reply.place = verdict;
  reply.place_generation = of == 'B' ? 9 : 3;
  return reply;
}

std::string verdict_of(const PlacePoll& poll) {
  const auto verdict = poll.verdict();
  return verdict ? "above " + std::to_string(*verdict) : verdict.error().message;
}

// An empty node whose only seed, B, has given its answer.
JoinOutbox after_seed(JoinOptions options, const Result<JoinAskReply>& answer) {
  const Endpoint seed = record_of('B').peer();
  options.self = id('Z');
  options.seeds = {{"seed", {seed}}};
  Join join(std::move(options));
  JoinOutbox out;
  join.on_tick({}, out);
  join.on_ask_answer({}, seed, answer, out);
  return out;
}

TEST_CASE("names: none can be taken for an address, an id or a flag", "[membership]") {
  for (const char* name : {"parley-0", "n1", "DB_2", "db3.example.com", "4f2a9c01d7e3"}) {
    INFO(name);
    CHECK(check_node_name(name).ok());
  }
  for (const char* name :
       {"", "3", "10.0.0.3", "::1", "db:7401", "LocalHost", "all", "-", "--yes", "a b", "a,b",
        "a@b", "a=b", "$(POD)", "3C29BE83-5fee-b8e5-7117-6690337a4f00"}) {
    INFO(name);
    CHECK_FALSE(check_node_name(name).ok());
  }
  CHECK(check_node_name(std::string(64, 'a')).ok());
  CHECK_FALSE(check_node_name(std::string(65, 'a')).ok());
}

TEST_CASE("names: one member has each, until it leaves", "[membership]") {
  Layout layout = named_layout("ABCD");
  CHECK(after(layout, claim_name, id('A'), "new").stage == layout.stage);
  REQUIRE(claim_name(layout, id('A'), "d").ok());
  CHECK(find_named(layout, "d") == layout.find(id('D')));
  CHECK(find_named(layout, "A") == nullptr);
  CHECK(find_named(layout, "") == nullptr);
  layout = after(after(after(layout, begin_leave, id('D')), hand_over), end_with_all);
  CHECK_FALSE(claim_name(layout, id('D'), "other").ok());
  REQUIRE(claim_name(layout, id('A'), "d").ok());
  CHECK(find_named(view_of(layout), "D") == id('A'));
  CHECK(membership::name_of(view_of(layout), id('D')) == "D");
  CHECK(*decode<Layout>(encode(layout)) == layout);
}

TEST_CASE("names: the item has a frozen form, and leaves unknown ones alone", "[membership]") {
  NodeRecord record = record_of('A');
  record.items = Bytes("\0\1\0x\x80\0\0", 7);
  const NodeRecord named = with_name(with_name(record, "earlier"), "pq");
  CHECK(named.items == Bytes("\0\1\0x\1\2\0pq\x80\0\0", 12));
  CHECK(membership::name_of(named) == "pq");
  CHECK(with_name(named, "").items == record.items);
}

TEST_CASE("names: a member's own record wins over the layout's copy", "[membership]") {
  Records records;
  records.merge(std::make_shared<const Layout>(named_layout("ABC")));
  CHECK(records.merge(record_of('A')));
}

TEST_CASE("names: a joiner's name travels with its address", "[membership]") {
  JoinAsk ask{id('Z'), "c", false, "[::1]:7401"};
  ask.name = GENERATE("pod-1", "");
  CHECK(encode_join_ask(ask).find(*ask.name + "@[::1]:7401") != Bytes::npos);
  CHECK(*decode_join_ask(encode_join_ask(ask)) == ask);
  ask.name = "two\nlines";
  CHECK_FALSE(decode_join_ask(encode_join_ask(ask)).ok());
}

TEST_CASE("place poll: a majority sees the member as down and nobody as up", "[membership]") {
  struct Row {
    std::string members, owners, say_down, say_up, verdict;
  };
  for (const Row& row : std::vector<Row>{
           {"A", "A", "", "", "a majority"},
           {"AB", "AB", "", "", "a majority"},
           {"AB", "AB", "B", "", "above 9"},
           {"ABC", "ABC", "BC", "", "above 9"},
           {"ABC", "A", "B", "", "a majority"},
           {"ABC", "A", "BB", "", "a majority"},  // it has C's address too
           {"ABC", "A", "BZ", "", "a majority"},
           {"ABC", "ABC", "BC", "A", "the member A at 127.0.0.1:7401 to be down"},
           {"ABCD", "A", "BC", "", "a majority"},
           {"ABCDE", "A", "BC", "", "a majority"},
           {"ABCDE", "A", "CDE", "", "above 3"},
           {"ABCDE", "A", "CDE", "B", "the member A at"},
           {"ABCDE", "ABC", "CDE", "", "the member B at 127.0.0.2:7401 to serve"},
       }) {
    PlacePoll poll(showing(named_layout(row.members, row.owners)), id('A'));
    CHECK(poll.awaited().size() == row.members.size());
    for (const char one : row.say_down) poll.on_answer({}, opinion(one, PlaceVerdict::Free));
    for (const char one : row.say_up) poll.on_answer({}, opinion(one, PlaceVerdict::IsUp));
    INFO(row.members << ", down for " << row.say_down << ": " << verdict_of(poll));
    CHECK(verdict_of(poll).starts_with(row.verdict));
  }
}

TEST_CASE("place poll: the only witness does not free the place", "[membership]") {
  JoinAskReply shown = showing(named_layout("AB")), answer = opinion('B', PlaceVerdict::Free);
  SECTION("it is in another cluster") { answer.cluster = ClusterId{{2}}; }
  SECTION("it has a newer layout than the seed") { answer.layout.version.number = 2; }
  SECTION("it rebuilds itself") {
    shown.nodes.back() = record_of('B');
    shown.nodes.back().serves = false;
  }
  PlacePoll poll(shown, id('A'));
  poll.on_answer({}, answer);
  CHECK_FALSE(poll.verdict().ok());
}

TEST_CASE("takeover: a machine keeps its place while a further node answers", "[membership]") {
  Layout layout = named_layout("ABCD");
  layout.find(id('D'))->record.ring.machine = ring::machine_begun_by(id('A'));
  PlacePoll poll(showing(layout), id('A'));
  for (const char one : {'B', 'C', 'D'}) poll.on_answer({}, opinion(one, PlaceVerdict::Free));
  const bool has_seat = GENERATE(false, true);
  CHECK(Takeover({record_of('Z').peer(), 0s, has_seat}).on_poll({}, poll).ok() == has_seat);
}

TEST_CASE("takeover: the wait begins anew when somebody sees the member", "[membership]") {
  PlacePoll down(showing(named_layout("ABC")), id('A')), up = down;
  for (const char one : {'B', 'C'}) down.on_answer({}, opinion(one, PlaceVerdict::Free));
  up.on_answer({}, opinion('B', PlaceVerdict::IsUp));
  CHECK(Takeover({record_of('A').peer(), 60s}).on_poll({}, down).ok());
  Takeover takeover({record_of('Z').peer(), 60s});
  for (const auto time : {0s, 9s, 10s, 19s})
    CHECK_FALSE(takeover.on_poll(Instant{} + time, time == 9s ? up : down).ok());
  CHECK(takeover.on_poll(Instant{} + 20s, down).ok());
}

TEST_CASE("join: the own name goes before --replace", "[membership]") {
  struct Row {
    std::string name, replaces, place_of;
    std::size_t asked;
  };
  const std::string a = to_text(id('A'));
  for (const Row& row : std::vector<Row>{
           {"a", "", a, 3},
           {"A", "C", a, 3},
           {"A", "127.0.0.3", a, 3},
           {"A", "nobody", a, 3},
           {"A", "a", a, 1},  // the operator's word stands for the majority's
           {"A", "127.0.0.1", a, 1},
           {"A", a, a, 1},
           {"", "A", a, 1},
           {"new", "A", a, 1},
           {"new", "127.0.0.1", "127.0.0.1", 1},
           {"new", "nobody", "nobody", 1},  // which the seed refuses
           {"new", "NEW", "", 0},
           {"new", "", "", 0},
       }) {
    INFO("--name " << row.name << " --replace " << row.replaces);
    JoinOptions options;
    options.name = row.name;
    options.replaces = row.replaces;
    const JoinOutbox out = after_seed(options, showing(named_layout("ABC")));
    CHECK(out.place_of == row.place_of);
    CHECK(out.place_asks.size() == row.asked);
    CHECK(out.applies_to.has_value() == (row.asked == 0));
  }
}

TEST_CASE("join: a name waits for the end of its member's removal", "[membership]") {
  JoinOptions options;
  options.name = "A";
  const Layout dropped =
      after(after(named_layout("ABCD"), begin_removal, std::vector{id('A')}), hand_over);
  const JoinOutbox out = after_seed(options, showing(dropped));
  CHECK((out.place_asks.empty() && !out.applies_to));
  CHECK(after_seed(options, showing(after(dropped, end_with_all))).applies_to.has_value());
}

TEST_CASE("names: each centre has its own", "[membership]") {
  Layout layout = after(with_dc(named_layout("ABC"), "west", "DE"), claim_name, id('D'), "a");
  const View view = view_of(after(layout, claim_name, id('E'), "A"));
  CHECK(find_named(view, "east/a") == id('A'));
  CHECK(find_named(view, "west/A") == id('D'));
  CHECK(find_named(view, "B") == id('B'));
  CHECK(qualified_name(view, id('E')).empty());
  for (const char* text : {"A", "west/B", "north/A", "west/", "/A"}) CHECK(!find_named(view, text));
  CHECK(check_unambiguous(view, "A").error().message.ends_with("east/A or west/a"));
  layout = after_change(after(layout, remove_dc, DcRemoval{"west"}));
  CHECK(qualified_name(view_of(with_dc(layout, "north", "")), id('D')) == "west/a");
}

TEST_CASE("join: a name never gives a place in another centre", "[membership]") {
  const Layout before = named_layout("ABC"), layout = with_dc(before, "west", "");
  JoinOptions options;
  options.name = "A";
  CHECK(after_seed(options, showing(layout)).refused.has_value());
  options.dc = "east";
  CHECK(after_seed(options, showing(layout)).place_of == to_text(id('A')));
  options.dc = "west";
  const JoinOutbox early = after_seed(options, showing(before));
  CHECK((early.place_asks.empty() && !early.applies_to && !early.refused));
  options.replaces = GENERATE("", "A", "west/A");
  options.found = options.replaces.empty();
  const JoinOutbox out = after_seed(options, showing(layout));
  CHECK((out.place_asks.empty() && out.applies_to.has_value()));
}

TEST_CASE("join: --found gives way only to a cluster that has the node's name", "[membership]") {
  JoinOptions options;
  options.name = "A";
  options.found = true;
  const Error silence{ErrorCode::Unreachable, ""};
  CHECK(after_seed(options, silence).found);
  CHECK(after_seed(options, Error{ErrorCode::WrongCluster, ""}).found);
  CHECK(after_seed(options, showing(named_layout("BCD"))).found);
  CHECK_FALSE(after_seed(options, showing(named_layout("ABC"))).found);
  CHECK_FALSE(after_seed(options, Error{ErrorCode::NotReady, ""}).found);
  options.copies = true;  // it has taken the member's id
  CHECK_FALSE(after_seed(options, silence).found);
}

}  // namespace
}  // namespace parley::membership
