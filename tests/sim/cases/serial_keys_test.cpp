// Serial keys on whole nodes, where each rule of the protocol is the only thing that saves them.
#include "replication/serial/proposer.h"
#include "tests/fake/fixed_time.h"
#include "tests/sim/cases/one_key.h"

namespace parley::sim {
namespace {

using membership::ConflictRule;
using Request = DirectedCluster::Request;

TEST_CASE("serial key: a retry gets the first result (another leader)") {
  OneKey one;
  const OpId op = one.cluster.door('A').mint_op();
  REQUIRE(one.add('A', 1, op) == "1");
  one.connect("BC");
  REQUIRE(one.add('B', 10) == "11");
  CHECK(one.add('C', 1, op) == "1");
  CHECK(one.read('C') == "11");
}

TEST_CASE("serial key: a leader does not answer before its own disk has voted") {
  OneKey one;
  REQUIRE(one.add('A', 1) == "1");
  one.connect("ABC");
  one.lose_forwards();
  one.hanging_disk = 'A';
  CHECK(one.add('A', 10) == kRefused);
  one.connect("BC");
  CHECK(one.read('B') == "11");
}

TEST_CASE("serial key: a leader prepares again if its disk has missed a proposal") {
  const bool crashes = GENERATE(true, false);
  CAPTURE(crashes);
  OneKey one;
  SimDisk& disk = one.cluster['A'].disk();
  REQUIRE(one.add('A', 1) == "1");
  one.connect("ABC");
  one.lose_forwards();
  if (crashes) one.hanging_disk = 'A';
  const auto full = disk.add_fault([](DiskCall call, const auto&) {
    return call == DiskCall::Write ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
  });
  one.add('A', 10);
  one.connect("BC");
  REQUIRE(one.read('B') == "11");
  if (crashes) one.cluster.kill("A", Death::PowerCut);
  one.hanging_disk = 0;
  disk.faults.erase(full);
  if (crashes) one.cluster.start("A");
  one.cluster.pass(10s);
  one.connect("ABC");
  CHECK(one.add('A', 100) == "111");
}

TEST_CASE("serial key: a replaced disk gets its promise back") {
  OneKey one;
  one.connect("A");
  REQUIRE(one.add('A', 1) == kRefused);
  one.cluster.kill("B");
  one.cluster['B'].disk().wipe();
  one.cluster.heal();
  one.cluster.start("B");
  REQUIRE(one.cluster.comes_true([&] { return one.cluster['B'].ready(); }));
  one.connect("B");
  CHECK_FALSE(one.cluster.write('B', one.key, "one"));
  CHECK(one.cluster.write('B', "a plain key", "one"));
}

TEST_CASE("serial key: the leader knows of a put at quorum that has met a promise") {
  OneKey one;
  one.connect("AB");
  REQUIRE(one.add('A', 1) == "1");
  one.connect("BC");
  REQUIRE(one.cluster.write('C', one.key, "quorum", "100"));
  one.connect("AB");
  CHECK(one.add('A', 1) == "101");
}

TEST_CASE("serial key: a put wins over an increment that has not seen it") {
  OneKey one;
  Door& door = one.cluster.door('C');
  const auto put = [&, op = door.mint_op()] {
    return door.write({one.key, "100", std::nullopt}, "quorum", op).outcome;
  };
  one.connect("C");
  REQUIRE(put() == client::Outcome::Unknown);
  one.connect("AB");
  REQUIRE(one.add('A', 1) == "1");
  one.connect("ABC");
  REQUIRE(put() == client::Outcome::Ok);
  CHECK(one.read('A') == "100");
}

TEST_CASE("serial key: a plain write outlives a leader that has found it and failed") {
  OneKey one("ABCDE", 5, ConflictRule::Siblings);
  one.connect("E");
  REQUIRE(one.cluster.write('E', one.key, "one", "100"));
  one.connect("ABE");
  one.let_one_round_reach('B');
  REQUIRE(one.add('A', 10) == kRefused);
  one.connect("BCD");
  REQUIRE(one.add('B', 1) == "1");
  one.connect("ABCDE");
  CHECK(one.cluster.door('A').read(one.key, "all").values.size() == 2);
}

TEST_CASE("serial key: a read does not show a proposal that may still lose") {
  OneKey one;
  REQUIRE(one.add('A', 1) == "1");
  one.connect("BC");
  one.let_one_round_reach('B');
  REQUIRE(one.add('C', 10) == kRefused);  // B has promised, and only C has the proposal
  one.connect("AB");
  one.let_one_round_reach('B');
  REQUIRE(one.add('A', 100) == kRefused);  // under the earlier ballot
  one.cluster.is_lost = [](const Request& request) {
    return is_about_keys(request.verb) && (request.from == 'C' || request.to == 'C');
  };
  one.cluster.pass(60s);  // repair makes A and B equal
  REQUIRE(one.read('A') == "101");
  one.connect("BC");
  CHECK(one.read('B') == "101");
}

TEST_CASE("serial key: a hand-over needs most of the earlier and of the later owners") {
  OneKey one("ABC", 1);
  REQUIRE(one.add('A', 1) == "1");
  one.cluster.hold_hand_over();
  one.cluster.alter_factor('A', 3);
  REQUIRE(one.cluster.comes_true([&] { return one.cluster.hands_over("ABC"); }));
  one.connect("AB");
  CHECK(one.add('A', 1) == "2");
  one.connect("A");
  CHECK(one.add('A', 1) == kRefused);
  one.connect("BC");
  CHECK(one.add('B', 1) == kRefused);
  CHECK(one.cluster.hands_over("ABC"));
}

// Whole nodes erase a record at nearly the same moment, so this one has only the leader's rounds.
TEST_CASE("serial key: a leader finds a put that came after the others had purged the key") {
  using namespace replication;
  VersionSet own, others;
  LeaderMemory memory;
  const auto run = [&](const Bytes& command, WallTime now, WallTime mark) {
    SerialRequest request;
    request.kind = SerialRequest::Kind::Commands;
    request.commands = {{command}};
    request.first_sent = now;
    request.write.op.octets[0] = static_cast<std::uint8_t>(command.front());
    for (std::uint64_t nonce = 1;; ++nonce) {
      REQUIRE(nonce < 5);
      const std::array<const SerialRequest*, 1> requests{&request};
      const auto round =
          decide_round(own, memory, requests, {{fake::fresh_time(now, mark)}, nonce});
      own = VersionSet(round.record);
      others.merge(own);
      memory = {0, round.record.promise, round.record.plain, others};
      if (round.phase != Phase::Propose) continue;
      memory = {fingerprint(round.record.proposal.id)};
      return round.replies.at(0).replies.at(0).integer;
    }
  };
  run("DELETE", {1000}, {});
  others = {};
  others.write({}, {{{}, 1}, false, {}, "100"});
  CHECK(run("INCR", {3000}, {2000}) == 101);
}

}  // namespace
}  // namespace parley::sim
