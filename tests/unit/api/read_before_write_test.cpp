// The read before a write below a majority, through Access on five nodes and in two centres.
#include "api/kv/access.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/replication/range_cluster.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test {
namespace {

using api::kv::Operation;
using api::kv::Replaces;
using api::kv::Updated;
using runtime::Verb;

constexpr Duration kWait = 250ms, kRoundTrips = 20ms;
const Bytes kKey = RangeCluster::row(0);

// A client of one node.
struct Client {
  Client(Cluster& its_cluster, std::size_t at, const std::string& level = "one")
      : cluster(its_cluster),
        parts(cluster.nodes[at].host->loop(), cluster.coordinator(at),
              [this, at] { return cluster.nodes[at].view; }) {
    if (!level.empty()) options.level = *parse_level(level);
  }

  template <typename Reply>
  Reply run(Operation operation, auto start) {
    const Instant begun = cluster.world.now();
    std::optional<Reply> got;
    start(*access.plan(*caller, "", operation, options), [&](Reply reply) {
      got = std::move(reply);
      took = cluster.world.now() - begun;
    });
    REQUIRE(cluster.world.run_until([&] { return got.has_value(); }, 3s));
    return got.value();
  }
  // Without a value it is a delete.
  Updated update(const std::optional<Bytes>& value, Replaces replaces = Replaces::OneValue) {
    return run<Updated>(Operation::Write, [&](const auto& plan, auto done) {
      access.update(caller, plan, {{kKey, value}, replaces, !value}, done);
    });
  }
  Duration time_of_put() {
    REQUIRE(update("v").reply.outcome == Outcome::Ok);
    return took;
  }
  ReadReply read(Operation operation = Operation::Write) {
    return run<ReadReply>(
        operation, [&](const auto& plan, auto done) { access.read(plan, Bytes(kKey), done); });
  }
  WriteReply touch(Expiry expiry) {
    return run<WriteReply>(Operation::Write, [&](const auto& plan, auto done) {
      access.write(plan, {.key = kKey, .expiry = expiry, .touch = Touch::Yes}, done);
    });
  }
  api::kv::RangeDeleted delete_range(const ScanRequest& rows) {
    return run<api::kv::RangeDeleted>(Operation::Write, [&](const auto& plan, auto done) {
      access.delete_range(caller, plan, rows, done);
    });
  }

  Cluster& cluster;
  api::ServeOptions serve;
  fake::KvParts parts;
  api::kv::Access access{parts.world(serve), {}};
  api::kv::CallerPtr caller = std::make_shared<api::kv::Caller>();
  api::kv::Options options;
  Duration took{};  // by the last request
};

// Only the last owner has the newest value, as if it had just acknowledged it at `one`.
struct Behind : RangeCluster {
  explicit Behind(bool last_writer = false) : RangeCluster(last_writer) {
    for (std::size_t i = 0; i < nodes.size(); ++i) inspect(i, kKey);  // which connects them
    if (!last_writer) hold(last, kKey, version(2, "first"));
  }
  void later(Duration pause, std::function<void()> step) {
    runtime::Loop& loop = nodes[last].host->loop();
    loop.start_timer(loop.now() + pause, std::move(step));
  }
  // A delete of the key, or of its range.
  void remove(Client& client, Verb verb) {
    if (verb == Verb::ListRows) {
      CHECK(client.delete_range(range(9)).deleted == 1);
    } else {
      CHECK(client.update(std::nullopt).reply.outcome == Outcome::Ok);
    }
    world.run_for(100ms);
  }
  const std::size_t first = owners(kKey)[0], second = owners(kKey)[1], last = owners(kKey)[2];
};

TEST_CASE_METHOD(Behind, "read before write: finds what a single replica has", "[range]") {
  if (GENERATE(false, true)) hold(first, kKey, version(1, "older"));
  Client client(*this, GENERATE(true, false) ? first : other, GENERATE("one", "any", "1"));
  const auto value = GENERATE(std::optional<Bytes>(), std::optional<Bytes>("second"));
  const Updated done = client.update(value);
  CHECK(done.reply.outcome == Outcome::Ok);
  CHECK(done.reply.required == 1);
  CHECK(client.took < kRoundTrips);
  world.run_for(100ms);
  CHECK(text(kKey, "all") == value.value_or(""));
}

TEST_CASE_METHOD(Behind, "read before write: a plain write sees the siblings of two replicas",
                 "[range]") {
  VersionSet beside;
  beside.write({}, {{{StorageId{{2}}, 2}, 1}, false, {}, "beside"});
  hold(first, kKey, beside.encode());
  Client client(*this, first);
  CHECK(client.update("second").end == Updated::End::Conflict);
  CHECK(client.update("second", Replaces::AllValues).reply.outcome == Outcome::Ok);
  CHECK(text(kKey, "all") == "second");
}

TEST_CASE_METHOD(Behind, "read before write: a library's read counts whom it has asked",
                 "[range]") {
  Client client(*this, first);
  client.options.wants_only_context = GENERATE(false, true);
  damage(second, kKey);
  const ReadReply read = client.read();
  CHECK(read.found);
  CHECK(std::tuple(read.required, read.asked, read.answered, read.agreed) ==
        std::tuple(1U, 3U, 2U, 1U));
  CHECK(client.took < kRoundTrips);
}

TEST_CASE("read before write: a number asks all only below a majority", "[range]") {
  RangeCluster c;
  c.base.keyspaces[0].replication_factor = 5;
  c.tell_all();
  CHECK(Client(c, 0, "2").read().asked == 5);
  CHECK(Client(c, 0, "3").read().asked == 3);
}

TEST_CASE("read before write: gets, blind writes, majorities and lww ask no more", "[range]") {
  const bool last_writer = GENERATE(false, true);
  Behind c(last_writer);
  c.calls(c.first, Verb::ReadCopy);
  Client client(c, c.first);
  CHECK(client.read(Operation::Read).asked == 1);
  client.update("blind", Replaces::Context);
  if (last_writer) client.update(std::nullopt);
  CHECK(c.calls(c.first, Verb::ReadCopy) == 0);
  CHECK(Client(c, c.first, "quorum").read().asked == 2);
}

TEST_CASE_METHOD(Behind, "read before write: waits for a slow link, but not for a dead node",
                 "[range]") {
  world.cut(address(first), address(second));
  down(second);
  delay(last, Verb::ReadCopy, 200ms);
  Client client(*this, first);
  CHECK(client.read().found);
  CHECK(client.took < 200ms + kRoundTrips);
  // It waits longer for a replica that is known to take long.
  delay(last, Verb::ReadCopy, 400ms);
  CHECK(client.read().answered == 2);
}

TEST_CASE_METHOD(Behind, "read before write: waits only once for a silent replica", "[range]") {
  SECTION("it is stopped") { nodes[second].host->pause(); }
  SECTION("it is cut off") { world.cut(address(first), address(second)); }
  SECTION("it answers too late") { delay(second, Verb::ReadCopy, 700ms); }
  Client client(*this, first);
  CHECK(client.time_of_put() >= kWait);
  CHECK(client.took < kWait + kRoundTrips);
  for (int i = 0; i < 60; ++i) {
    REQUIRE(client.time_of_put() < kRoundTrips);
    world.run_for(50ms);
  }
  world.run_for(1s);
  CHECK(client.time_of_put() < options.read_hedge() + kRoundTrips);
  if (nodes[second].host->paused()) nodes[second].host->resume();
  CHECK(text(kKey) == "v");
}

TEST_CASE_METHOD(Behind, "read before write: a short wait is not repeated (the link was slow)",
                 "[range]") {
  Client client(*this, first);
  delay(second, Verb::ReadCopy, 200ms);
  client.read();
  refuse(second, Verb::ReadCopy, std::nullopt);
  client.read();
  world.run_for(SilentOwners::kRetryPause);
  CHECK(client.time_of_put() < 2 * options.read_hedge() + kRoundTrips);
  CHECK(client.time_of_put() < kRoundTrips);
}

TEST_CASE_METHOD(Behind,
                 "read before write: waits briefly for a replica that answers only at times",
                 "[range]") {
  Client client(*this, first);
  for (int i = 0; i < 8; ++i) {
    delay(last, Verb::ReadCopy, 600ms);
    client.read();
    if (i >= 3) CHECK(client.took < options.read_hedge() + kRoundTrips);
    delay(last, Verb::ReadCopy, 1ms);
    world.run_for(150ms);
    CHECK(client.read().found);
  }
}

TEST_CASE_METHOD(Behind, "read before write: waits again for a replica that is back", "[range]") {
  Client client(*this, first);
  refuse(last, Verb::ReadCopy, std::nullopt);
  CHECK_FALSE(client.read().found);
  SECTION("its answer to a read that did not wait shows that") {
    delay(last, Verb::ReadCopy, 60ms);
    CHECK_FALSE(client.read().found);
    world.run_for(70ms);
  }
  SECTION("a short wait after a pause shows that") {
    delay(last, Verb::ReadCopy, 10ms);
    world.run_for(SilentOwners::kRetryPause);
  }
  SECTION("its silence is forgotten") {
    delay(last, Verb::ReadCopy, 200ms);
    world.run_for(SilentOwners::kRemembered + 1ms);
  }
  CHECK(client.read().found);
}

TEST_CASE_METHOD(Behind, "read before write: silent replicas leave a short timeout its write",
                 "[range]") {
  Client client(*this, first, GENERATE("one", "any"));
  client.options.timeout = 40ms;
  for (const std::size_t owner : {second, last}) world.cut(address(first), address(owner));
  CHECK(client.time_of_put() < 20ms);
}

TEST_CASE_METHOD(Behind, "read before write: an impatient read makes no replica silent",
                 "[range]") {
  const Verb verb = GENERATE(Verb::ReadCopy, Verb::ListRows);
  delay(last, verb, 60ms);
  Client client(*this, first);
  client.options.timeout = 40ms;
  if (verb == Verb::ListRows) {
    ScanRequest rows = range(9);
    rows.deadline = world.now() + 40ms;
    CHECK(client.delete_range(rows).deleted == 0);
  } else {
    CHECK_FALSE(client.read().found);
  }
  client.options.timeout.reset();
  world.run_for(GENERATE(0ms, 260ms, 1500ms));
  remove(client, verb);
  CHECK(text(kKey, "all").empty());
}

TEST_CASE_METHOD(Behind, "read before write: a failed connection makes no replica silent",
                 "[range]") {
  refuse(last, Verb::ReadCopy, ErrorCode::Unreachable);
  Client client(*this, first);
  CHECK_FALSE(client.read().found);
  CHECK(client.took < kRoundTrips);
  delay(last, Verb::ReadCopy, 60ms);
  world.run_for(GENERATE(260ms, 1500ms));
  CHECK(client.read().found);
}

TEST_CASE_METHOD(Behind, "read before write: waits for a slow link (one answer came too late)",
                 "[range]") {
  Client client(*this, first);
  delay(last, Verb::ReadCopy, 600ms);
  client.read();
  delay(last, Verb::ReadCopy, 150ms);
  client.read();
  world.run_for(500ms);
  CHECK(client.read().found);
}

TEST_CASE_METHOD(Behind, "read before write: asks a replica again that has refused", "[range]") {
  const Verb verb = GENERATE(Verb::ReadCopy, Verb::ListRows);
  const auto [code, span] =
      GENERATE(std::pair(ErrorCode::WrongRing, 150ms), std::pair(ErrorCode::Overloaded, 20ms));
  if (GENERATE(false, true)) world.cut(address(first), address(second));
  refuse(last, verb, code);
  later(span, [&] { delay(last, verb, 1ms); });
  Client client(*this, first);
  remove(client, verb);
  CHECK(text(kKey, "all").empty());
}

TEST_CASE_METHOD(Behind, "read before write: plans again (its own ring was the wrong one)",
                 "[range]") {
  publish_to(first, ring_without(last));
  later(100ms, [&] { publish(); });
  Client client(*this, first);
  remove(client, GENERATE(Verb::ReadCopy, Verb::ListRows));
  CHECK(text(kKey, "all").empty());
}

TEST_CASE_METHOD(Behind, "read before write: goes on without a replica that keeps refusing",
                 "[range]") {
  const Verb verb = GENERATE(Verb::ReadCopy, Verb::ListRows);
  const auto [code, wait] = GENERATE(std::pair(ErrorCode::WrongRing, kWait),
                                     std::pair(ErrorCode::Overloaded, kWrongRingPause));
  refuse(second, verb, code);
  Client client(*this, first);
  remove(client, verb);
  CHECK(client.took < wait + kRoundTrips);
  CHECK(text(kKey).empty());
}

TEST_CASE_METHOD(Behind, "read before write: leaves a put at any its time (all rings differ)",
                 "[range]") {
  for (const std::size_t owner : owners(kKey)) refuse(owner, Verb::ReadCopy, ErrorCode::WrongRing);
  CHECK(Client(*this, other, "any").time_of_put() < 1s);
}

TEST_CASE_METHOD(Behind, "read before write: at any it finds a hint (no replica is up)",
                 "[range]") {
  for (const std::size_t owner : owners(kKey)) down(owner);
  Client client(*this, other, "any");
  client.time_of_put();
  CHECK(client.read().from_hint);
}

TEST_CASE("read before write: asks only its own centre while that has a replica up", "[dc]") {
  WanCluster c;
  const std::size_t at = WanCluster::kWest;
  c.hold(at + 2, kKey, RangeCluster::version(1, "near"));
  c.hold(WanCluster::kEast, kKey, RangeCluster::version(2, "far"));
  Client client(c, at, GENERATE("one", "any", "1"));
  const ReadReply read = client.read();
  REQUIRE(read.found);
  CHECK(read.values.front().value == "near");
  CHECK(read.asked == 3);
  CHECK(client.took < kRoundTrips);
}

TEST_CASE("read before write: asks all remote replicas (its centre has none)", "[dc]") {
  WanCluster c({3, 0});
  c.hold(GENERATE(0U, 1U, 2U), kKey, RangeCluster::version(1, "far"));
  Client client(c, WanCluster::kWest);
  CHECK(client.read().found);
  CHECK(client.took < WanCluster::kRoundTrip + kRoundTrips);
}

TEST_CASE_METHOD(Behind, "touch: asks all live replicas only if it finds no value, or deletes",
                 "[range]") {
  Client client(*this, first);
  CHECK(client.touch(Expiry::after(1h)).touched.value().values == 1);
  calls(first, Verb::ReadCopy);
  CHECK(client.touch(Expiry::after(2h)).touched.value().values == 1);
  CHECK(calls(first, Verb::ReadCopy) == 0);
  world.run_for(100ms);
  hold(last, kKey, version(3, "second"));
  CHECK(client.touch(Expiry::at({1000})).outcome == Outcome::Ok);
  world.run_for(100ms);
  CHECK(text(kKey, "all").empty());
}

TEST_CASE_METHOD(Behind, "range delete: finds the rows that a single replica has", "[range]") {
  base.keyspaces[0].write_level = level_code(*parse_level("one"));
  publish();
  hold(second, row(1), version(1, "v"));
  hold_at_owners(row(2), version(1, "v"));
  hold(last, row(2), version(2, "newer"));
  Client client(*this, GENERATE(true, false) ? first : other, GENERATE("one", "any", ""));
  CHECK(client.delete_range(range(9)).deleted == 3);
  world.run_for(100ms);
  CHECK(all_pages(range(9, {}, "all")).empty());
}

TEST_CASE_METHOD(Behind, "range delete: waits only once for a silent replica", "[range]") {
  const std::size_t silent = GENERATE(true, false) ? first : second;
  for (const Verb verb : {Verb::ListRows, Verb::ReadCopy}) refuse(silent, verb, std::nullopt);
  Client client(*this, other);
  CHECK(client.delete_range(range(9)).deleted == 1);
  CHECK(client.took < kWait + kRoundTrips);
  hold(last, row(1), version(1, "v"));
  CHECK(client.delete_range(range(9)).deleted == 1);
  CHECK(client.took < options.read_hedge() + kRoundTrips);
}

}  // namespace
}  // namespace parley::replication::test
