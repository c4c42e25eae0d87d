// FairQueue, Lobby and the streams of PeerNetwork, in virtual time.
#include <deque>

#include "runtime/tls/peer_network.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/base/test_keys.h"

namespace parley::runtime {
namespace {

TEST_CASE("fair queue: hosts take turns, and the host with most connections loses its oldest") {
  FairQueue queue;
  const std::string hosts = "baaaacb";  // by id
  for (FairQueue::Id id = hosts.size(); id-- > 0;) {
    queue.add({hosts[id]}, id);
    queue.wait({hosts[id]}, id);
    queue.wait({hosts[id]}, id);
  }
  queue.remove("a", 2);
  queue.remove("unknown", 1);
  for (const FairQueue::Id id : {1U, 0U, 5U, 3U, 6U, 4U}) CHECK(queue.take_next() == id);
  CHECK_FALSE(queue.has_waiting());
  for (const FairQueue::Id id : {1U, 0U, 3U, 4U, 5U, 6U}) {
    CHECK(queue.to_evict() == id);
    queue.remove({hosts[id]}, id);
  }
}

struct End {
  void take(std::unique_ptr<Connection> given) {
    connection = std::move(given);
    connection->listen_to(
        [this](ByteView bytes) {
          received += bytes;
          on_event();
        },
        [this](const Error& error) {
          closed = error;
          on_event();
        });
  }
  void dial(Network& network, const Endpoint& to, const Bytes& first) {
    network.connect("", to, 1s, [this, first](Result<std::unique_ptr<Connection>> made) {
      take(std::move(*made));
      if (!first.empty()) connection->send(first);
    });
  }
  bool is_open() const { return closed.ok(); }

  std::unique_ptr<Connection> connection;
  Bytes received;
  Status closed = Done{};
  std::function<void()> on_event = [] {};
};

// A loop on which work takes time.
struct WorkingLoop final : Loop {
  explicit WorkingLoop(Loop& loop) : idle(loop) {}
  Instant now() const override { return idle.now() + worked; }
  WallTime wall() const override { return idle.wall(); }
  void post(Task task) override { idle.post(std::move(task)); }
  TimerId start_timer(Instant at, Task task) override {
    return idle.start_timer(at - worked, std::move(task));
  }
  void cancel_timer(TimerId id) override { idle.cancel_timer(id); }
  Duration lag() const override { return {}; }

  Loop& idle;
  Duration worked{};
};

struct Hall {
  explicit Hall(const LobbyLimits& limits = {})
      : lobby(std::make_shared<Lobby>(loop, limits,
                                      [this](const Endpoint&, const char*) { ++expelled; })) {
    listener = std::move(*world.node(at.address).network().listen(at, [this](auto wire) {
      lobby->enter(std::move(wire), [this](auto connection, ByteView first) {
        firsts += first;
        inside.emplace_back().take(std::move(connection));
        on_claim(inside.back());
      });
    }));
  }
  ~Hall() { stop(); }
  void stop() {
    if (lobby) std::exchange(lobby, nullptr)->stop();
  }
  End& visit(const Bytes& first, const std::string& host = "127.0.0.2", Duration then = 100ms) {
    outside.emplace_back().dial(world.node(host).network(), at, first);
    world.run_for(then);
    return outside.back();
  }
  LoginState& login(std::size_t n) { return *inside.at(n).connection->login_state(); }

  fake::World world;
  const Endpoint at{"127.0.0.1", 7400};
  WorkingLoop loop{world.node(at.address).loop()};
  int expelled = 0;
  Bytes firsts;
  std::shared_ptr<Lobby> lobby;
  std::unique_ptr<Listener> listener;
  std::deque<End> inside, outside;
  std::function<void(End&)> on_claim = [](End&) {};
};

TEST_CASE("lobby: 10 s without a login close a connection, whatever it sends") {
  Hall hall;
  const End &stranger = hall.visit("stranger"), &user = hall.visit("user"),
            &removed = hall.visit("removed");
  CHECK(hall.firsts == "sur");
  for (const std::size_t n : {1U, 2U}) hall.login(n).on_login();
  CHECK(hall.lobby->size() == 1);
  for (int second = 0; second < 9; ++second) {
    stranger.connection->send("x");
    for (const std::size_t n : {0U, 1U, 2U}) hall.login(n).on_refusal();
    hall.world.run_for(1s);
  }
  hall.login(1).on_login();
  CHECK(hall.expelled == 0);
  hall.world.run_for(1100ms);
  CHECK_FALSE((stranger.is_open() || removed.is_open() || hall.inside[0].is_open()));
  hall.world.run_for(1h);
  CHECK(user.is_open());
  CHECK(hall.lobby->size() == 0);
}

TEST_CASE("lobby: input past the limit waits for the login, and none is lost") {
  Hall hall;
  Bytes text;
  while (text.size() < 300_KiB) text += std::to_string(text.size());
  hall.visit(text, "127.0.0.2", 5s);
  End& end = hall.inside.at(0);
  CHECK(end.received.size() == 64_KiB);
  end.connection->set_reading(false);
  hall.login(0).on_login();
  hall.world.run_for(1s);
  CHECK(end.received.size() == 64_KiB);
  end.connection->set_reading(true);
  hall.world.run_for(1s);
  CHECK((end.received == text));
}

TEST_CASE("lobby: output past the limit closes only a stranger") {
  Hall hall;
  const End &stranger = hall.visit("s"), &user = hall.visit("u");
  hall.login(1).on_login();
  for (End& end : hall.inside) {
    for (int i = 0; i < 100; ++i) end.connection->send(Bytes(1_KiB, 'x'));
  }
  hall.world.run_for(1s);
  CHECK(stranger.received.size() == 64_KiB);
  CHECK_FALSE(stranger.is_open());
  CHECK(user.received.size() == 100_KiB);
  CHECK(hall.expelled == 1);
}

TEST_CASE("lobby: a crowd evicts only the strangers of its own host") {
  Hall hall({.max_connections = 4});
  const End &user = hall.visit("u"), &other = hall.visit("o", "127.0.0.3");
  hall.login(0).on_login();
  for (int i = 0; i < 20; ++i) hall.visit(i % 2 == 0 ? "x" : "");
  CHECK((user.is_open() && other.is_open()));
  for (std::size_t n = 2; n < 22; ++n) CHECK(hall.outside[n].is_open() == (n >= 19));
  CHECK(hall.lobby->size() == 4);
}

TEST_CASE("lobby: strangers get their share of the loop, and another host gets its turn") {
  const int factor = GENERATE(1, 3);
  Hall hall({.pause_factor = factor});
  hall.on_claim = [&](End& end) { end.on_event = [&] { hall.loop.worked += 5ms; }; };
  for (int i = 0; i < 30; ++i) hall.visit(Bytes(60_KiB, 'x'), "127.0.0.2", 0s);
  hall.world.run_for(1s);  // of the time that is left for others
  CHECK(hall.loop.worked * factor <= 1s);
  CHECK(hall.loop.worked * factor >= 800ms);
  hall.visit("other", "127.0.0.3");
  CHECK(std::ranges::count(hall.inside, "other", &End::received) == 1);
}

TEST_CASE("lobby: strangers keep a share of the loop (other work takes 40 ms at a time)") {
  Hall hall;
  hall.on_claim = [&](End& end) { end.on_event = [&] { hall.loop.worked += 2ms; }; };
  for (int i = 0; i < 100; ++i) hall.visit(Bytes(60_KiB, 'x'), "127.0.0.2", 0s);
  hall.world.run_for(50ms);
  auto& node = hall.world.node(hall.at.address);
  for (int turn = 0; turn < 100; ++turn) {
    node.pause();
    hall.world.run_for(40ms);
    node.resume();
    hall.world.run_for(10us);
  }
  CHECK(hall.loop.worked >= 800ms);
  CHECK(hall.loop.worked <= 4s);
}

TEST_CASE("lobby: it and its connections may be destroyed inside any callback") {
  // Each connection is claimed, gets two steps of bytes, and is closed.
  int left = GENERATE(range(1, 9));
  Hall hall;
  const std::weak_ptr<Lobby> lobby = hall.lobby;
  LoginStatePtr state;
  hall.on_claim = [&](End& end) {
    state = end.connection->login_state();
    end.on_event = [&] {
      if (--left != 0) return;
      for (End& one : hall.inside) one.connection.reset();
      hall.stop();
    };
    end.on_event();
  };
  for (int i = 0; i < 2; ++i) hall.visit(Bytes(3_KiB, 'x'), "127.0.0.2", 0s);
  hall.world.run_for(1min);
  REQUIRE(left == 0);
  CHECK(lobby.expired());
  CHECK(std::ranges::none_of(hall.outside, &End::is_open));
  state->on_login();
  state->on_refusal();
  CHECK_FALSE(state->take_place());
}

// It greets whoever connects. Without `letters` it has no secret.
struct Host {
  Host(fake::World& a_world, unsigned n, std::string_view letters, bool allows_plain = false)
      : world(a_world),
        at{"127.0.0." + std::to_string(n), 7401},
        network(&world.node(at.address).network()) {
    if (!letters.empty()) {
      peers = std::make_unique<PeerNetwork>(
          TlsWorld{world.node(at.address).loop(), *network, log.logger(), metrics, allows_plain},
          fake::secrets(letters), std::vector{at}, Random(n));
      network = peers.get();
    }
    listener = std::move(*network->listen(at, [this](auto connection) {
      End& end = accepted.emplace_back();
      end.take(std::move(connection));
      on_accept(end);
    }));
  }
  End& dial(const Host& other, Duration then = 100ms, const Bytes& first = "question") {
    dialled.emplace_back().dial(*network, other.at, first);
    world.run_for(then);
    return dialled.back();
  }
  auto questions() const {
    return std::ranges::count_if(
        accepted, [](const End& end) { return end.received.find("question") != Bytes::npos; });
  }

  fake::World& world;
  Endpoint at;
  Network* network;
  fake::KeptLog log;
  MetricRegistry metrics;
  std::unique_ptr<PeerNetwork> peers;
  std::unique_ptr<Listener> listener;
  std::deque<End> accepted, dialled;
  std::function<void(End&)> on_accept = [](End& end) { end.connection->send("greeting"); };
};

TEST_CASE("peer network: a stream is plain only under --insecure, with a node without a secret") {
  // 0: no secret; 1: a secret and --insecure; 2: a secret.
  const int from = GENERATE(0, 1, 2), to = GENERATE(0, 1, 2);
  const bool hangs_up = GENERATE(false, true), fits = std::abs(from - to) < 2;
  CAPTURE(from, to, hangs_up);
  fake::World world;
  Host a(world, 1, from > 0 ? "a" : "", from == 1), b(world, 2, to > 0 ? "a" : "", to == 1);
  if (hangs_up) {
    b.on_accept = [](End& end) {
      end.on_event = [&end] {
        end.received == "question" ? end.connection->send("greeting") : end.connection.reset();
      };
    };
  }
  const End& end = a.dial(b, 1min);
  CHECK(end.is_open() == fits);
  CHECK((end.received == "greeting") == fits);
  REQUIRE(b.questions() == (fits ? 1 : 0));
  CHECK(a.log.count("--secret-file") + b.log.count("--secret-file") == (fits ? 0 : 1));
  if (fits)
    CHECK(is_encrypted(b.accepted.back().connection->login_state()) == (from > 0 && to > 0));
}

TEST_CASE("peer network: another secret is silence, logged once, and no reason to go plain") {
  const bool allows_plain = GENERATE(false, true);
  fake::World world;
  Host a(world, 1, GENERATE("a", "ab"), allows_plain), b(world, 2, "b", allows_plain);
  for (int i = 0; i < 3; ++i) {
    const End& end = a.dial(b);
    REQUIRE(fake::fails_with(end.closed, "another secret"));
    CHECK(end.closed.error().code == ErrorCode::NoAnswer);
    CHECK(end.received.empty());
  }
  CHECK(b.questions() == 0);
  CHECK(b.log.count("tls.refused") == 1);
  CHECK(b.metrics.total("tls_connections_refused_total") == 3);
}

TEST_CASE("peer network: silence and half a handshake are closed, and are told nothing") {
  fake::World world;
  Host outsider(world, 1, ""), node(world, 2, "a");
  const End& end = outsider.dial(node, 11s, GENERATE(as<Bytes>(), "", "\x16\x03\x01"));
  CHECK_FALSE(end.is_open());
  CHECK(end.received.empty());
  CHECK(node.metrics.total("unauthenticated_connections") == 0);
}

TEST_CASE("peer network: a removed secret closes its connections after their time to drain") {
  fake::World world;
  Host node(world, 1, "ba"), first(world, 2, "ab"), second(world, 3, "ab"), rotated(world, 4, "b");
  const End &in = first.dial(node), &out = node.dial(second), &kept = rotated.dial(node);
  REQUIRE((in.is_open() && out.is_open()));
  node.peers->set_secrets(fake::secrets("b"));
  world.run_for(1900ms);
  CHECK((in.is_open() && out.is_open()));
  world.run_for(200ms);
  CHECK_FALSE((in.is_open() || out.is_open()));
  CHECK(kept.is_open());
  CHECK(first.dial(node).received.empty());
}

TEST_CASE("peer network: a slow handshake does not outlast the removal of its secret") {
  fake::World world;
  Host node(world, 1, "ba"), old(world, 2, "ab");
  const End& end = old.dial(node, 0s);
  REQUIRE(world.run_until([&] { return !node.accepted.empty(); }, 1s));
  world.node(old.at.address).pause();
  node.peers->set_secrets(fake::secrets("b"));
  world.run_for(3s);
  world.node(old.at.address).resume();
  world.run_for(2100ms);
  CHECK_FALSE(end.is_open());
}

TEST_CASE("peer network: a stream that is destroyed in its callback still sends its last bytes") {
  fake::World world;
  Host a(world, 1, "a"), b(world, 2, "a");
  b.on_accept = [](End& end) {
    end.on_event = [&end] { std::exchange(end.connection, nullptr)->send(Bytes(100_KiB, 'x')); };
  };
  const End& end = a.dial(b);
  CHECK(end.received.size() == 100_KiB);
  CHECK_FALSE(end.is_open());
  CHECK(a.log.lines.empty());
}

}  // namespace
}  // namespace parley::runtime
