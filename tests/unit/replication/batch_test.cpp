// Atomic batches on five nodes in virtual time.

#include "base/batch.h"
#include "replication/version/batch_dot.h"
#include "replication/version/purgeable.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

struct Batches : LayoutCluster {
  using LayoutCluster::LayoutCluster;
  BatchRequest writing(const Bytes& value, const std::string& level = "quorum") {
    return {{request("k", value, level), request("l", value, level), request("m", value, level)},
            world.now() + 2s,
            make_batch_id(nodes[0].host->loop().wall(), ids.id<OpId>())};
  }
  BatchReply batch(std::size_t at, BatchRequest wanted, bool is_retry = false) {
    wanted.deadline = world.now() + 2s;
    wanted.is_retry = is_retry;
    std::optional<BatchReply> got;
    coordinator(at).batch(std::move(wanted), [&](BatchReply reply) { got = std::move(reply); });
    REQUIRE(world.run_until([&] { return got.has_value(); }, 3s));
    return got.value();
  }
  std::string all() { return text("k") + text("l") + text("m"); }
  bool has_open() {
    return std::ranges::any_of(nodes, [](const ClusterNode& node) {
      return !node.replication->batches()->hurry() || node.replication->batches()->has_hurried();
    });
  }
  Random ids{std::uint64_t{3}};
};

ErrorCode batch_code(const BatchReply& reply) { return reply.error.value_or(Error{}).code; }

TEST_CASE("batch: replaces all values, and its keys do not grow", "[batch]") {
  Batches c(GENERATE(false, true));
  for (const char* value : {"x", "y"}) REQUIRE_FALSE(c.put(0, "k", value, "all").error);
  REQUIRE_FALSE(c.batch(0, c.writing("a", "all")).error);
  CHECK(c.all() == "aaa");
  const std::size_t size = c.record(c.own[0], "k").value.size();
  for (std::size_t i = 0; i < 20; ++i)
    REQUIRE(c.batch(i % 5, c.writing("b", "one")).level == Level{});
  c.world.run_for(100ms);
  CHECK(c.all() == "bbb");
  CHECK(c.record(c.own[0], "k").value.size() == size);
  CHECK_FALSE(c.has_open());
}

TEST_CASE("batch: a client's retry leaves a silent leader in half the time", "[batch]") {
  Batches c;
  const bool is_retry = GENERATE(false, true);
  for (const std::size_t owner : c.own) c.delay(owner, runtime::Verb::Lead, 5s);
  BatchRequest wanted = c.writing("a");
  wanted.is_retry = is_retry;
  while (c.owners(Bytes(wanted.op.view())) != c.own) wanted.op = c.writing("a").op;
  c.coordinator(c.other).batch(std::move(wanted), [](const BatchReply&) {});
  c.world.run_for(c.options.replica_timeout() * 3 / 4);
  CHECK(c.nodes[c.other].rpc->calls[runtime::Verb::Lead] == (is_retry ? 2 : 1));
}

TEST_CASE("batch: is whole or absent (all nodes are killed at each step)", "[batch]") {
  std::set<std::string> ends;
  bool is_answered = false;
  for (int calls = 1; !is_answered; ++calls) {
    Batches c;
    c.coordinator(c.other).batch(c.writing("a"),
                                 [&](const BatchReply& reply) { is_answered = !reply.error; });
    REQUIRE(c.world.run_until([&] { return is_answered || c.calls_of_all() >= calls; }, 1s));
    calls = c.calls_of_all();
    c.seed += 5;
    c.restart_all();
    c.tell_all();
    c.world.run_for(20s);
    ends.insert((is_answered ? "ok " : "") + c.all());
    CHECK_FALSE(c.has_open());
  }
  CHECK(ends == std::set<std::string>{"", "aaa", "ok aaa"});
}

TEST_CASE("batch: neither begins nor leaves the log during the pause for a snapshot", "[batch]") {
  Batches c(5);
  std::vector<std::shared_ptr<const void>> pauses;
  c.coordinator(0).batch(c.writing("a"), [&](const BatchReply&) {
    for (const ClusterNode& node : c.nodes) pauses.push_back(node.replication->batches()->pause());
  });
  c.world.run_for(1s);
  CHECK(c.has_open());
  const std::string before = c.all();
  CHECK(c.batch(0, c.writing("b")).will_finish);
  CHECK(c.all() == before);
  pauses.clear();
  c.world.run_for(20s);
  CHECK_FALSE(c.has_open());
  CHECK(c.all() != before);
}

TEST_CASE("batch: is finished (more serial keys than their leaders admit at once)", "[batch]") {
  Batches c;
  BatchRequest wanted = c.writing("a");
  for (int i = 0; i < 40; ++i)
    wanted.writes.push_back(c.request("key" + std::to_string(i), "a", "quorum"));
  for (const WriteRequest& write : wanted.writes)
    REQUIRE_FALSE(c.put(0, write.key, "0", "serial").error);
  REQUIRE(c.options.max_in_flight.set(2));
  REQUIRE(c.batch(c.other, wanted).will_finish);
  c.world.run_for(60s);
  CHECK_FALSE(c.has_open());
  for (const WriteRequest& write : wanted.writes) CHECK(c.text(write.key) == "a");
}

TEST_CASE("batch: many writes go a window at a time, and are finished (restart, timeout)",
          "[batch]") {
  Batches c;
  BatchRequest wanted = c.writing("a");
  for (int i = 0; i < 520; ++i)
    wanted.writes.push_back(c.request("key" + std::to_string(i), "a", "quorum"));
  const auto stored = [&] {
    return std::ranges::count_if(wanted.writes, [&c](const WriteRequest& write) {
      return !c.record(c.own[0], write.key).value.empty();
    });
  };
  std::optional<BatchReply> reply;
  c.coordinator(c.other).batch(wanted, [&](BatchReply got) { reply = std::move(got); });
  while (!reply && c.record(c.own[0], "k").value.empty()) c.world.run_for(100us);
  c.nodes[c.other].host->pause();
  c.world.run_for(3s);
  CHECK(stored() <= static_cast<int>(2 * kBatchWindow));
  c.nodes[c.other].host->resume();
  if (GENERATE(false, true)) {
    c.seed += 5;
    c.restart_all();
    c.tell_all();
  } else {
    REQUIRE(c.world.run_until([&] { return reply.has_value(); }, 1s));
    CHECK(reply.value().will_finish);
  }
  c.world.run_for(20s);
  CHECK_FALSE(c.has_open());
  for (const WriteRequest& write : wanted.writes) CHECK(c.text(write.key) == "a");
}

TEST_CASE("batch: a retry or replay brings back nothing that was replaced", "[batch]") {
  Batches c(GENERATE(false, true));
  if (GENERATE(false, true)) REQUIRE_FALSE(c.put(0, "k", "0", "serial").error);
  const BatchRequest first = c.writing("a", "all");
  c.refuse(c.own[2], runtime::Verb::StoreCopy, ErrorCode::Overloaded);
  const BatchReply reply = c.batch(c.other, first);
  CHECK((reply.outcome == Outcome::Unknown && reply.will_finish));
  REQUIRE_FALSE(c.put(c.own[0], "k", "b", "quorum", c.get(0, "k", "quorum").context).error);
  c.down(c.own[2]);
  c.world.run_for(GENERATE(0s, 15s));
  CHECK(c.batch(c.other, first, true).will_finish);
  c.up(c.own[2]);
  CHECK(c.batch(c.own[1], first, true).outcome == Outcome::Ok);
  CHECK(c.all() == "baa");

  BatchRequest other = first;
  other.writes[2].value = "c";
  CHECK(batch_code(c.batch(0, other, true)) == ErrorCode::InvalidArgument);
  CHECK(c.all() == "baa");
}

TEST_CASE("batch: writes nothing (bad input, a key without a majority, an id from before a purge)",
          "[batch]") {
  Batches c;
  BatchRequest wanted = c.writing("a");
  wanted.writes[2].key = "k";
  CHECK(c.batch(0, wanted).error.value_or(Error{}).message.starts_with(
      "write 3: its key is that of write 1"));
  wanted.writes[2] = c.request("m", Bytes(1_MiB + 1, 'v'), "one");
  CHECK(batch_code(c.batch(0, wanted)) == ErrorCode::TooLarge);

  wanted = c.writing("a");
  for (const std::size_t i : {c.own[0], c.own[1]}) c.kill(i);
  CHECK(c.batch(c.other, wanted).outcome == Outcome::NotWritten);
  for (const std::size_t i : {c.own[0], c.own[1]}) c.up(i);

  for (const ClusterNode& node : c.nodes)
    node.rpc->fence().set({.mark = time_of_batch_id(wanted.op).value()});
  CHECK(batch_code(c.batch(0, wanted)) == ErrorCode::ClockSkew);
  CHECK(c.batch(0, wanted, true).outcome == Outcome::Unknown);
  c.world.run_for(10s);
  CHECK(c.all().empty());
}

TEST_CASE("batch: deletes and touches (plain and serial keys)", "[batch]") {
  Batches c(GENERATE(false, true));
  REQUIRE_FALSE(c.batch(0, c.writing("1", GENERATE("quorum", "serial"))).error);
  BatchRequest wanted = c.writing("2");
  wanted.writes[1].value.reset();
  wanted.writes[2].value.reset();
  wanted.writes[2].touch = Touch::Yes;
  wanted.writes[2].expiry = {Expiry::Kind::After, 1000};
  REQUIRE_FALSE(c.batch(1, wanted).error);
  CHECK(c.all() == "21");
  c.world.run_for(2s);
  CHECK(c.apply(0, c.wanting({{"INCR"}})).replies.at(0).integer == 3);
  CHECK(c.all() == "3");
}

TEST_CASE("batch: resets a serial counter once, without a conflict (it is being raised)",
          "[batch]") {
  Batches c(GENERATE(false, true));
  REQUIRE_FALSE(c.put(0, "k", "100000", "serial").error);
  std::vector<std::int64_t> counts;
  std::function<void()> raise = [&] {
    c.coordinator(c.own[0]).apply(c.wanting({{"INCR"}}), [&](const ApplyReply& reply) {
      counts.push_back(reply.replies.at(0).integer);
      if (counts.size() < 200) raise();
    });
  };
  for (int i = 0; i < 4; ++i) raise();
  BatchRequest wanted = c.writing("0");
  if (GENERATE(false, true)) wanted.writes[0].value.reset();
  REQUIRE_FALSE(c.batch(c.other, wanted).error);
  c.world.run_for(10s);
  CHECK(std::ranges::count(counts, 0) == 0);
  CHECK(std::ranges::count(counts, 1) == 1);
}

TEST_CASE("batch dots: two sets that cover each other keep a value, and the counter delays a purge",
          "[batch]") {
  const Dot plain{{{{1}}, 1}, 5};
  VersionVector fast_batch, only_plain;
  fast_batch.add(next_batch_dot({}, {200}, 0));
  only_plain.add(plain);
  VersionSet deleted, slow_batch;
  deleted.write(fast_batch, {plain, true, {}, {}});
  slow_batch.write(only_plain, {next_batch_dot({}, {100}, 0), false, {}, "slow"});
  CHECK(purge_time(deleted).millis == 200);
  VersionSet both = deleted;
  both.merge(slow_batch);
  slow_batch.merge(deleted);
  CHECK(both == slow_batch);
  CHECK(VersionSet::decode(both.encode())->siblings().at(0).value == "slow");
}

}  // namespace

}  // namespace parley::replication::test
