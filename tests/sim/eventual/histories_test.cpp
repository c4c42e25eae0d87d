// The checkers of batches, CRDTs and the feed get a false history beside each true one.
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/eventual/batch_history.h"
#include "tests/sim/eventual/crdt_history.h"
#include "tests/sim/eventual/feed_mirror.h"

namespace parley::sim {
namespace {

Instant at(int second) { return Instant{} + std::chrono::seconds(second); }
std::string rule_of(const std::optional<Violation>& found) { return found ? found->rule : "none"; }

replication::VersionVector up_to(std::uint64_t counter, std::uint64_t epoch = 0) {
  replication::VersionVector context;
  context.add({{{}, epoch}, counter});
  return context;
}

TEST_CASE("batch history: a finished batch has all of its effects, once") {
  using enum BatchOp::Kind;
  BatchHistory history;
  const auto read = [&](int second, const std::vector<client::Value>& values) {
    return rule_of(history.read("key", values, at(second), at(second)));
  };
  const auto add = [&](BatchOp::Kind kind, int second) {
    return &history.add({{"key", {kind}}}, at(second));
  };
  BatchOp* put = add(Put, 1);
  const client::Value value{put->value(), {}};
  CHECK(read(2, {}) == "none");
  put->finished = at(3);
  SECTION("a put") {
    CHECK(read(4, {value}) == "none");
    CHECK(read(5, {}) == "atomic");
  }
  SECTION("two puts do not excuse each other") {
    CHECK(read(4, {{add(Put, 1)->value(), {}}}) == "none");
    CHECK(read(5, {}) == "atomic");
  }
  SECTION("a delete") {
    add(Delete, 4)->finished = at(6);
    CHECK(read(5, {value}) == "none");
    CHECK(read(7, {value}) == "resurrected");
  }
  SECTION("a delete whose outcome is unknown") {
    add(Delete, 4);
    CHECK(read(5, {}) == "none");
    CHECK(read(6, {value}) == "resurrected");
  }
  SECTION("a touch") {
    BatchOp* touch = add(Touch, 4);
    touch->finished = at(5);
    CHECK(read(6, {{value.value, {}, touch->expiry()}}) == "none");
    CHECK(read(7, {value}) == "atomic");
  }
  SECTION("a put that expires") {
    const WallTime expires = put->writes.at("key").expires = fake::wall_at(at(8));
    CHECK(read(4, {{value.value, {}, expires}}) == "none");
    CHECK(read(4, {value}) == "atomic");
    CHECK(read(9, {}) == "none");
    CHECK(read(9, {{value.value, {}, expires}}) == "atomic");
    CHECK(read(5, {}) == "atomic");
    add(Touch, 4)->finished = at(5);
    CHECK(read(9, {}) == "atomic");
  }
  SECTION("a refused batch") {
    BatchOp* refused = add(Put, 4);
    refused->has_effect = false;
    CHECK(read(5, {{refused->value(), {}}}) == "ghost");
  }
  SECTION("a second version") {
    for (const std::uint64_t counter : {1U, 1U, 2U}) {
      CHECK(rule_of(history.stored("key", {{{}, counter}, false, {}, value.value})) ==
            (counter == 1 ? "none" : "twice"));
    }
  }
}

TEST_CASE("CRDT history: a total tells which updates count, and shows one that counts twice") {
  const std::int64_t total = CrdtHistory::amount_of(2) + CrdtHistory::amount_of(29);
  CHECK(CrdtHistory::elements_in(total) == std::set<std::size_t>{2, 29});
  CHECK_FALSE(CrdtHistory::elements_in(total + CrdtHistory::amount_of(2)));
  CHECK_FALSE(CrdtHistory::elements_in(total - CrdtHistory::amount_of(3)));
}

TEST_CASE("CRDT history: only a removal that has seen an add takes it away") {
  using enum CrdtOp::Kind;
  CrdtHistory history;
  history.add({Add, 7, at(1), true, at(2), at(2), true, replication::Dot{{}, 2}});
  CrdtOp& unknown = history.add({Add, 8, at(1)});
  CHECK(rule_of(history.read({7}, at(3))) == "none");
  CHECK(rule_of(history.read({7, 8}, at(3))) == "none");
  unknown.has_effect = false;
  CHECK(rule_of(history.read({7, 8}, at(3))) == "ghost");
  history.add({Remove, 7, at(3), false, at(4)}).seen = up_to(1);
  CHECK(rule_of(history.read({}, at(5))) == "lost");
  CHECK(history.winning_adds() == 1);
  history.add({Remove, 7, at(5), true, at(6), at(6)}).seen = up_to(2);
  CHECK(rule_of(history.read({}, at(7))) == "none");
  CHECK(rule_of(history.read({7}, at(7))) == "resurrected");
}

TEST_CASE("CRDT history: the last touch that came in time decides what expires") {
  CrdtHistory history;
  const auto read = [&](const std::set<std::size_t>& elements, int second) {
    return rule_of(history.read(elements, at(second), {at(second), 1s}));
  };
  history.add({CrdtOp::Kind::Add, 7, at(1), true, at(2), at(2)});
  history.touch({at(3), at(10), at(4)});
  CHECK(read({}, 8) == "lost");
  CHECK(read({}, 10) == "none");
  CHECK(read({7}, 10) == "none");
  CHECK(read({7}, 12) == "expired");
  history.add({CrdtOp::Kind::Add, 8, at(12), true, at(13), at(13)});
  CHECK(read({}, 14) == "lost");
  CrdtTouch& never = history.touch({at(5), Instant::max()});
  CHECK(read({8}, 14) == "none");
  CHECK(read({7, 8}, 14) == "none");
  never.stored = at(6);
  CHECK(read({8}, 14) == "lost");
}

TEST_CASE("feed mirror: a value may return (only if the key has had an expiry)") {
  const std::vector<client::Value> values{{"value", {}}};
  const char* key = GENERATE(as<const char*>{}, "crdt", "session", "batch-ttl");
  const bool has_had_expiry = GENERATE(false, true);
  FeedMirror mirror;
  CHECK(mirror.change(key, {}, up_to(2), has_had_expiry));
  CHECK(mirror.change(key, values, up_to(2), has_had_expiry) == has_had_expiry);
  CHECK_FALSE(mirror.change(key, values, up_to(1), has_had_expiry));
}

TEST_CASE("feed mirror: a state may repeat or follow a purge, but not go back") {
  const std::vector<client::Value> values{{"value", {}}};
  FeedMirror mirror;
  for (const char* key : {"key", "batch"}) {
    CHECK(mirror.change(key, values, up_to(2)));
    CHECK(mirror.change(key, values, up_to(2)));
    CHECK_FALSE(mirror.change(key, values, up_to(1)));
  }
  CHECK(mirror.change("batch", {}, {}));
  CHECK_FALSE(mirror.change("batch", values, up_to(2)));
  mirror.reset();
  CHECK(mirror.change("batch", values, up_to(1, 1)));
  mirror.synced();
  CHECK(mirror.has("batch", values));
  CHECK_FALSE(mirror.has("key", values));
}

}  // namespace
}  // namespace parley::sim
