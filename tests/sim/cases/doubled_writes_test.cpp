// Writes that a node or the client library sends twice, with one attempt held back until the other
// has been replaced.
#include "tests/sim/cases/doubled_put.h"

namespace parley::sim {
namespace {

ConflictRule either_rule() {
  return GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins);
}

TEST_CASE("doubled write: a deleted key stays deleted (the first owner is mute)") {
  DoubledPut put(either_rule());
  put.cluster['A'].host().loop().set_wall_skew(3s);
  put.mute('A');
  put.forward();
  put.await_ok();
  put.replace('B', std::nullopt);
  put.cluster.pass(6s);
  put.expect("");
}

TEST_CASE("doubled write: the record remembers it (restarts, and many later writes)") {
  DoubledPut put(ConflictRule::Siblings);
  put.isolate('A');
  put.forward();
  put.await_ok();
  for (int i = 0; i < 40; ++i) put.replace(i % 2 == 0 ? 'B' : 'D', "later");
  put.cluster.kill("ABCD");
  put.cluster.heal();
  put.cluster.start("ABCD");
  put.expect("later");
}

TEST_CASE("doubled write: the hedge does not return (the first attempt is acknowledged)") {
  DoubledPut put(either_rule());
  const bool by_library = GENERATE(false, true);
  const std::string sender = by_library ? kLibraryHost : DirectedCluster::address('D');
  put.cluster['B'].host().loop().set_wall_skew(3s);
  put.isolate('B');
  put.cluster.world().cut_one_way(DirectedCluster::address('A'), sender);
  by_library ? put.send(put.library) : put.forward();
  // The reply comes after twice the time of the cut, which is just after the first hedge.
  put.cluster.pass(by_library ? 300ms : 200ms);
  put.cluster.world().heal_all();
  put.await_ok();
  put.replace('C', "later");
  put.cluster.kill("ABC");
  put.cluster.heal();
  put.cluster.start("ABC");
  put.expect("later");
}

TEST_CASE("doubled write: a retry writes nothing (the first attempt was replaced before)") {
  DoubledPut put(either_rule());
  const bool has_missed_it = GENERATE(false, true);
  put.cluster.world().cut_one_way(DirectedCluster::address('A'), kLibraryHost);
  if (has_missed_it) put.isolate('B');
  put.send(put.library);
  put.cluster.pass(50ms);
  put.cluster.is_lost = nullptr;
  put.write('C', "later", put.cluster.door('C').read(put.key, "one").context);
  put.await_ok();
  CHECK(put.values('B', "quorum") == "later");
  put.expect("later");
}

TEST_CASE("doubled write: a node that was paused undoes nothing (bulk put, delete)") {
  DoubledPut put(either_rule());
  put.cluster['A'].host().pause();
  if (GENERATE(false, true)) {
    put.send_bulk("quorum");
  } else {
    put.send(put.library, "quorum", std::nullopt);
  }
  put.await_ok();
  put.replace('C', "later");
  put.cluster.pass(100ms);
  put.cluster['A'].host().resume();
  put.expect("later");
}

TEST_CASE("doubled write: a quorum keeps a later write (its origin gets the first attempt late)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  put.isolate('A');
  put.cluster.world().cut_one_way(kLibraryHost, DirectedCluster::address('A'));
  put.send(put.library);
  put.await_ok();
  put.cluster.is_lost = [](const auto& request) { return request.to != 'B'; };
  REQUIRE(put.cluster.write('A', put.key, "quorum", "later"));
  put.cluster.is_lost = [](const auto&) { return true; };
  put.cluster.world().heal_all();
  put.cluster.pass(1s);
  put.isolate('B');
  CHECK(put.values('A', "quorum") == "later");
  put.expect("later");
}

TEST_CASE("doubled write: a lone copy of a later write stays (a forwarded attempt comes late)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  put.isolate('A');
  put.cluster.world().cut_one_way(DirectedCluster::address('D'), DirectedCluster::address('A'));
  put.forward();
  put.await_ok();
  REQUIRE(put.cluster.write('A', put.key, "one", "later"));
  put.cluster.world().heal_all();
  put.cluster.pass(3s);
  put.expect("later");
}

TEST_CASE("late attempt: a lone copy of a later write stays (from the library)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  put.isolate('A');
  put.cluster.world().cut_one_way(kLibraryHost, kFirstOwner);
  SECTION("a put") { put.send(put.library, "one"); }
  SECTION("a bulk put") { put.send_bulk("one"); }
  put.await_ok();
  REQUIRE(put.cluster.write('A', put.key, "one", "later"));
  put.cluster.world().heal_all();
  put.cluster.pass(3s);
  put.expect("later");
}

TEST_CASE("late attempt: a lone copy of a later write stays (the first node was stopped)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  client::ClientCore fresh{{put.cluster['A'].client_endpoint(), put.cluster['B'].client_endpoint()},
                           false,
                           put.host.loop(),
                           put.host.network(),
                           Random(8)};
  put.isolate('B');
  put.cluster['A'].host().pause();
  put.send(GENERATE(false, true) ? fresh : put.library, "one");
  put.await_ok();
  REQUIRE(put.cluster.write('C', put.key, "one", "later"));
  put.cluster.pass(100ms);
  put.cluster['A'].host().resume();
  put.cluster.pass(1s);
  put.expect("later");
}

TEST_CASE("late attempt: a purged key stays deleted") {
  DoubledPut put(either_rule(), true);
  put.cluster.world().cut_one_way(kLibraryHost, kFirstOwner);
  put.send(put.library);
  put.await_ok();
  put.replace('B', std::nullopt);
  for (int i = 0; !put.cluster.door('A').read(put.key, "all").context.empty(); ++i) {
    REQUIRE(i < 60);
    put.cluster.pass(1s);
  }
  put.cluster.heal();
  put.cluster.pass(30s);
  put.expect("");
}

TEST_CASE("late attempt: writes of one connection keep their order (a stamp is ahead)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  client::ClientCore& sender = GENERATE(false, true) ? put.library : put.cluster.door('D').core();
  put.cluster['B'].host().loop().set_wall_skew(3s);
  REQUIRE(put.cluster.write('B', put.key, "all", "ahead"));
  put.cluster['A'].host().pause();
  for (const char* value : {"1", "2", "3"}) put.send(sender, "quorum", value);
  put.cluster.pass(200ms);
  put.cluster['A'].host().resume();
  put.await_ok();
  put.cluster.pass(1s);
  put.expect("3");
}

TEST_CASE("late attempt: no acknowledged write loses to an earlier one (its sender stood still)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  const bool by_library = GENERATE(false, true);
  fake::Node& machine = by_library ? put.host : put.cluster['D'].host();
  client::ClientCore& sender = by_library ? put.library : put.cluster.door('D').core();
  machine.freeze();
  put.cluster.pass(600ms);
  REQUIRE(put.cluster.write('A', put.key, "all", "earlier"));
  machine.resume();
  put.send(sender);
  put.cluster.pass(50ms);
  CHECK((put.result.outcome == client::Outcome::Unknown || put.values('A', "all") == "doubled"));
  put.result = {};
  put.send(sender, "quorum", "next");
  put.await_ok();
  put.expect("next");
}

TEST_CASE("late attempt: a retry is not ok with the stamp of a misdated one (its reply is lost)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  const bool by_library = GENERATE(false, true);
  const std::string level = GENERATE("one", "quorum");
  CAPTURE(by_library, level);
  fake::Node& machine = by_library ? put.host : put.cluster['D'].host();
  machine.freeze();
  put.cluster.pass(600ms);
  put.cluster.is_lost = [](const auto& request) {
    return request.to == 'A' && request.verb != Verb::CoordinatePut;
  };
  REQUIRE(put.cluster.write('B', put.key, "quorum", "earlier"));
  put.cluster.world().cut_one_way(kFirstOwner, machine.address());
  machine.resume();
  by_library ? put.send(put.library, level) : put.forward(level);
  // The replies to this read make the forwarder compare clocks with the other owners.
  put.cluster.door('D').core().run(client::read_call(put.key, {}, 2s, [](const auto&) {}));
  put.cluster.pass(3s);
  put.cluster.heal();
  CHECK((put.result.outcome == client::Outcome::Unknown || put.values('C', "all") == "doubled"));
}

TEST_CASE("late attempt: it replaces what its origin had before a restart (a stamp is ahead)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  put.cluster['B'].host().loop().set_wall_skew(4s);
  const Instant stamped = put.cluster.world().now() + 4s;
  REQUIRE(put.cluster.write('B', put.key, "all", "ahead"));
  put.cluster.kill("A");
  put.cluster.start("A");
  put.cluster.pass(3s);
  REQUIRE(put.values('A', "all") == "ahead");
  REQUIRE(put.cluster.world().now() < stamped - 200ms);
  put.cluster.pass(stamped - 200ms - put.cluster.world().now());
  put.cluster['A'].host().pause();
  put.send(put.cluster.door('A').core());
  put.cluster.pass(300ms);
  put.cluster['A'].host().resume();
  put.await_ok();
  put.expect("doubled");
}

TEST_CASE("late attempt: short standstills of a forwarder add up to a new comparison") {
  DoubledPut put(ConflictRule::LastWriterWins);
  for (int i = 0; i < 10; ++i) {
    put.cluster['D'].host().freeze();
    put.cluster.pass(30ms);
    put.cluster['D'].host().resume();
    put.cluster.write('D', put.key, "quorum", "may be unknown");
    REQUIRE(put.cluster.write('D', put.key, "quorum", std::to_string(i)));
  }
  put.expect("9");
}

TEST_CASE("doubled write: it is not ok while no marked attempt is (the repeat is lost)") {
  DoubledPut put(either_rule());
  const bool by_library = GENERATE(false, true);
  const std::string sender = by_library ? kLibraryHost : kForwarder;
  fake::World& world = put.cluster.world();
  put.isolate('B');
  fake::LinkRules& back = world.rules(kFirstOwner, sender);
  back.latency_least = back.latency_most = by_library ? 600ms : 400ms;  // just after the hedge
  by_library ? put.send(put.library) : put.forward();
  put.cluster.pass(100ms);
  world.cut_one_way(sender, kFirstOwner);
  SECTION("another node takes it") {
    put.await_ok();
    world.forget_own_rules(kFirstOwner, sender);
    put.replace('C', "later");
    put.cluster.kill("ABC");
    put.cluster.heal();
    put.cluster.start("ABC");
    put.expect("later");
  }
  SECTION("none does") {
    world.cut_one_way(sender, DirectedCluster::address('C'));
    world.cut_one_way(kLibraryHost, kForwarder);
    put.cluster.pass(3s);
    CHECK(put.result.outcome == client::Outcome::Unknown);
    CHECK(put.result.error.has_value());
  }
}

TEST_CASE("doubled write: a context replaces all attempts (minted in a hint)") {
  DoubledPut put(either_rule());
  for (const char owner : {'A', 'B', 'C'}) put.mute(owner);
  put.forward("any");
  put.await_ok();
  REQUIRE(put.result.hint_holders == std::vector{DirectedCluster::address('D')});
  put.write('A', "later", put.result.context, "one");
  CHECK(put.values('A', "one") == "later");
  put.expect("later");
}

TEST_CASE("doubled write: either side of a partition may replace it") {
  DoubledPut put(either_rule());
  put.isolate('A');
  put.mute('A');
  put.forward("one");
  put.cluster.pass(50ms);
  put.replace('A', "later", "one");
  put.await_ok();
  put.cluster.world().heal_all();
  put.cluster.pass(2s);
  put.expect("later");
}

TEST_CASE("doubled write: a later expiry holds for all attempts") {
  DoubledPut put(either_rule());
  put.cluster['A'].host().loop().set_wall_skew(1s);
  put.isolate('A');
  put.forward();
  put.await_ok();
  client::WriteOptions options;
  options.expiry = Expiry::after(1s);
  put.cluster.door('B').core().run(
      client::expire_call({put.key, std::nullopt, std::nullopt}, options, 2s, [](const auto&) {}));
  put.cluster.pass(4s);
  REQUIRE(put.values('B', "quorum").empty());
  put.expect("");
}

TEST_CASE("doubled write: increments stay (the key turns serial)") {
  DoubledPut put(either_rule());
  const auto increment = [&put] {
    REQUIRE(put.cluster.door('C').apply(put.key, {{"INCRBY", "1"}}).outcome == client::Outcome::Ok);
  };
  SECTION("the first attempt comes late") {
    put.cluster['A'].host().loop().set_wall_skew(1s);
    put.isolate('A');
    put.send(put.cluster.door('D').core(), "quorum", "10");
    put.await_ok();
    increment();
  }
  SECTION("the retry comes late") {
    if (GENERATE(false, true)) put.isolate('B');
    put.cluster.world().cut_one_way(DirectedCluster::address('A'), kLibraryHost);
    put.send(put.library, "quorum", "10");
    put.cluster.pass(50ms);
    increment();
    put.cluster.is_lost = nullptr;
    put.await_ok();
  }
  put.expect("11");
}

TEST_CASE("doubled write: its key is purged like any other") {
  DoubledPut put(ConflictRule::Siblings, true);
  put.isolate('A');
  put.forward();
  put.await_ok();
  put.replace('B', std::nullopt);
  put.cluster.heal();
  put.cluster.pass(30s);
  const client::ReadResult read = put.cluster.door('A').read(put.key, "all");
  CHECK(read.outcome == client::Outcome::Ok);
  CHECK(read.context.empty());
}

}  // namespace
}  // namespace parley::sim
