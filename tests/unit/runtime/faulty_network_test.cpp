#include "runtime/faults/faulty_network.h"

#include "runtime/faults/skewed_loop.h"
#include "runtime/rpc/rpc.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

using namespace parley;
using namespace parley::runtime;

namespace {

using Stream = std::unique_ptr<Connection>;
const std::string kHere = "127.0.0.1", kThere = "127.0.0.2";

// One node with faults, and a sound one that listens.
struct Pair {
  fake::World world{1};
  fake::Node& a = world.node(kHere);
  fake::Node& b = world.node(kThere);
  FaultTable table;
  FaultyNetwork network{a.network(), a.loop(), table, Random(3)};
  std::unique_ptr<Listener> listener;
  Stream near, far;
  std::string got, back;
  bool far_closed = false, near_closed = false;
  std::vector<std::string> heard;   // datagrams at b
  std::vector<std::string> echoes;  // and at a
  std::unique_ptr<DatagramSocket> near_socket, far_socket;

  Pair() {
    listener = std::move(*b.network().listen({kThere, 1}, [this](Stream c) {
      far = std::move(c);
      far->listen_to([this](ByteView bytes) { got += bytes; },
                     [this](const Error&) { far_closed = true; });
    }));
    near_socket = std::move(*network.bind_datagrams(
        {kHere, 1}, [this](const Endpoint&, ByteView bytes) { echoes.emplace_back(bytes); }));
    far_socket = std::move(*b.network().bind_datagrams(
        {kThere, 1}, [this](const Endpoint&, ByteView bytes) { heard.emplace_back(bytes); }));
  }
  void dial() {
    network.connect(kHere, {kThere, 1}, 1s, [this](Result<Stream> dialled) {
      REQUIRE(dialled);
      near = std::move(*dialled);
      near->listen_to([this](ByteView bytes) { back += bytes; },
                      [this](const Error&) { near_closed = true; });
    });
    REQUIRE(world.run_until([this] { return near && far; }, 2s));
  }
  std::uint64_t add(LinkFault fault, Direction direction = Direction::Both,
                    Traffic traffic = Traffic::All) {
    const auto id = table.add({BadLink{kThere, direction, traffic, fault}, "", 0s}, world.now());
    REQUIRE(id);
    network.table_changed();
    return *id;
  }
  std::uint64_t cut(Direction direction = Direction::Both, Traffic traffic = Traffic::All) {
    LinkFault fault;
    fault.cut = true;
    return add(fault, direction, traffic);
  }
  void heal() {
    table.heal("");
    network.table_changed();
  }
};

}  // namespace

TEST_CASE("faulty network: without faults everything passes at once") {
  Pair p;
  p.dial();
  p.near->send("hello");
  p.far->send("world");
  REQUIRE(p.near_socket->send({kThere, 1}, "ping"));
  REQUIRE(p.far_socket->send({kHere, 1}, "pong"));
  p.world.run_for(5ms);
  CHECK(p.got == "hello");
  CHECK(p.back == "world");
  CHECK(p.heard == std::vector<std::string>{"ping"});
  CHECK(p.echoes == std::vector<std::string>{"pong"});
  p.near.reset();
  p.world.run_for(5ms);
  CHECK(p.far_closed);
}

TEST_CASE("faulty network: a cut holds streams in both directions until it heals") {
  Pair p;
  p.dial();
  p.cut();
  p.near->send("hello ");
  p.near->send("world");
  p.far->send("answer");
  p.world.run_for(10s);
  CHECK(p.got.empty());
  CHECK(p.back.empty());
  CHECK(p.near->unsent_bytes() == 11);
  CHECK_FALSE(p.near_closed);
  p.heal();
  p.world.run_for(5ms);
  CHECK(p.got == "hello world");
  CHECK(p.back == "answer");
  CHECK(p.near->unsent_bytes() == 0);
}

TEST_CASE("faulty network: a one-way cut leaves the other direction alone") {
  Pair p;
  p.dial();
  p.cut(Direction::Out);
  p.near->send("hello");
  p.far->send("answer");
  p.near_socket->send({kThere, 1}, "ping");
  p.far_socket->send({kHere, 1}, "pong");
  p.world.run_for(1s);
  CHECK(p.got.empty());
  CHECK(p.back == "answer");
  CHECK(p.heard.empty());
  CHECK(p.echoes == std::vector<std::string>{"pong"});
}

TEST_CASE("faulty network: gossip and streams are cut apart from each other") {
  Pair p;
  p.dial();
  const auto id = p.cut(Direction::Both, Traffic::Gossip);
  p.near->send("hello");
  p.near_socket->send({kThere, 1}, "ping");
  p.world.run_for(1s);
  CHECK(p.got == "hello");
  CHECK(p.heard.empty());
  p.table.heal_one(id);
  p.cut(Direction::Both, Traffic::Peer);
  p.near->send(" again");
  p.near_socket->send({kThere, 1}, "ping");
  p.world.run_for(1s);
  CHECK(p.got == "hello");
  CHECK(p.heard.size() == 1);
}

TEST_CASE("faulty network: a stream that is dropped while cut is not seen to end before it heals") {
  Pair p;
  p.dial();
  p.cut(Direction::Out);
  p.near->send("last words");
  p.near.reset();
  p.world.run_for(10s);
  CHECK_FALSE(p.far_closed);
  CHECK(p.got.empty());
  p.heal();
  p.world.run_for(5ms);
  CHECK(p.got == "last words");
  CHECK(p.far_closed);
}

TEST_CASE("faulty network: a stream that ends behind a cut is held open until it heals") {
  Pair p;
  p.dial();
  p.cut(Direction::In);
  p.far->send("last words");
  p.far.reset();
  p.world.run_for(10s);
  CHECK_FALSE(p.near_closed);
  p.heal();
  p.world.run_for(5ms);
  CHECK(p.back == "last words");
  CHECK(p.near_closed);
}

TEST_CASE("faulty network: what is dropped behind a lasting cut does not stay for ever") {
  Pair p;
  p.dial();
  p.cut();
  p.near->send("never");
  p.near.reset();
  p.world.run_for(61s);
  CHECK(p.far_closed);
  CHECK(p.got.empty());
}

TEST_CASE("faulty network: dialling over a cut times out, in either direction") {
  for (const Direction direction : {Direction::Out, Direction::In}) {
    Pair p;
    p.cut(direction);
    std::optional<Error> failed;
    const Instant begun = p.world.now();
    p.network.connect(kHere, {kThere, 1}, 1s,
                      [&](Result<Stream> dialled) { failed = dialled.error(); });
    REQUIRE(p.world.run_until([&] { return failed.has_value(); }, 5s));
    CHECK(failed->code == ErrorCode::Unreachable);
    CHECK(p.world.now() - begun == 1s);
  }
}

TEST_CASE("faulty network: who is dialled by a cut-off peer does not answer") {
  Pair p;
  Stream accepted;
  const auto listening =
      p.network.listen({kHere, 2}, [&](Stream stream) { accepted = std::move(stream); });
  p.cut(Direction::Out);
  Stream dialled;
  bool closed = false;
  p.b.network().connect(kThere, {kHere, 2}, 1s, [&](Result<Stream> stream) {
    dialled = std::move(*stream);
    dialled->listen_to([](ByteView) { FAIL("nobody may answer"); },
                       [&](const Error&) { closed = true; });
  });
  p.world.run_for(5s);
  CHECK_FALSE(accepted);
  CHECK_FALSE(closed);
  p.heal();
  p.world.run_for(1s);
  CHECK(closed);
}

TEST_CASE("faulty network: delay and jitter keep a stream's order") {
  Pair p;
  p.dial();
  LinkFault slow;
  slow.delay = 30ms;
  slow.jitter = 40ms;
  p.add(slow);
  std::string sent;
  for (int i = 0; i < 50; ++i) {
    const std::string one = std::to_string(i) + ",";
    p.near->send(one);
    sent += one;
  }
  p.world.run_for(29ms);
  CHECK(p.got.empty());
  p.world.run_for(100ms);
  CHECK(p.got == sent);
}

TEST_CASE("faulty network: a fault that ends does not let later bytes overtake earlier ones") {
  Pair p;
  p.dial();
  LinkFault slow;
  slow.delay = 50ms;
  p.add(slow);
  p.near->send("first ");
  p.heal();
  p.near->send("second");
  p.world.run_for(200ms);
  CHECK(p.got == "first second");
}

TEST_CASE("faulty network: what a slow link holds leaves when it heals, unless it is cut") {
  Pair p;
  p.dial();
  LinkFault slow;
  slow.delay = 1min;
  const auto id = p.add(slow);
  for (const char* piece : {"1", "2", "3"}) p.near->send(piece);
  for (const char* piece : {"4", "5", "6"}) p.far->send(piece);
  p.world.run_for(1s);
  p.cut(Direction::In);
  p.table.heal_one(id);
  p.network.table_changed();
  p.near->send("+");
  p.world.run_for(5ms);
  CHECK(p.got == "123+");
  CHECK(p.back.empty());
  p.heal();
  // Nor does what it was delay what comes under the next fault.
  slow.delay = 10ms;
  p.add(slow);
  p.near->send("new");
  p.far->send("7");
  p.world.run_for(100ms);
  CHECK(p.got == "123+new");
  p.heal();
  p.world.run_for(5ms);
  CHECK(p.back == "4567");
}

TEST_CASE("faulty network: shares of datagrams are lost, doubled, damaged") {
  Pair p;
  LinkFault bad;
  bad.drop = 0.3;
  bad.duplicate = 0.1;
  bad.corrupt = 0.2;
  p.add(bad, Direction::Out);
  for (int i = 0; i < 1000; ++i) p.near_socket->send({kThere, 1}, "datagram");
  p.world.run_for(1s);
  CHECK(p.heard.size() > 700);
  CHECK(p.heard.size() < 840);
  const auto damaged = std::count_if(p.heard.begin(), p.heard.end(),
                                     [](const auto& one) { return one != "datagram"; });
  CHECK(damaged > 90);
  CHECK(damaged < 220);
}

TEST_CASE("faulty network: no more datagrams wait than there is room for") {
  Pair p;
  LinkFault slow;
  slow.delay = 1s;
  p.add(slow, Direction::Out);
  for (std::size_t i = 0; i < FaultyNetwork::kDatagramsMost + 100; ++i) {
    p.near_socket->send({kThere, 1}, "datagram");
  }
  p.world.run_for(2s);
  CHECK(p.heard.size() == FaultyNetwork::kDatagramsMost);
}

TEST_CASE("faulty network: a limit is on each link, and its queue of datagrams is short") {
  Pair p;
  fake::Node& c = p.world.node("127.0.0.3");
  std::size_t heard_by_c = 0;
  const auto third = std::move(*c.network().bind_datagrams(
      {"127.0.0.3", 1}, [&](const Endpoint&, ByteView) { ++heard_by_c; }));
  LinkFault narrow;
  narrow.bytes_per_second = 10'000;
  REQUIRE(p.table.add({BadLink{"", Direction::Out, Traffic::All, narrow}, "", 0s}, p.world.now()));
  p.network.table_changed();
  const std::string datagram(1000, 'x');
  for (int i = 0; i < 100; ++i) p.near_socket->send({kThere, 1}, datagram);
  p.near_socket->send({"127.0.0.3", 1}, datagram);
  p.world.run_for(150ms);
  CHECK(heard_by_c == 1);
  CHECK(p.heard.size() == 1);
  p.world.run_for(20s);
  CHECK(p.heard.size() == 11);
}

TEST_CASE("faulty network: a cut that comes loses the datagrams that are on their way") {
  Pair p;
  LinkFault slow;
  slow.delay = 1s;
  p.add(slow);
  p.near_socket->send({kThere, 1}, "ping");
  p.far_socket->send({kHere, 1}, "pong");
  p.world.run_for(500ms);
  p.cut(Direction::Out);
  p.world.run_for(2s);
  CHECK(p.heard.empty());
  CHECK(p.echoes == std::vector<std::string>{"pong"});
}

TEST_CASE("faulty network: streams that leave hold no more bytes than there is room for") {
  Pair p;
  p.dial();
  const Stream first_far = std::move(p.far);
  Stream first = std::move(p.near);
  p.dial();
  p.cut(Direction::Out);
  first->send(Bytes(FaultyNetwork::kLeavingBytesMost - 1000, 'a'));
  p.near->send(Bytes(1001, 'b'));
  first.reset();
  p.world.run_for(1s);
  CHECK_FALSE(p.far_closed);
  p.near.reset();
  p.world.run_for(1s);
  CHECK(p.far_closed);  // the older one
  CHECK(p.got.empty());
  p.heal();
  p.world.run_for(1s);
  CHECK(p.got == Bytes(1001, 'b'));
}

TEST_CASE("faulty network: a reader that stops is not given more, and the kernel keeps the rest") {
  Pair p;
  p.dial();
  LinkFault slow;
  slow.delay = 10ms;
  p.add(slow, Direction::In);
  p.near->set_reading(false);
  const std::string piece(16_KiB, 'x');
  for (int i = 0; i < 200; ++i) p.far->send(piece);
  p.world.run_for(1s);
  CHECK(p.back.empty());
  CHECK(p.far->unsent_bytes() > 2_MiB);
  p.near->set_reading(true);
  p.world.run_for(5s);
  CHECK(p.back.size() == 200 * piece.size());
}

TEST_CASE("faulty network: a stream may be dropped in its own callbacks") {
  Pair p;
  p.dial();
  LinkFault slow;
  slow.delay = 10ms;
  p.add(slow);
  p.near->listen_to([&](ByteView) { p.near.reset(); }, [](const Error&) {});
  p.far->send("one");
  p.far->send("two");
  CHECK(p.world.run_until([&] { return p.far_closed; }, 5s));
}

TEST_CASE("skewed loop: only the wall clock is off") {
  Pair p;
  SkewedLoop loop(p.a.loop(), p.table);
  REQUIRE(p.table.add({SkewedClock{1h}, "", 0s}, p.world.now()));
  CHECK(loop.wall().millis == p.a.loop().wall().millis + 3'600'000);
  CHECK(loop.now() == p.a.loop().now());
}

TEST_CASE("faulty network: a WAN delays any amount once, also after healing") {
  Pair p;
  p.table.set_wan({kThere}, 40ms);
  p.dial();
  p.cut();
  p.heal();
  CHECK(p.table.active().empty());
  CHECK(p.table.link("127.0.0.3", Direction::Out, Traffic::Peer).at_rest());
  for (int i = 0; i < 32; ++i) {
    p.near->send(Bytes(64_KiB, 'a'));
    p.far->send(Bytes(64_KiB, 'b'));
  }
  REQUIRE(p.near_socket->send({kThere, 1}, "ping"));
  p.world.run_for(39ms);
  CHECK(p.back.size() == 2_MiB);
  CHECK(p.got.empty());
  CHECK(p.heard.empty());
  p.world.run_for(39ms);
  CHECK(p.got.size() == 2_MiB);
  CHECK(p.heard.size() == 1);
}
