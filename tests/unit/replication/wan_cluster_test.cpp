// Requests in several data centres, in virtual time.
#include "tests/unit/replication/wan_cluster.h"

#include "replication/version/serial_record.h"

namespace parley::replication::test {
namespace {

using runtime::Verb;

WriteRequest touch_of(const WanCluster& c, const std::string& key, const std::string& level) {
  WriteRequest touch = c.request(key, "", level);
  touch.value.reset();
  touch.touch = Touch::Yes;
  touch.expiry = {Expiry::Kind::After, 600'000};
  return touch;
}

TEST_CASE("wan: no local request waits for a centre that is slow, silent or gone", "[dc]") {
  WanCluster c({2, 2}, kWestHome);
  for (const std::string state : {"slow", "silent", "gone"}) {
    if (state == "silent") c.cut_off(c.kEast);
    if (state == "gone") c.lose(c.kEast);
    for (const std::string level : {"local_quorum", "quorum", "2", "one", "any"}) {
      CAPTURE(state, level);
      const std::string key = state + level;
      c.round_trips();
      CHECK(outcome_text(c.put(c.kWest, key, "v", level)) == "ok");
      CHECK(outcome_text(c.write(c.kWest, touch_of(c, key, level))) == "ok");
      CHECK(outcome_text(c.apply(c.kWest, key + "sum", {"ADD", "1"}, level)) == "ok");
      CHECK(outcome_text(c.apply(c.kWest, key + "id", {"INCR"}, level)) == "ok");
      CHECK(outcome_text(c.put(c.kWest, key + "id", "7", level)) == "ok");
      CHECK(outcome_text(c.batch(c.kWest, key + "batch", level)) == "ok");
      CHECK(c.text(c.kWest, key, level) == "v");
      CHECK(c.round_trips() == 0);
    }
  }
}

TEST_CASE_METHOD(WanCluster, "wan: no remote owner stands in for a silent local one", "[dc]") {
  for (const std::size_t node : {kWest + 1, kWest + 2}) nodes[node].host->pause();
  check_mentions(outcome_text(put(kWest, "k", "v", "local_quorum")), {"unknown", "west (1 of 3)"});
  check_mentions(text(kWest, "k", "local_quorum"), {"west (1 of 3)"});
  CHECK(calls(Verb::ReadCopy) == 2);
}

TEST_CASE("wan: every kind of write crosses once to each other centre", "[dc]") {
  WanCluster c({3, 3, 3});
  const auto crossings = [&c](const WriteReply& reply, const std::string& key) {
    CHECK(outcome_text(reply) == "ok");
    for (std::size_t i = 3; i < reply.replicas.size(); ++i)
      CHECK(reply.replicas[i].state == ReplicaState::Pending);
    c.world.run_for(1s);
    CHECK(c.equal_copies(key) == 9);
    return std::pair(c.calls(Verb::RelayCopy), c.calls(Verb::StoreCopy));
  };
  // Two more copies are sent within each centre, and a prepare stays in the home.
  CHECK(crossings(c.put(0, "k", "v", "local_quorum"), "k") == std::pair(2, 6));
  CHECK(crossings(c.write(0, touch_of(c, "k", "quorum")), "k") == std::pair(2, 6));
  CHECK(crossings(c.apply(0, "sum", {"ADD", "1"}, "one"), "sum") == std::pair(2, 6));
  CHECK(crossings(c.apply(0, "id", {"INCR"}, "quorum"), "id") == std::pair(2, 8));
  // The batch's entry in the log, its write, and the deletion of the entry.
  CHECK(crossings(c.batch(0, "b", "quorum"), "b").first == 3 * 2);
  for (std::size_t i = 0; i < 9; ++i) CHECK(c.hints_at(i) == 0);
}

TEST_CASE("wan: a put of 1 kB sends at most 2 kB across", "[dc]") {
  WanCluster c({1, 1});
  const std::uint64_t before = c.world.stream_bytes_sent();
  for (int i = 0; i < 100; ++i) {
    const std::string key = "key" + std::to_string(i);
    const auto owners = owners_of(c.base, c.base.keyspaces[0], slot_of(c.record_key(key).token));
    REQUIRE_FALSE(
        c.put(owners.nodes[0].octets[0] - 1U, key, Bytes(1000, 'v'), "local_quorum").error);
  }
  c.world.run_for(300ms);
  CHECK(c.calls(Verb::RelayCopy) == 100);
  CHECK((c.world.stream_bytes_sent() - before) / 100 <= 2000);
}

TEST_CASE_METHOD(WanCluster, "relay: a centre that is silent or gone gets one hint", "[dc]") {
  GENERATE(false, true) ? lose(kWest) : cut_off(kWest);
  const std::size_t leader = owners_in(kEast)[0];
  REQUIRE_FALSE(put(leader, "plain", "v", "quorum").error);
  REQUIRE_FALSE(apply(leader, "k", {"INCR"}, "quorum").error);
  CHECK(coordinator(leader).writes_here() > 0);
  world.run_for(2s);
  CHECK(hints_of(leader, "plain").size() == 1);
  CHECK(hints_of(leader, "k").size() == 1);
  CHECK(coordinator(leader).writes_here() == 0);
}

TEST_CASE_METHOD(WanCluster, "relay: a receiver passes on only what it has stored", "[dc]") {
  const auto west = owners_in(kWest);
  damage(west[0], "k");
  REQUIRE_FALSE(put(kEast, "k", "v", "quorum").error);
  world.run_for(2s);
  CHECK(nodes[west[0]].rpc->calls[Verb::StoreCopy] == 0);
  CHECK(equal_copies("k") == 5);
  CHECK(hints_at(kEast) == 0);
  CHECK(hints_at(west[1]) == 1);
}

TEST_CASE("relay: `any` ends in hints when all owners are down or silent", "[dc]") {
  WanCluster c({3, 1});
  const std::size_t owner = c.owners_in(c.kWest)[0], asked = c.kWest + (owner + 1) % 3;
  c.kill(owner);
  c.publish();
  c.cut_off(c.kEast);
  const WriteReply reply = c.put(asked, "k", "v", "any");
  REQUIRE(outcome_text(reply) == "ok");
  CHECK(state_of(reply, c.id(owner)) == ReplicaState::Hinted);
  c.world.run_for(5s);
  CHECK(c.hints_of(asked, "k").size() == 2);
}

TEST_CASE_METHOD(WanCluster, "wan: what waits for a silent centre leaves room for local requests",
                 "[dc]") {
  REQUIRE(options.max_in_flight.set(16));
  REQUIRE(options.max_write_bytes.set(1_MiB));
  REQUIRE(options.max_hint_bytes.set(64_KiB));
  cut_off(kWest);
  for (int i = 0; i < 32; ++i)
    coordinator(0).read({keyspace(), "k", *parse_level("each_quorum"), world.now() + 9s},
                        [](const auto&) {});
  check_mentions(text(0, "k", "all"), {"wait for another data centre"});
  for (int i = 0; i < 50; ++i)
    REQUIRE(outcome_text(put(0, std::to_string(i), Bytes(30'000, 'v'), "local_quorum")) == "ok");
  CHECK(calls(Verb::RelayCopy) <= 3);
  CHECK(hints_at(0) > 0);
  world.run_for(10s);
  world.heal_all();
  world.run_for(10s);
  CHECK(text(0, "k", "each_quorum").empty());
}

TEST_CASE_METHOD(WanCluster,
                 "wan: quorum from outside the home takes one round trip, without hedges", "[dc]") {
  round_trips();
  CHECK(outcome_text(put(kWest, "k", "v", "quorum")) == "ok");
  CHECK(get(kWest, "k", "quorum").asked == 2);
  CHECK(outcome_text(apply(kWest, "sum", {"ADD", "1"}, "quorum")) == "ok");
  CHECK(outcome_text(apply(kWest, "id", {"INCR"}, "quorum")) == "ok");
  CHECK(round_trips() == 4);
  CHECK(calls(Verb::CoordinatePut) == 1);
  CHECK(calls(Verb::Lead) == 2);
  CHECK(outcome_text(batch(kWest, "b", "local_quorum")) == "ok");
  CHECK(text(kEast, "b", "quorum") == "v");
}

TEST_CASE_METHOD(WanCluster, "wan: a command at a local level waits for its centre too", "[dc]") {
  for (const std::size_t node : owners_in(kWest)) refuse(node, Verb::RelayCopy, std::nullopt);
  int count = 0;
  for (const char* level : {"local_quorum", "2", "each_quorum"}) {
    CHECK(outcome_text(apply(kWest, "k", {"INCR"}, level)) == "ok");
    CHECK(text(kWest, "k", "local_quorum") == std::to_string(++count));
  }
}

TEST_CASE("wan: a local write of a serial key is refused at once outside a sole home", "[dc]") {
  WanCluster c({3, 3, 1}, GENERATE(kEastHome, kThreeHomes));
  REQUIRE_FALSE(c.apply(c.kEast, "k", {"INCR"}, "all").error);
  c.round_trips();
  for (const char* level : {"local_quorum", "2", "one", "any"}) {
    WriteRequest after_read = c.request("k", "v", level);
    after_read.is_serial = true;
    const auto check_refused = [](const WriteReply& reply) {
      check_mentions(outcome_text(reply), {"not_written: the key is serial", "west"});
    };
    check_refused(c.put(c.kWest, "k", "v", level));
    check_refused(c.write(c.kWest, after_read));
    check_refused(c.write(c.kWest, touch_of(c, "k", level)));
    check_refused(c.apply(c.kWest, "k", {"ADD", "1"}, level));
  }
  CHECK(c.round_trips() == 0);
  c.world.run_for(2s);
  CHECK(c.text(c.kEast, "k", "all") == "1");
  CHECK(outcome_text(c.put(c.kWest, "k", "v", "quorum")) == "ok");
}

TEST_CASE_METHOD(WanCluster, "wan: a local read repairs an unsettled serial key without its leader",
                 "[dc]") {
  for (const std::size_t node : owners_in(kWest)) refuse(node, Verb::RelayCopy, std::nullopt);
  REQUIRE_FALSE(apply(kEast, "k", {"INCR"}, "3").error);
  SerialRecord unsettled = SerialRecord::of(*VersionSet::decode(record(kEast, "k").value));
  ++unsettled.promise.time.millis;
  hold(kWest, "k", unsettled.encode());
  cut_off(kEast);
  round_trips();
  CHECK(text(kWest, "k", "local_quorum") == "1");
  kill(kWest);
  CHECK(text(kWest + 1, "k", "local_quorum") == "1");
  CHECK(round_trips() == 0);
}

TEST_CASE_METHOD(WanCluster, "wan: owners outside the home neither vote nor lead", "[dc]") {
  for (const std::size_t node : {kEast + 1, kEast + 2}) nodes[node].host->pause();
  CHECK(apply(kWest, "k", {"INCR"}, "local_quorum").error);
  CHECK(record(kWest, "k").digest == 0);
  lose(kEast);
  check_mentions(outcome_text(apply(kWest, "k", {"INCR"}, "local_quorum")),
                 {"not_written", "east (0 of 3)"});
}

TEST_CASE("wan: three homes keep one order through the loss of the leader's centre", "[dc]") {
  WanCluster c({3, 3, 3}, kThreeHomes);
  const auto increment = [&c](std::size_t at) {
    const ApplyReply reply = c.apply(at, "k", {"INCR"}, "quorum");
    REQUIRE(outcome_text(reply) == "ok");
    return reply.replies.at(0).integer;
  };
  CHECK(increment(c.kNorth) == 1);
  CHECK(c.calls(Verb::Lead) == 1);
  c.cut_off(c.kEast);
  CHECK(increment(c.kNorth) == 2);
  CHECK(c.text(c.kWest, "k", "quorum") == "2");
  CHECK(c.apply(c.kEast, "k", {"INCR"}, "quorum").error);
  c.lose(c.kEast);
  CHECK(increment(c.kWest) == 3);
  CHECK(outcome_text(c.batch(c.kNorth, "b", "quorum")) == "ok");
}

TEST_CASE_METHOD(WanCluster, "wan: scripts that wait for a silent centre hold up no local one",
                 "[dc]") {
  REQUIRE(options.max_loaded_bytes.set(16_MiB));
  restart_all();
  connect();
  const std::size_t leader = owners_in(kEast)[0];
  REQUIRE_FALSE(put(leader, "k", Bytes(300_KiB, 'v'), "3").error);
  const Command script{GENERATE("EVAL", "EVAL_RO"), "return 1"};
  cut_off(kWest);
  for (int i = 0; i < 8; ++i) {
    coordinator(leader).apply(
        {keyspace(), "k", {script}, *parse_level("each_quorum"), world.now() + 9s},
        [](const auto&) {});
    world.run_for(20ms);
  }
  round_trips();
  CHECK(outcome_text(apply(leader, "k", script, "local_quorum")) == "ok");
  CHECK(round_trips() == 0);
}

// An update of "k" in the east, whose value has expired when this returns.
std::string add_generation(WanCluster& c, const Command& command) {
  ApplyRequest request{
      c.keyspace(), "k", {command}, *parse_level("local_quorum"), c.world.now() + 2s};
  request.default_expiry = {Expiry::Kind::After, 50};
  std::string outcome = "no local answer";
  c.coordinator(c.kEast).apply(request,
                               [&](const ApplyReply& reply) { outcome = outcome_text(reply); });
  c.world.run_for(100ms);
  REQUIRE(outcome != "no local answer");
  return outcome;
}

TEST_CASE_METHOD(WanCluster, "wan: a CRDT keeps a value that was extended behind a cut", "[dc]") {
  REQUIRE_FALSE(apply(kEast, "k", {"ADD", "1000"}, "all").error);
  WriteRequest soon = touch_of(*this, "k", "all");
  soon.expiry = {Expiry::Kind::After, 2000};
  REQUIRE_FALSE(write(kEast, soon).error);
  for (const std::size_t node : owners_in(kEast)) refuse(node, Verb::RelayCopy, std::nullopt);
  cut_off(kWest);
  REQUIRE_FALSE(write(kWest, touch_of(*this, "k", "local_quorum")).error);
  world.run_for(3s);
  for (int i = 0; i < 30; ++i) REQUIRE(add_generation(*this, {"ADD", "1"}) == "ok");
  world.heal_all();
  world.run_for(20s);
  for (int i = 0; i < 2; ++i) REQUIRE(add_generation(*this, {"ADD", "1"}) == "ok");
  CHECK(text(kWest, "k", "all") == "1032");  // the extension applies to concurrent updates too
}

TEST_CASE_METHOD(WanCluster, "wan: a CRDT drops expired values only while all centres answer",
                 "[dc]") {
  REQUIRE(options.max_set_bytes.set(64_KiB));
  restart_all();
  connect();
  const Command add{"ADDMEMBER", Bytes(10'000, 'm')};
  for (int i = 0; i < 12; ++i) {
    REQUIRE(add_generation(*this, add) == "ok");
    world.run_for(1s);
  }
  GENERATE(false, true) ? lose(kWest) : cut_off(kWest);
  for (int i = 0; i < 8; ++i) add_generation(*this, add);
  check_mentions(add_generation(*this, add), {"not_written", "every data centre"});
}

TEST_CASE_METHOD(WanCluster, "wan: the distance makes no retry seem misdated (lww)", "[dc]") {
  let_the_last_writer_win();
  WriteRequest first = request("k", "v", "quorum");
  first.op = Random(std::uint64_t{1}).id<OpId>();
  const Instant sent = world.now();
  first.sent = sent;
  SECTION("the first attempt stayed in the home") {
    REQUIRE_FALSE(write(kEast, first).error);
    first.sent = world.now();
    first.retry_age = world.now() - sent;
  }
  SECTION("the first owner is silent") { nodes[owners_in(kEast)[0]].host->pause(); }
  CHECK(outcome_text(write(kWest, first)) == "ok");
  CHECK(text(kWest, "k", "quorum") == "v");
}

}  // namespace
}  // namespace parley::replication::test
