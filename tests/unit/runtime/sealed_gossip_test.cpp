// DatagramGuard, and the SealedSocket that a PeerNetwork binds.
#include <set>

#include "runtime/tls/datagram_guard.h"
#include "runtime/tls/peer_network.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/base/mutated.h"
#include "tests/unit/base/test_keys.h"

namespace parley::runtime {
namespace {

using Kind = Envelope::Kind;
using Heard = std::vector<Bytes>;

Endpoint place(std::uint64_t n) { return {"127.0.0." + std::to_string(n + 1), 7401}; }

TEST_CASE("envelope: its bytes never change", "[golden]") {
  const Bytes bytes = Envelope{Kind::Retry, {"a", 258}, {"bc", 7401}, 1, 2, 3, 4, 5, "p"}.encode();
  CHECK(to_hex(bytes) ==
        "0301000000610201020000006263e91c"
        "0100000000000000020000000000000003000000000000000400000000000000050000000000000070");
  STATIC_REQUIRE((Kind{1} == Kind::Data && Kind{2} == Kind::Copy));
  CHECK(Envelope::decode(bytes).value_or(Envelope()).encode() == bytes);
  for (std::size_t size = 0; size + 1 < bytes.size(); ++size)
    CHECK_FALSE(Envelope::decode(bytes.substr(0, size)));
  for (const char kind : {'\0', '\4'}) CHECK_FALSE(Envelope::decode(kind + bytes.substr(1)));
}

TEST_CASE("envelope: the largest gossip fits the least MTU of IPv6 (longest addresses)") {
  constexpr std::size_t kLargestGossip = 1088, kMagicAndTag = 20;
  const Endpoint longest{"fd12:3456:789a:bcde:f012:3456:789a:bcde", 7401};
  const Envelope full{.from = longest, .to = longest, .payload = Bytes(kLargestGossip, 'x')};
  CHECK(full.encode().size() + kMagicAndTag <= 1232);
}

struct Guards {
  Guards() {
    for (std::size_t n = 0; n < guards.size(); ++n) restart(n);
  }
  void restart(std::size_t n) {
    guards[n] = std::make_unique<DatagramGuard>(std::vector{place(n)}, Random(++starts));
  }
  Envelope send(std::size_t from, std::size_t to, const Bytes& payload = "p") {
    return guards[from]->send(now, Kind::Data, place(to), payload);
  }
  // With all its answers. Tells how often a payload was delivered.
  int carry(const Envelope& first) {
    int delivered = 0;
    hops = 0;
    for (std::optional<Envelope> next = first; next;) {
      const Envelope in = *next;
      const auto verdict =
          guards.at(static_cast<std::size_t>(in.to.address.back() - '1'))->receive(now, in);
      if (verdict.is_fresh && in.kind == Kind::Data) ++delivered;
      REQUIRE(++hops <= 4);
      next = verdict.answer;
    }
    return delivered;
  }

  Instant now = Instant() + 1h;
  std::uint64_t starts = 0;
  int hops = 0;
  std::array<std::unique_ptr<DatagramGuard>, 3> guards;
};

TEST_CASE("datagram guard: a restart costs one round trip, and ends what was recorded before") {
  Guards all;
  for (const std::size_t restarted : {0U, 1U, 0U}) {
    const Envelope recorded = all.send(0, 1);
    CHECK(all.carry(recorded) == 1);
    CHECK(all.carry(recorded) == 0);
    all.restart(restarted);
    all.now += 3s;
    CHECK(all.carry(recorded) == 0);
    all.restart(restarted);
    for (const int hops : {3, 1}) {
      CHECK(all.carry(all.send(0, 1)) == 1);
      CHECK(all.hops == hops);
    }
  }
}

TEST_CASE("datagram guard: a datagram may be overtaken by 63 others") {
  Guards all;
  all.carry(all.send(0, 1));
  std::vector<Envelope> sent(70);
  for (Envelope& one : sent) one = all.send(0, 1);
  for (std::size_t late = 0; late < sent.size(); ++late)
    CHECK(all.carry(sent[69 - late]) == (late < 64 ? 1 : 0));
  for (const Envelope& one : sent) CHECK(all.carry(one) == 0);
}

TEST_CASE("datagram guard: a process gets only what is for it, at most once (seeded replays)") {
  const std::uint64_t seed = GENERATE(range(0U, 20U));
  CAPTURE(seed);
  Random random(seed);
  Guards all;
  std::vector<Envelope> wire = {all.send(0, 1, "1")};
  std::array<std::set<Bytes>, 3> payloads;  // of each running process
  std::set<Bytes> datagrams;                // of all that ever ran
  for (int step = 0; step < 3000; ++step) {
    all.now += std::chrono::milliseconds(random.below(20));
    const auto dice = random.below(200), n = random.below(3), to = (n + 1 + random.below(2)) % 3;
    if (dice == 0) {
      all.restart(n);
      payloads[n].clear();
    }
    if (dice < 30) wire.push_back(all.send(n, to, std::to_string(to) + std::to_string(step)));
    const Envelope in =
        wire[wire.size() - 1 - random.below(dice % 4 == 0 ? wire.size() : 6) % wire.size()];
    const auto verdict = all.guards[n]->receive(all.now, in);
    if (verdict.answer) wire.push_back(*verdict.answer);
    if (in.to != place(n)) REQUIRE_FALSE((verdict.is_fresh || verdict.answer));
    if (!verdict.is_fresh || in.kind == Kind::Retry) continue;
    REQUIRE(in.payload.starts_with(std::to_string(n)));
    REQUIRE(payloads[n].insert(in.payload).second);
    REQUIRE(datagrams.insert(in.encode()).second);
  }
  CHECK(datagrams.size() > 100);
  for (std::size_t n = 0; n < 3; ++n) CHECK(all.carry(all.send(n, (n + 1) % 3)) == 1);
}

TEST_CASE("datagram guard: a sender whose memory was set back is heard again") {
  Guards all;
  all.carry(all.send(0, 1));
  auto snapshot = std::make_unique<DatagramGuard>(*all.guards[0]);
  for (int i = 0; i < 200; ++i) all.carry(all.send(0, 1));
  all.guards[0] = std::move(snapshot);
  CHECK(all.carry(all.send(0, 1)) == 0);
  CHECK(all.carry(all.send(0, 1)) == 1);
}

TEST_CASE("datagram guard: forgetting too many sessions lets no replay in") {
  Guards all;
  all.carry(all.send(0, 1));
  const Envelope recorded = all.send(0, 1);
  REQUIRE(all.carry(recorded) == 1);
  Envelope other = recorded;
  other.from = place(2);
  for (other.from_session = 1; other.from_session <= DatagramGuard::kMaxSessions;
       ++other.from_session) {
    all.guards[1]->receive(all.now, other);
  }
  CHECK_FALSE(all.guards[1]->is_peer(place(0)));
  CHECK_FALSE(all.guards[1]->receive(all.now, recorded).is_fresh);
  CHECK(all.carry(all.send(0, 1)) == 1);
}

// Without `letters` it has no secret.
struct Station {
  Station(fake::World& a_world, std::uint64_t n, std::string_view letters,
          bool allows_plain = false)
      : world(a_world), at(place(n)) {
    fake::Node& node = world.node(at.address);
    Network* network = &node.network();
    if (!letters.empty()) {
      peers =
          std::make_unique<PeerNetwork>(TlsWorld{node.loop(), *network, {}, metrics, allows_plain},
                                        fake::secrets(letters), std::vector{at}, Random(n));
      network = peers.get();
    }
    socket = std::move(*network->bind_datagrams(at, [this](const Endpoint& from, ByteView bytes) {
      sender = from;
      heard.emplace_back(bytes);
    }));
  }
  // What the other then hears.
  Heard tell(Station& other, const Bytes& bytes) {
    socket->send(other.at, bytes);
    world.run_for(10ms);
    return std::exchange(other.heard, {});
  }
  std::uint64_t dropped(const std::string& reason) const {
    for (const auto& entry : metrics.entries("gossip_unauthenticated_total")) {
      if (entry.labels.at(0).second == reason) return entry.counter->value();
    }
    return 0;
  }

  fake::World& world;
  Endpoint at, sender;
  MetricRegistry metrics;
  std::unique_ptr<PeerNetwork> peers;
  std::unique_ptr<DatagramSocket> socket;
  Heard heard;
};

TEST_CASE("sealed socket: neighbouring steps of securing a cluster hear each other once") {
  // 0: no secret; 1: a secret and --insecure; 2: a secret.
  const int from = GENERATE(0, 1, 2), to = GENERATE(0, 1, 2);
  CAPTURE(from, to);
  fake::World world;
  Station a(world, 0, from > 0 ? "a" : "", from == 1), b(world, 1, to > 0 ? "a" : "", to == 1);
  const auto shows_it = [](const Bytes& bytes) { return bytes.find("gossip") != bytes.npos; };
  for (int i = 0; i < 2; ++i)
    CHECK(std::ranges::count_if(a.tell(b, "gossip"), shows_it) ==
          (std::abs(from - to) < 2 ? 1 : 0));
  CHECK(a.heard.empty());
}

TEST_CASE("sealed socket: a secret counts from its addition to its removal") {
  fake::World world;
  Station a(world, 0, "ab"), b(world, 1, "b");
  CHECK(a.tell(b, "1").empty());
  b.peers->set_secrets(fake::secrets("ba"));
  CHECK(a.tell(b, "2") == Heard{"2"});
  b.peers->set_secrets(fake::secrets("b"));
  CHECK(a.tell(b, "3").empty());
  CHECK(b.dropped("forged") == 2);
}

TEST_CASE("sealed socket: a flood is mostly left unopened, and peers are heard through it") {
  fake::World world;
  Station a(world, 0, "a"), b(world, 1, "a"), newcomer(world, 2, "a"), outsider(world, 3, "");
  a.tell(b, "before");
  for (int i = 0; i < 1000; ++i) outsider.socket->send(b.at, "PLYS" + Bytes(100, 'x'));
  CHECK(a.tell(b, "during") == Heard{"during"});
  CHECK(b.dropped("flood") >= 800);
  world.run_for(1s);
  CHECK(newcomer.tell(b, "after") == Heard{"after"});
}

TEST_CASE("fuzz: an altered datagram is neither delivered nor answered", "[fuzz]") {
  fake::World world;
  Station member(world, 0, ""), node(world, 1, "a"), outsider(world, 2, "");
  // The member seals by hand, which also freezes the magic and the purpose of the key.
  const crypto::Seal seal(fake::secrets("a"), "gossip");
  Envelope envelope{Kind::Data, member.at, node.at, 7, 0, 1, 0, 0, "gossip"};
  member.tell(node, "PLYS" + seal.seal(envelope.encode()));
  const Bytes retry = seal.open(member.heard.at(0).substr(4)).value_or("");
  envelope.to_session = Envelope::decode(retry).value_or(Envelope()).from_session;
  const Bytes sound = "PLYS" + seal.seal(envelope.encode());
  Random random(7);
  for (auto left = fake::fuzz_runs() / 4; left > 0; --left) {
    REQUIRE(outsider.tell(node, fake::mutated(sound, random)).empty());
    const Bytes inner = fake::mutated(envelope.encode(), random);
    if (const auto read = Envelope::decode(inner)) REQUIRE(read->encode() == inner);
  }
  CHECK(node.dropped("flood") == 0);
  CHECK(member.heard.size() == 1);
  // Unaltered it counts once, and as the member's, whoever brings it.
  CHECK(outsider.tell(node, sound) == Heard{"gossip"});
  CHECK(node.sender == member.at);
  for (int i = 0; i < 50; ++i) CHECK(outsider.tell(node, sound).empty());
  CHECK(member.heard.size() == 2);
  CHECK(outsider.heard.empty());
}

}  // namespace
}  // namespace parley::runtime
