#include "membership/topology/join.h"

#include "tests/catch.h"

namespace parley::membership {
namespace {

NodeId id(std::uint8_t n) {
  NodeId out;
  out.octets[0] = n;
  return out;
}
Endpoint at(std::uint8_t n) { return {"127.0.0." + std::to_string(n), 7401}; }
ClusterId cluster(std::uint8_t n = 1) {
  ClusterId out;
  out.octets[0] = n;
  return out;
}
JoinAskReply none(std::uint8_t n, bool would_found = false) {
  JoinAskReply reply;
  reply.node = id(n);
  reply.would_found = would_found;
  return reply;
}
JoinAskReply member(std::uint8_t n, const std::vector<std::uint8_t>& ring) {
  JoinAskReply reply = none(n);
  reply.has_cluster = true;
  reply.cluster = cluster();
  for (const std::uint8_t m : ring) {
    NodeRecord record;
    record.node = id(m);
    record.version = NodeRecord::kFirstVersion;
    record.address = at(m).address;
    record.peer_port = 7401;
    record.ring = {id(m), 1, ring::RingStatus::Normal, "", {m}};
    reply.nodes.push_back(record);
  }
  reply.layout.layout = std::make_shared<const Layout>(first_layout(reply.nodes, {}));
  return reply;
}
JoinOptions options(std::uint8_t self, const std::vector<std::uint8_t>& seeds) {
  JoinOptions out;
  out.self = id(self);
  out.self_at = at(self);
  for (const std::uint8_t seed : seeds) out.seeds.push_back({to_text(at(seed)), {at(seed)}});
  return out;
}
const Error kUnreachable{ErrorCode::Unreachable, "connection refused"};

struct Bench {
  explicit Bench(JoinOptions o) : join(std::move(o)) { join.on_tick(now, out); }
  void next_round() {
    now = join.next_wake();
    out = {};
    join.on_tick(now, out);
  }
  void answer(std::uint8_t seed, const Result<JoinAskReply>& reply) {
    join.on_ask_answer(now, at(seed), reply, out);
  }
  Instant now{Duration(5s)};
  JoinOutbox out;
  Join join;
};

TEST_CASE("join: founds at once without seeds, alone among them, or when told", "[membership]") {
  CHECK(Bench(options(1, {})).out.found);
  CHECK(Bench(options(1, {1, 1})).out.found);
  auto told = options(2, {1});
  told.found = true;
  CHECK(Bench(told).out.found);
  CHECK_FALSE(Bench(options(2, {1})).out.found);
}

TEST_CASE("join: the first seed founds when every other seed said that it has no cluster",
          "[membership]") {
  Bench bench(options(1, {1, 2, 3}));
  CHECK(bench.out.asks.size() == 2);
  bench.answer(2, none(2));
  CHECK_FALSE(bench.out.found);
  bench.answer(3, kUnreachable);
  CHECK_FALSE(bench.out.found);
  CHECK(bench.join.waiting_for() == "seeds that do not answer: 127.0.0.3:7401");
  bench.next_round();
  bench.answer(2, none(2));
  bench.answer(3, none(3));
  CHECK(bench.out.found);
}

TEST_CASE("join: of two first seeds only the lower id founds", "[membership]") {
  Bench low(options(1, {1, 2}));
  low.answer(2, none(2, true));
  CHECK(low.out.found);
  Bench high(options(2, {2, 1}));
  high.answer(1, none(1, true));
  CHECK_FALSE(high.out.found);
  CHECK(high.join.waiting_for().find("127.0.0.1:7401") != std::string::npos);
}

TEST_CASE("join: of nodes that gave up clusters for each other's the lowest id founds",
          "[membership]") {
  JoinOptions gave_up = options(2, {1, 3});
  gave_up.gave_up = true;
  Bench bench(gave_up);
  CHECK(bench.join.would_found());
  bench.answer(1, none(1, true));
  bench.answer(3, none(3, true));
  CHECK_FALSE(bench.out.found);
  bench.next_round();
  bench.answer(1, none(1));
  bench.answer(3, none(3, true));
  CHECK(bench.out.found);
}

TEST_CASE("join: another node never founds", "[membership]") {
  Bench bench(options(2, {1, 2}));
  bench.answer(1, none(1));
  CHECK_FALSE(bench.out.found);
  CHECK(bench.join.waiting_for() == "the first seed to found the cluster");
}

TEST_CASE("join: every seed that does not answer is named", "[membership]") {
  for (const std::uint8_t self : std::vector<std::uint8_t>{1, 4}) {  // the first seed, or not
    Bench bench(options(self, {1, 2, 3, 4}));
    for (const std::uint8_t n : std::vector<std::uint8_t>{1, 2, 3, 4}) {
      if (n == 2 || n == 3) bench.answer(n, kUnreachable);
      if (n != 2 && n != 3 && n != self) bench.answer(n, none(n));
    }
    CHECK_FALSE(bench.out.found);
    CHECK(bench.join.waiting_for() == "seeds that do not answer: 127.0.0.2:7401, 127.0.0.3:7401");
  }
}

TEST_CASE("join: a seed that is named twice is asked once", "[membership]") {
  Bench bench(options(1, {1, 2, 3, 2}));
  CHECK(bench.out.asks == std::vector{at(2), at(3)});
}

TEST_CASE("join: it tells others whether it would found", "[membership]") {
  CHECK(Join(options(1, {})).would_found());
  CHECK(Join(options(1, {1, 2})).would_found());
  CHECK_FALSE(Join(options(2, {1, 2})).would_found());
  auto told = options(2, {1, 2});
  told.found = true;
  CHECK(Join(told).would_found());
}

TEST_CASE("join: asks again after its pause, not before", "[membership]") {
  Bench bench(options(2, {1}));
  bench.answer(1, none(1));
  bench.out = {};
  const Instant wake = bench.join.next_wake();
  CHECK(wake == bench.now + 200ms);
  bench.join.on_tick(wake - 1ms, bench.out);
  CHECK(bench.out.asks.empty());
  bench.join.on_tick(wake, bench.out);
  CHECK(bench.out.asks.size() == 1);
  CHECK(bench.join.next_wake() == Instant::max());  // an answer comes, or its failure
}

TEST_CASE("join: it applies to its seed, and is a member once its place is saved", "[membership]") {
  Bench bench(options(9, {1}));
  bench.answer(1, member(1, {1, 2}));
  CHECK(bench.out.applies_to == at(1));
  CHECK_FALSE(bench.out.allocate);
  bench.out = {};
  bench.join.on_admission(bench.now, Done{}, bench.out);
  CHECK(bench.out.asks == std::vector{at(1)});
  bench.answer(1, member(1, {1, 2, 9}));
  REQUIRE(bench.out.allocate);
  CHECK_FALSE(bench.out.member);
  bench.join.on_saved(bench.out);
  CHECK(bench.out.member);
  CHECK(bench.join.waiting_for().empty());
}

TEST_CASE("join: whoever took a member's place needs no admission", "[membership]") {
  auto taker = options(9, {1});
  taker.copies = true;
  Bench bench(taker);
  bench.answer(1, member(1, {9, 1, 2}));
  CHECK(bench.out.allocate);
  CHECK_FALSE(bench.out.applies_to);
}

TEST_CASE("join: an answer to a question of the past changes nothing", "[membership]") {
  Bench bench(options(9, {1}));
  bench.answer(1, member(1, {1}));
  bench.join.on_admission(bench.now, Error{ErrorCode::NotReady, "not now"}, bench.out);
  bench.out = {};
  bench.join.on_admission(bench.now, Done{}, bench.out);
  bench.answer(1, member(1, {1, 9}));
  CHECK(bench.out.asks.empty());
  CHECK_FALSE(bench.out.allocate);
  CHECK(bench.join.waiting_for() == "its admission: not now");
  CHECK(bench.join.next_wake() == bench.now + 200ms);
}

TEST_CASE("join: it waits, and says why, while its seed may use formats before 0.6",
          "[membership]") {
  enum class Shows { NoLayout, EarlierCode, CodeOf06 };
  constexpr Features kOf05 = 0b11111, kOf06 = features_of(Release::V0_6);
  const struct {
    Shows shows;
    Features of_seed;
    bool waits;
  } rows[] = {{Shows::NoLayout, 0b11, true},          {Shows::NoLayout, kOf06, true},
              {Shows::EarlierCode, kOf05, true},      {Shows::EarlierCode, kOf06, true},
              {Shows::EarlierCode, kFeatures, false}, {Shows::CodeOf06, kOf06, false}};
  for (const auto& row : rows) {
    CAPTURE(&row - rows);
    JoinAskReply shown = member(1, {1, 2});
    shown.nodes.front().version = std::uint64_t{row.of_seed} << NodeRecord::kFeaturesAt | 1U;
    Layout layout = *shown.layout.layout;
    if (row.shows == Shows::EarlierCode) layout.earlier_formats = 1;
    shown.layout.layout = std::make_shared<const Layout>(layout);
    if (row.shows == Shows::NoLayout) shown.layout = {};
    Bench bench(options(9, {1}));
    bench.answer(1, shown);
    CHECK(bench.out.applies_to.has_value() != row.waits);
    if (!row.waits) continue;
    CHECK_FALSE(bench.out.refused);
    CHECK(bench.join.waiting_for().starts_with("the upgrade of members"));
    CHECK(bench.join.waiting_for().find(": 127.0.0.1:7401. Either run 0.6") != std::string::npos);
    bench.next_round();
    bench.answer(1, member(1, {1, 2}));
    CHECK(bench.out.applies_to == at(1));
  }
}

JoinAskReply place(PlaceVerdict verdict) {
  JoinAskReply reply = member(1, {3});
  reply.place = verdict;
  reply.place_generation = 8;
  return reply;
}

TEST_CASE("join: an empty node takes the place that it is offered, and applies to nobody",
          "[membership]") {
  Bench bench(options(9, {1, 2}));
  bench.answer(1, place(PlaceVerdict::Free));
  REQUIRE(bench.out.place);
  CHECK(bench.out.place->member.node == id(3));
  CHECK(bench.out.place->generation == 8);
  CHECK_FALSE(bench.out.applies_to);
  CHECK(bench.join.next_wake() == Instant::max());
}

TEST_CASE("join: a place that is not free yet is waited for, and asked for again", "[membership]") {
  for (const PlaceVerdict verdict : {PlaceVerdict::IsUp, PlaceVerdict::Another}) {
    Bench bench(options(9, {1}));
    bench.answer(1, place(verdict));
    CHECK_FALSE(bench.out.place);
    CHECK(bench.join.waiting_for().find("the member at 127.0.0.3:7401 to ") == 0);
    bench.next_round();
    CHECK(bench.out.asks == std::vector<Endpoint>{at(1)});
  }
}

TEST_CASE("join: a node that is to replace a member founds no cluster", "[membership]") {
  for (const std::vector<std::uint8_t>& seeds :
       std::vector<std::vector<std::uint8_t>>{{}, {9}, {9, 1}, {1, 9}}) {
    auto replacing = options(9, seeds);
    replacing.replaces = "127.0.0.9";
    Bench bench(replacing);
    if (seeds.size() == 2) bench.answer(1, none(1));
    CHECK_FALSE(bench.out.found);
    CHECK_FALSE(bench.join.would_found());
    CHECK_FALSE(bench.join.waiting_for().empty());
  }
}

TEST_CASE("join: refusals end it", "[membership]") {
  for (const auto code : {ErrorCode::WrongCluster, ErrorCode::Refused, ErrorCode::StaleCopy}) {
    Bench named(options(9, {1}));
    named.answer(1, Error{code, "other"});
    REQUIRE(named.out.refused.has_value());
    CHECK(named.out.refused->code == code);
    CHECK(named.join.next_wake() == Instant::max());
  }
  auto begun = options(9, {1});
  begun.known = cluster(7);
  Bench other(begun);
  other.answer(1, member(1, {1}));
  CHECK(other.out.refused.has_value());
}

TEST_CASE("join: with a join begun earlier it never founds", "[membership]") {
  auto begun = options(9, {});
  begun.known = cluster();
  CHECK_FALSE(Bench(begun).out.found);
  auto first = options(1, {1, 2});
  first.known = cluster();
  Bench bench(first);
  bench.answer(2, none(2));
  CHECK_FALSE(bench.out.found);
}

}  // namespace
}  // namespace parley::membership
