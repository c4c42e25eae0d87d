// The checkers of batches and CRDTs get a false history beside each true one.
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/eventual/batch_history.h"
#include "tests/sim/eventual/crdt_history.h"

namespace parley::sim {
namespace {

Instant at(int second) { return Instant{} + std::chrono::seconds(second); }
std::string rule_of(const std::optional<Violation>& found) { return found ? found->rule : "none"; }

replication::VersionVector up_to(std::uint64_t counter) {
  replication::VersionVector context;
  context.add({{}, counter});
  return context;
}

TEST_CASE("batch history: a finished batch has all of its effects, once") {
  using enum BatchOp::Kind;
  BatchHistory history;
  ClockDoubt clocks;
  const Excuses excuses;
  const auto read = [&](int second, const std::vector<client::Value>& values) {
    return rule_of(history.read("key", values, Period::at(at(second)), clocks, excuses));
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
  SECTION("clocks that are far off for a while") {
    const WallTime expires = put->writes.at("key").expires = fake::wall_at(at(8));
    clocks.far_off = {Period::up_to(at(0)), {at(5), at(10)}};
    CHECK(read(4, {}) == "atomic");
    CHECK(read(5, {}) == "none");
    CHECK(read(10, {{value.value, {}, expires}}) == "none");
    CHECK(read(11, {{value.value, {}, expires}}) == "atomic");
    CHECK(excuses.uses("far_off_clocks") == 2);
  }
  SECTION("clocks that are skewed for a while") {
    const WallTime expires = put->writes.at("key").expires = fake::wall_at(at(8));
    clocks = {20s, {}, {{at(5), at(12)}}};
    CHECK(read(4, {}) == "atomic");
    CHECK(read(5, {}) == "none");
    CHECK(read(12, {{value.value, {}, expires}}) == "none");
    CHECK(read(13, {{value.value, {}, expires}}) == "atomic");
    CHECK(excuses.uses("clock_slack") == 2);
  }
  SECTION("the end of another key's loss") {
    history.forget("other");
    CHECK(read(4, {}) == "atomic");
  }
  SECTION("the end of a loss") {
    history.forget("key");
    CHECK(read(4, {}) == "none");
    CHECK(read(4, {value}) == "ghost");
    add(Put, 5)->finished = at(6);
    CHECK(read(7, {}) == "atomic");
  }
  SECTION("no clock excuses a put without an expiry") {
    clocks.far_off = {Period::since(at(0))};
    CHECK(read(5, {}) == "atomic");
  }
  SECTION("a lost log excuses only a batch that was not ok") {
    const bool is_log_lost = GENERATE(false, true), was_ok = GENERATE(false, true);
    if (!was_ok) put->finished = Instant::max();
    put->is_committed = true;
    CHECK(rule_of(put->close(at(4), is_log_lost, excuses)) == "none");
    CHECK(read(5, {}) == (is_log_lost && !was_ok ? "none" : "atomic"));
    put->has_effect = false;
    CHECK(rule_of(put->close(at(6), is_log_lost, excuses)) == "ghost");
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

TEST_CASE("batch history: only a purge by wrong clocks lets a batch repeat, and only once") {
  const bool is_purged = GENERATE(false, true), has_jumped = GENERATE(false, true);
  BatchHistory history;
  const Excuses excuses;
  BatchOp& put = history.add({{"key", {BatchOp::Kind::Put}}}, at(1));
  const auto store = [&](std::uint64_t counter) {
    put.log_opened(excuses);
    return rule_of(history.stored("key", {{{}, counter}, false, {}, put.value()}));
  };
  const auto read = [&](int second) {
    return rule_of(history.read("key", {{put.value(), {}}}, Period::at(at(second)), {}, excuses));
  };
  CHECK(store(1) == "none");
  put.finished = at(2);
  history.add({{"key", {BatchOp::Kind::Delete}}}, at(3)).finished = at(4);
  if (is_purged) put.log_purged(at(5), {1s, {Period::since(at(has_jumped ? 5 : 6))}});
  CHECK(read(6) == "resurrected");
  CHECK(store(2) == (is_purged && has_jumped ? "none" : "twice"));
  CHECK(read(7) == (is_purged && has_jumped ? "none" : "resurrected"));
  CHECK(store(3) == "twice");
  put.finished = at(8);
  history.add({{"key", {BatchOp::Kind::Delete}}}, at(9)).finished = at(10);
  CHECK(read(11) == "resurrected");
}

TEST_CASE("CRDT history: a total tells which updates count, and shows one that counts twice") {
  const std::int64_t total = CrdtHistory::amount_of(2) + CrdtHistory::amount_of(29);
  CHECK(CrdtHistory::elements_in(total) == std::set<std::size_t>{2, 29});
  CHECK_FALSE(CrdtHistory::elements_in(total + CrdtHistory::amount_of(2)));
  CHECK_FALSE(CrdtHistory::elements_in(total - CrdtHistory::amount_of(3)));
}

struct CrdtScript {
  std::string read(const std::set<std::size_t>& elements, int second) const {
    std::int64_t total = 0;
    for (const std::size_t element : elements) total += CrdtHistory::amount_of(element);
    return read_total(total, second);
  }
  std::string read_total(std::int64_t total, int second) const {
    return rule_of(history.read({{std::to_string(total), {}, {}, 0, ValueType::Counter}},
                                Period::at(at(second)), clocks, excuses, is_lost));
  }
  // It takes a second, at a majority.
  void acked(CrdtOp::Kind kind, std::size_t element, int second) {
    history.add({kind, element, at(second), true, at(second + 1), at(second + 1)});
  }

  CrdtHistory history;
  ClockDoubt clocks{1s};
  LostSince is_lost = never_lost;
  Excuses excuses;
};

TEST_CASE_METHOD(CrdtScript, "CRDT history: only a removal that has seen an add takes it away") {
  using enum CrdtOp::Kind;
  history.add({Add, 7, at(1), true, at(2), at(2), true, replication::Dot{{}, 2}});
  CrdtOp& unknown = history.add({Add, 8, at(1)});
  CHECK(read({7}, 3) == "none");
  CHECK(read({7, 8}, 3) == "none");
  unknown.has_effect = false;
  CHECK(read({7, 8}, 3) == "ghost");
  history.add({Remove, 7, at(3), false, at(4)}).seen = up_to(1);
  CHECK(read({}, 5) == "lost");
  CHECK(history.winning_adds() == 1);
  history.add({Remove, 7, at(5), true, at(6), at(6)}).seen = up_to(2);
  CHECK(read({}, 7) == "none");
  CHECK(read({7}, 7) == "resurrected");
}

TEST_CASE_METHOD(CrdtScript,
                 "CRDT history: the last touch that came in time decides what expires") {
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

TEST_CASE_METHOD(CrdtScript, "CRDT history: wrong clocks excuse only an expiry in the key's life") {
  acked(CrdtOp::Kind::Add, 0, 1);
  clocks.far_off = {Period::up_to(at(0)), Period::at(at(7))};
  CHECK(read({}, 8) == "lost");
  history.touch({at(3), at(100), at(4)});
  CHECK(read({}, 6) == "lost");
  CHECK(read({}, 8) == "none");
  CHECK(read_total(2, 8) == "twice");
  CHECK(excuses.uses("far_off_clocks") == 1);
}

TEST_CASE_METHOD(CrdtScript, "CRDT history: wrong clocks leave no trace in a key that rests") {
  acked(CrdtOp::Kind::Add, 0, 1);
  history.touch({at(3), at(10), at(4)});
  clocks.far_off = {{at(12), at(20)}};
  CHECK(read({0}, 20) == "none");
  CHECK(read({0}, 21) == "expired");
  const int begun = GENERATE(20, 21);
  acked(CrdtOp::Kind::Add, 1, begun);
  CHECK(read({}, 30) == (begun == 20 ? "none" : "lost"));
}

TEST_CASE_METHOD(CrdtScript, "CRDT history: a loss excuses only the adds that it can have struck") {
  using enum CrdtOp::Kind;
  is_lost = [](Instant begun) { return begun <= at(4); };
  acked(Add, 1, 4);
  acked(Add, 2, 5);
  CHECK(read({2}, 7) == "none");
  CHECK(excuses.uses("lost_key") == 1);
  CHECK(read({}, 7) == "lost");
  CHECK(read({2, 3}, 7) == "ghost");
  CHECK(read_total(2 * CrdtHistory::amount_of(1), 7) == "twice");
  SECTION("a later delete") {
    acked(Delete, 0, 8);
    CHECK(read({1}, 10) == "none");
    CHECK(read({2}, 10) == "resurrected");
  }
  SECTION("a touch") {
    const int begun = GENERATE(4, 5);
    history.touch({at(begun), at(100), at(6)});
    CHECK(read({}, 7) == (begun == 4 ? "none" : "lost"));
  }
}

TEST_CASE_METHOD(CrdtScript, "CRDT history: no race undoes a delete") {
  using enum CrdtOp::Kind;
  acked(Add, 1, 1);
  acked(Delete, 0, 3);
  CHECK(read({1}, 5) == "resurrected");
  acked(Add, 2, 3);
  CHECK(read({1, 2}, 5) == "resurrected");
  CHECK(read({2}, 5) == "none");
  acked(Add, 3, 5);
  acked(Remove, 3, 7);
  CHECK(read({2, 3}, 9) == "resurrected");
}

TEST_CASE_METHOD(CrdtScript, "CRDT history: a delete that has seen nothing explains nothing") {
  using enum CrdtOp::Kind;
  history.add({Add, 1, at(1), true, at(2), at(2), true, replication::Dot{{}, 1}});
  CrdtOp& chained = history.add({Delete, 0, at(3), false, at(4)});
  chained.seen = up_to(1);
  CHECK(read({}, 5) == "none");
  chained.seen.emplace();
  CHECK(read({}, 5) == "lost");
  acked(Remove, 1, 5);
  CHECK(read({1}, 7) == "resurrected");
}

TEST_CASE("CRDT history: an update may be lost only with the disks that had it") {
  History history;
  client::ReplicaReceipt receipt;
  receipt.address = "127.0.0.1";
  receipt.state = "durable";
  const CrdtOp add{CrdtOp::Kind::Add, 1, at(2)};
  history.lost(receipt.address, at(1));
  history.lost("127.0.0.2", at(3));
  CHECK(is_on_kept_disk(add, {receipt}, history));
  history.lost(receipt.address, at(3));
  CHECK_FALSE(is_on_kept_disk(add, {receipt}, history));
}

TEST_CASE("CRDT history: an update is answered by a number") {
  CommandReply reply;
  reply.kind = CommandReply::Kind::Integer;
  CHECK(rule_of(judge_crdt_replies("crdt", {reply})) == "none");
  reply.kind = CommandReply::Kind::Error;
  CHECK(rule_of(judge_crdt_replies("crdt", {reply})) == "receipt");
  CHECK(rule_of(judge_crdt_replies("crdt", {})) == "receipt");
}

}  // namespace
}  // namespace parley::sim
