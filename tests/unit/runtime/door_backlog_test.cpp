// A stream whose door takes time for each message, so that it falls behind.
#include <kj/async-io.h>

#include <memory>
#include <string>
#include <vector>

#include "runtime/kj/kj_port.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::runtime {
namespace {

// Its clock goes on within a turn, by what is spent.
class BusyLoop final : public Loop {
 public:
  explicit BusyLoop(Loop& loop) : loop_(loop) {}
  Instant now() const override { return loop_.now() + spent; }
  WallTime wall() const override { return loop_.wall(); }
  void post(Task task) override { loop_.post(std::move(task)); }
  TimerId start_timer(Instant at, Task task) override {
    return loop_.start_timer(at - spent, std::move(task));
  }
  void cancel_timer(TimerId id) override { loop_.cancel_timer(id); }
  Duration lag() const override { return 0s; }
  Duration standstill_since(Instant then) override { return loop_.standstill_since(then); }
  Duration spent{};

 private:
  Loop& loop_;
};

// What the stream has told its connection, and its door.
struct Told {
  std::function<void(ByteView)> on_bytes;
  std::function<void(const Error&)> on_closed;
  bool reading = true;
  std::vector<Duration> waits;
  std::vector<std::size_t> backlogs;
  std::size_t unsent = 0;
  std::function<void(Bytes)> send;
  Instant arrived = Instant::max(), taken_arrived{};
  MessageDoor::Fate fate = MessageDoor::Fate::Kept;
};

class ToldConnection final : public Connection {
 public:
  explicit ToldConnection(Told& told) : told_(told) {}
  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    told_.on_bytes = std::move(on_bytes);
    told_.on_closed = std::move(on_closed);
  }
  void send(Bytes) override {}
  std::size_t unsent_bytes() const override { return told_.unsent; }
  void set_reading(bool on) override { told_.reading = on; }
  Endpoint remote() const override { return {"127.0.0.2", 1}; }
  Instant arrived() const override { return told_.arrived; }

 private:
  Told& told_;
};

class SlowDoor final : public MessageDoor {
 public:
  SlowDoor(Told& told, BusyLoop& loop) : told_(told), loop_(loop) {}
  void open(std::function<void(Bytes)> send) override { told_.send = std::move(send); }
  Result<Fate> judge(ByteView, bool, Duration waited) override {
    told_.waits.push_back(waited);
    loop_.spent += 1ms;
    return told_.fate;
  }
  void note_backlog(std::size_t messages) override { told_.backlogs.push_back(messages); }
  void note_written(ByteView) override {}

 private:
  Told& told_;
  BusyLoop& loop_;
};

// Of 128 bytes each.
Bytes messages(std::size_t count) {
  Bytes out;
  for (std::size_t i = 0; i < count; ++i) out += Bytes("\0\0\0\0\17\0\0\0", 8) + Bytes(120, 'k');
  return out;
}

struct Backlog : Told {
  Backlog() {
    KjStreamLimits limits;
    limits.answers_first = true;
    limits.on_taken = [this](const TakenBytes& taken) { taken_arrived = taken.arrived; };
    stream = kj_stream(std::make_unique<ToldConnection>(*this), limits,
                       std::make_unique<SlowDoor>(*this, loop));
  }
  fake::World world{7};
  BusyLoop loop{world.node("127.0.0.1").loop()};
  KjPort port{loop};
  kj::Own<kj::AsyncIoStream> stream;
};

}  // namespace

TEST_CASE("door backlog: the door is told how long each message has waited", "[runtime][kj]") {
  Backlog backlog;
  backlog.on_bytes(messages(32));
  REQUIRE(backlog.waits.size() == 16);
  backlog.loop.spent += 100ms;
  backlog.on_bytes(messages(16));
  CHECK(backlog.waits.size() == 16);  // more bytes give no second turn
  backlog.world.run_for(0ms);
  REQUIRE(backlog.waits.size() == 48);
  CHECK(backlog.waits[15] == 0ms);
  CHECK(backlog.waits[16] == 116ms);
  CHECK(backlog.waits[32] == 16ms);
}

TEST_CASE("door backlog: a message after a standstill does not renew calls that wait", "[kj]") {
  Backlog backlog;
  fake::Node& node = backlog.world.node("127.0.0.1");
  const Instant before = node.loop().now();
  node.pause();
  backlog.world.run_for(3s);
  node.resume();
  backlog.fate = MessageDoor::Fate::Left;
  backlog.arrived = before;
  backlog.on_bytes(messages(1));
  backlog.arrived = node.loop().now();
  backlog.on_bytes(messages(1));
  backlog.world.run_for(1ms);
  REQUIRE(backlog.waits.size() == 2);
  CHECK(backlog.taken_arrived == before);

  Bytes room(1_KiB, '\0');
  const auto read = backlog.stream->tryRead(room.data(), room.size(), room.size());
  backlog.world.run_for(1ms);
  backlog.on_bytes(messages(1));
  backlog.world.run_for(1ms);
  CHECK(backlog.taken_arrived == backlog.arrived);
}

TEST_CASE("door backlog: the door is told how many whole messages are left", "[runtime][kj]") {
  Backlog backlog;
  backlog.on_bytes(messages(50) + messages(1).substr(0, 20));
  SECTION("they wait for the loop") {
    backlog.world.run_for(0ms);
    CHECK(backlog.backlogs == std::vector<std::size_t>{34, 18, 2, 0});
  }
  SECTION("they wait for a peer that does not read") {
    backlog.unsent = 1024_MiB;
    backlog.send("an answer");
    backlog.world.run_for(0ms);
    CHECK(backlog.waits.size() == 16);
    CHECK(backlog.backlogs == std::vector<std::size_t>{34, 0});
  }
  SECTION("the stream ends") {
    backlog.stream->shutdownWrite();
    CHECK(backlog.backlogs.back() == 0);
  }
}

TEST_CASE("door backlog: reading stops when it is far ahead, and goes on", "[runtime][kj]") {
  Backlog backlog;
  for (int i = 0; i < 4; ++i) backlog.on_bytes(messages(512));
  CHECK(backlog.reading);
  backlog.on_bytes(messages(512));
  CHECK_FALSE(backlog.reading);
  backlog.world.run_for(0ms);
  CHECK(backlog.waits.size() == 2560);
  CHECK(backlog.reading);
}

TEST_CASE("door backlog: the stream ends when the door has seen all, turn by turn",
          "[runtime][kj]") {
  Backlog backlog;
  std::string expected = "end", ended;
  backlog.on_bytes(messages(100));
  SECTION("between two messages") {}
  SECTION("within one") {
    backlog.on_bytes(messages(1).substr(0, 20));
    expected = "cut within a message";
  }
  char byte = 0;
  const auto read =
      backlog.stream->tryRead(&byte, 1, 1)
          .then([&ended](std::size_t got) { ended = got == 0 ? "end" : "a byte"; },
                [&ended](kj::Exception&& why) { ended = why.getDescription().cStr(); })
          .eagerlyEvaluate(nullptr);
  backlog.on_closed({ErrorCode::NoAnswer, "the peer closed the connection"});
  CHECK(backlog.waits.size() == 16);
  backlog.world.run_for(1ms);
  CHECK(backlog.waits.size() == 100);
  CHECK(ended.find(expected) != std::string::npos);
}

}  // namespace parley::runtime
