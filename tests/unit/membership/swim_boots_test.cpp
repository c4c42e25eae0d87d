// Which boot of a member is the member.
#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {
namespace {

constexpr std::uint8_t kMember = 3, kElsewhere = 30;

// A later boot of kMember speaks from `place`.
struct Reborn {
  explicit Reborn(Bench& b, std::uint8_t where = kMember, Generation boot = 2)
      : bench(b), place(where), generation(boot) {}
  void say(DatagramKind kind = DatagramKind::Gossip, std::uint64_t sequence = 0) const {
    Datagram d = bench.from(kMember, kind);
    d.generation = generation;
    d.nonce = 1000 + generation;
    d.sequence = sequence;
    bench.swim.on_datagram(bench.now, at(place), d, bench.out);
  }
  // Answers the pings that reached it; how many did.
  int answer() const {
    int answered = 0;
    const Generation known = bench.belief(kMember).generation;
    for (const auto& send : std::exchange(bench.out.sends, {})) {
      const Datagram& ping = send.datagram;
      if (ping.kind != DatagramKind::Ping || send.to != at(place)) continue;
      CHECK(ping.target_generation == known);
      say(DatagramKind::Ack, ping.sequence);
      ++answered;
    }
    return answered;
  }
  bool taken() const { return bench.belief(kMember).generation == generation; }
  Bench& bench;
  std::uint8_t place;
  Generation generation;
};

TEST_CASE("lives: a restart in the same place is taken once it has answered", "[membership]") {
  Bench bench;
  bench.out = {};
  const Reborn reborn(bench);
  reborn.say();
  CHECK_FALSE(reborn.taken());
  CHECK(reborn.answer() == 1);
  CHECK(reborn.taken());
  CHECK(bench.belief(kMember).nonce == 1002);
  CHECK(bench.out.returned == std::vector{id(kMember)});
}

TEST_CASE("lives: an answer counts after its question was repeated (a slow link)", "[membership]") {
  Bench bench;
  bench.out = {};
  const Reborn reborn(bench);
  reborn.say();
  const auto first = std::exchange(bench.out.sends, {});
  bench.now += 150ms;
  reborn.say();
  REQUIRE(bench.count(DatagramKind::Ping) == 1);
  bench.out.sends = first;
  CHECK(reborn.answer() == 1);
  CHECK(reborn.taken());
}

TEST_CASE("lives: a later one elsewhere is not the member while the member answers",
          "[membership]") {
  Bench bench;
  const Reborn copy(bench, kElsewhere, 9);
  for (int i = 0; i < 40; ++i) {
    copy.say();
    copy.say(DatagramKind::Ping);
    bench.run(500ms);
    CHECK(copy.answer() == 0);
    REQUIRE(bench.belief(kMember).generation == 1);
    REQUIRE(bench.belief(kMember).liveness == Liveness::Alive);
    REQUIRE(bench.swim.peers().at(id(kMember)).endpoint == at(kMember));
  }
}

TEST_CASE("lives: a later one elsewhere is the member once the member is dead", "[membership]") {
  Bench bench;
  const Reborn moved(bench, kElsewhere);
  const Instant died = bench.now;
  while (!moved.taken()) {
    REQUIRE(bench.now - died < 60s);
    bench.run(200ms, {kMember});
    bench.out.sends.clear();
    moved.say();
    moved.answer();
  }
  CHECK(bench.belief(kMember).liveness == Liveness::Alive);
  CHECK(bench.swim.peers().at(id(kMember)).endpoint == at(kElsewhere));
}

TEST_CASE("swim: who said goodbye is followed at once to wherever it speaks again",
          "[membership][bugs]") {
  Bench bench;
  bench.hear(bench.from(kMember, DatagramKind::Gossip, {claim(kMember, Liveness::Left)}));
  REQUIRE(bench.belief(kMember).liveness == Liveness::Left);
  bench.out = {};
  const Reborn moved(bench, kElsewhere);
  moved.say();
  CHECK(moved.answer() >= 1);
  CHECK(moved.taken());
  CHECK(bench.swim.peers().at(id(kMember)).endpoint == at(kElsewhere));
}

TEST_CASE("lives: whoever holds with lives that most members do not live is the stranger",
          "[membership]") {
  Bench bench;  // of four others
  for (const std::uint8_t member : std::vector<std::uint8_t>{2, 3, 4}) {
    Datagram other = bench.from(member);
    other.nonce = 500;
    bench.hear(other);
  }
  CHECK_FALSE(bench.swim.remembers_copies(bench.now));  // a former boot's last words may come late
  bench.now += 1s;
  CHECK(bench.swim.remembers_copies(bench.now));
  bench.hear(bench.from(2));  // the boot that we know runs too
  CHECK_FALSE(bench.swim.remembers_copies(bench.now));
}

TEST_CASE("lives: later ones count too where they hold with another process in this one's place",
          "[membership]") {
  Bench bench;
  const auto ping = [&bench](std::uint8_t member, std::uint64_t nonce) {
    Datagram other = bench.from(member, DatagramKind::Ping);
    other.generation = 2;
    other.nonce = 500;
    other.target = id(kMe);
    other.target_generation = kSettled + 2;
    other.target_mark.nonce = nonce;
    bench.hear(other);
  };
  const std::vector<std::uint8_t> members{2, 3, 4};
  for (const std::uint8_t member : members) ping(member, 0);  // that of this disk
  bench.now += 1s;
  CHECK_FALSE(bench.swim.remembers_copies(bench.now));
  for (const std::uint8_t member : members) ping(member, 12345);
  bench.now += 1s;
  CHECK(bench.swim.remembers_copies(bench.now));
}

TEST_CASE("lives: a later one that is no successor is taken when most of the rest hold with it",
          "[membership]") {
  Bench bench;  // of four others
  bench.hear(bench.from(kMember, DatagramKind::Gossip, {claim(kMember, Liveness::Left)}));
  const Reborn later(bench, kMember);  // its disk lacks the boot that we know: it never answers
  Claim said = claim(kMember, Liveness::Alive, 0, 2);
  said.nonce = 1002;
  for (int i = 0; i < 4; ++i) {
    later.say();
    for (const std::uint8_t member : std::vector<std::uint8_t>{2, 4}) {
      bench.hear(bench.from(member, DatagramKind::Gossip, {said}));
    }
    CHECK(bench.swim.forget_contradicted(bench.now).empty());
    CHECK_FALSE(bench.swim.remembers_copies(bench.now));
    bench.now += 900ms;
  }
  CHECK(bench.swim.forget_contradicted(bench.now) == std::vector{id(kMember)});
}

// It is not its turn to speak, while copies of its disk and of others' talk all the time.
TEST_CASE("lives: a member that answers is not replaced by whoever speaks in its name",
          "[membership]") {
  Bench bench;
  for (int i = 0; i < 30; ++i) {
    for (const std::uint8_t member : std::vector<std::uint8_t>{2, 3, 4}) {
      Datagram other = bench.from(member);
      other.nonce = 500;
      bench.hear(other);
    }
    CHECK_FALSE(bench.swim.remembers_copies(bench.now));
    bench.answer_all();
    bench.now += 100ms;
  }
}

TEST_CASE("lives: a life that is over is forgotten when most of the rest hold with another",
          "[membership]") {
  Bench bench;  // of four others
  bench.hear(bench.from(kMember, DatagramKind::Gossip, {claim(kMember, Liveness::Left)}));
  REQUIRE_FALSE(is_up(bench.belief(kMember).liveness));
  Datagram other = bench.from(kMember);
  other.nonce = 500;
  bench.hear(other);
  Claim said = claim(kMember, Liveness::Alive);
  said.nonce = 500;
  bench.now += 4s;
  for (const std::uint8_t member : std::vector<std::uint8_t>{2, 4}) {
    CHECK(bench.swim.forget_contradicted(bench.now).empty());
    bench.hear(bench.from(member, DatagramKind::Gossip, {said}));
  }
  CHECK(bench.swim.forget_contradicted(bench.now) == std::vector{id(kMember)});
  bench.begin_boot(other);
  CHECK(bench.belief(kMember).nonce == 500);
  CHECK(bench.belief(kMember).liveness == Liveness::Alive);
}

TEST_CASE("lives: others' word of a later one is no proof", "[membership]") {
  Bench bench;
  bench.out = {};
  for (const auto liveness : {Liveness::Alive, Liveness::Dead, Liveness::Left}) {
    bench.hear(bench.from(2, DatagramKind::Gossip, {claim(kMember, liveness, 0, 9)}));
    CHECK(bench.belief(kMember).generation == 1);
    CHECK(bench.belief(kMember).liveness == Liveness::Alive);
  }
  CHECK(bench.count(DatagramKind::Ping) >= 1);  // it is asked
}

TEST_CASE("lives: a ping names the life that it is meant for, and no other answers",
          "[membership]") {
  const auto asked = [](Generation generation, std::uint64_t nonce) {
    Bench bench;
    bench.out = {};
    Datagram ping = bench.from(2, DatagramKind::Ping);
    ping.target = id(kMe);
    ping.target_generation = generation;
    ping.target_mark = nonce;
    bench.hear(ping);
    CHECK(bench.out.other_boots.empty() == bench.out.accepted_by.has_value());
    return bench.count(DatagramKind::Ack) == 1;
  };
  CHECK(asked(7, 99));        // this one
  CHECK(asked(7, 0));         // its nonce is not known yet
  CHECK(asked(4, 44));        // behind this disk
  CHECK_FALSE(asked(7, 98));  // a copy's, of the same generation
  CHECK_FALSE(asked(6, 66));  // a boot that this disk did not live
  CHECK_FALSE(asked(8, 88));
  Bench bench;  // This ping names no boot.
  bench.out = {};
  Datagram ping = bench.from(2, DatagramKind::Ping);
  ping.target = id(kMe);
  bench.hear(ping);
  CHECK(bench.count(DatagramKind::Ack) == 1);
  CHECK(bench.out.other_boots.empty());
}

// Whoever asks may know more of the target than its helper does.
TEST_CASE("lives: a probe for another member names the life that this one holds with",
          "[membership]") {
  Bench bench;
  bench.out = {};
  Datagram request = bench.from(2, DatagramKind::PingReq);
  request.target = id(kMember);
  request.target_generation = 1;
  request.target_mark = {kMember, 150};
  bench.hear(request);
  REQUIRE(bench.count(DatagramKind::Ping) == 1);
  const Datagram ping = bench.out.sends.back().datagram;
  CHECK(ping.target_mark == BootMark(kMember, 150));
  CHECK(ping.relayed);
  Bench target;
  target.out = {};
  Datagram asked = target.from(2, DatagramKind::Ping);
  asked.target = id(kMe);
  asked.relayed = true;
  for (const Generation boot : {4U, 6U}) {  // behind its disk, and not
    asked.target_generation = boot;
    target.hear(asked);
    // The helper itself may accept another boot.
    CHECK_FALSE(target.out.accepted_by);
    CHECK(target.out.other_boots.empty());
  }
  CHECK(target.count(DatagramKind::Ack) == 1);
}

TEST_CASE("lives: what members tell of this node's own lives is passed on", "[membership]") {
  for (const auto liveness : {Liveness::Alive, Liveness::Dead}) {
    for (const Generation generation : {6U, 8U}) {
      Bench bench;
      bench.hear(bench.from(2, DatagramKind::Gossip, {claim(kMe, liveness, 0, generation)}));
      REQUIRE(bench.out.other_boots.size() == 1);
      CHECK(bench.out.other_boots.front().reporter == id(2));
      CHECK(bench.out.other_boots.front().liveness == liveness);
      CHECK(bench.out.other_boots.front().generation == generation);
    }
  }
  Bench bench;
  Claim mine = claim(kMe, Liveness::Dead, 0, 7);  // this very boot: that is refuted
  mine.nonce = 99;
  bench.hear(bench.from(2, DatagramKind::Gossip, {mine}));
  CHECK(bench.out.other_boots.empty());
  CHECK(bench.swim.self_claim().incarnation == 1);
}

TEST_CASE("lives: a process with our id is told that we live, and ends nobody by speaking",
          "[membership]") {
  for (const Generation asker : {1U, 7U, 12U}) {
    Bench bench;
    bench.out = {};
    Datagram question = bench.from(kMe, DatagramKind::Ping);
    question.target = id(kMe);
    question.generation = asker;
    bench.swim.on_datagram(bench.now, at(9), question, bench.out);
    CHECK(bench.count(DatagramKind::Ack) == 1);
    CHECK(bench.out.other_boots.empty());
    CHECK(bench.out.copy_at == at(9));
  }
  Bench bench;
  bench.out = {};
  bench.swim.ask_other_boot(at(9), bench.out);
  REQUIRE(bench.out.sends.size() == 1);
  const Datagram asked = bench.out.sends.front().datagram;
  CHECK(asked.target == id(kMe));
  Datagram ack = bench.from(kMe, DatagramKind::Ack);
  ack.generation = 3;
  bench.swim.on_datagram(bench.now, at(9), ack, bench.out);
  CHECK(bench.out.other_boots.empty());  // an answer to no question
  ack.sequence = asked.sequence;
  bench.swim.on_datagram(bench.now, at(9), ack, bench.out);
  REQUIRE(bench.out.other_boots.size() == 1);
  CHECK(bench.out.other_boots.front().reporter.is_nil());
  CHECK(bench.out.other_boots.front().at == at(9));
}

TEST_CASE("lives: a datagram of nobody known has no address dialled that it names",
          "[membership]") {
  Bench bench;
  bench.out = {};
  Datagram stranger = bench.from(9);
  bench.swim.on_datagram(bench.now, at(66), stranger, bench.out);
  REQUIRE(bench.out.syncs.size() == 1);
  CHECK(bench.out.syncs.front().at != at(66));
  CHECK(bench.swim.peers().contains(bench.out.syncs.front().node));
}

TEST_CASE("lives: only the member is given copies of data, and later lives follow in its place",
          "[membership]") {
  Bench bench;
  const Claim member = bench.belief(kMember);
  const auto admits = [&](const Claim& boot, std::uint8_t place = kMember, bool asks = true) {
    return bench.swim.admits(boot, at(place), asks);
  };
  CHECK(admits(member));
  CHECK_FALSE(admits(member, kElsewhere));
  CHECK_FALSE(admits(claim(kMe, Liveness::Alive), kMe));
  Claim later = member;
  ++later.generation;
  CHECK(admits(later, kMember, false));
  CHECK(admits(member));  // that one has asked for nothing yet
  CHECK(admits(later));
  CHECK_FALSE(admits(member));
}

TEST_CASE("lives: a former member is given no copies of data once it is down", "[membership]") {
  Bench bench;
  bench.swim.forget(bench.belief(kMember).node);
  CHECK(bench.swim.admits(bench.belief(kMember), at(kMember), true));  // it may still drain
  const Claim former = claim(66, Liveness::Dead);
  CHECK(bench.swim.admits(former, at(66), true));  // it may have just joined
  if (GENERATE(false, true)) bench.swim.learn({}, at(66), former, bench.out);
  bench.swim.forget(former.node);
  CHECK_FALSE(bench.swim.admits(former, at(66), true));
}

TEST_CASE("lives: a copy of one large machine makes nobody a stranger", "[membership]") {
  Bench bench;  // of four others
  for (const std::uint8_t member : std::vector<std::uint8_t>{2, 3, 4}) {
    Datagram other = bench.from(member);
    other.nonce = 500;
    bench.hear(other);
  }
  bench.now += 1s;
  bench.swim.set_machines({{id(2), 7}, {id(3), 7}, {id(4), 7}});
  CHECK_FALSE(bench.swim.remembers_copies(bench.now));
  // The nodes of the own machine do not outvote two other machines either.
  bench.hear(bench.from(4));
  bench.swim.set_machines({{id(kMe), 7}, {id(4), 7}, {id(5), 7}});
  CHECK(bench.swim.remembers_copies(bench.now));
}

TEST_CASE("lives: a member's own machine does not vouch for its other life", "[membership]") {
  Bench bench;
  bench.hear(bench.from(kMember, DatagramKind::Gossip, {claim(kMember, Liveness::Left)}));
  Reborn(bench).say();
  Claim said = claim(kMember, Liveness::Alive, 0, 2);
  said.nonce = 1002;
  bench.swim.set_machines({{id(2), 7}, {id(kMember), 7}, {id(4), 7}});
  for (const std::uint8_t member : std::vector<std::uint8_t>{2, 4})
    bench.hear(bench.from(member, DatagramKind::Gossip, {said}));
  CHECK(bench.swim.forget_contradicted(bench.now + 4s).empty());
  bench.hear(bench.from(5, DatagramKind::Gossip, {said}));
  CHECK(bench.swim.forget_contradicted(bench.now + 4s) == std::vector{id(kMember)});
}

}  // namespace
}  // namespace parley::membership
