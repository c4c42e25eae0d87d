// What stands before the reader of a stream: a door that keeps some messages.
#include <kj/async-io.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/runtime/kj_pair.h"

namespace parley::runtime {
namespace {

using kj::Own;

// Keeps what begins with 'k', answers it, refuses what begins with 'r', and sets 'a' aside.
class FakeDoor final : public MessageDoor {
 public:
  explicit FakeDoor(std::vector<std::string>& log) : log_(log) {}
  void open(std::function<void(Bytes)> send) override { send_ = std::move(send); }
  Result<Fate> judge(ByteView message, bool reader_is_done, Duration waited) override {
    longest_wait = std::max(longest_wait, waited);
    const char kind = message[8];
    log_.push_back(std::string(1, kind) + (reader_is_done ? "" : " behind"));
    if (kind == 'r') return Error{ErrorCode::InvalidArgument, "not this one"};
    if (kind == 'a') return Fate::Aside;
    if (kind != 'k') return Fate::Left;
    send_(Bytes(answer_bytes, 'a'));
    return Fate::Kept;
  }
  void note_written(ByteView messages) override { log_.push_back("wrote " + Bytes(messages)); }
  std::size_t answer_bytes = 1;
  Duration longest_wait{};

 private:
  std::vector<std::string>& log_;
  std::function<void(Bytes)> send_;
};

Bytes one_word(char kind) { return Bytes("\0\0\0\0\1\0\0\0", 8) + Bytes(8, kind); }

struct DoorPair : KjPair {
  std::vector<std::string> log;
  FakeDoor* door = nullptr;
  Own<kj::AsyncIoStream> stream;
  RawEnd raw;

  DoorPair() {
    auto made = std::make_unique<FakeDoor>(log);
    door = made.get();
    KjStreamLimits limits;
    limits.answers_first = true;
    limits.buffered_bytes_most = 64_KiB;
    connect([&](auto c) { stream = kj_stream(std::move(c), limits, std::move(made)); },
            [&](auto c) { raw.take(std::move(c)); });
  }
  void send(Bytes bytes) {
    raw.connection->send(std::move(bytes));
    world.run_for(5ms);
  }
  std::string read() {
    std::string text(64, '\0');
    text.resize(await(stream->tryRead(text.data(), 1, text.size())));
    return text;
  }
};

TEST_CASE("message door: the door sees whole messages, and the reader gets what it leaves",
          "[runtime][kj]") {
  DoorPair pair;
  const Bytes cut = one_word('k');
  pair.send(cut.substr(0, 12));
  CHECK(pair.log.empty());
  pair.send(cut.substr(12) + one_word('x') + one_word('k') + one_word('y').substr(0, 9));
  CHECK(pair.log == std::vector<std::string>{"k", "x", "k behind"});
  CHECK(pair.raw.received == "aa");
  CHECK(pair.read() == one_word('x'));
  pair.send(one_word('y').substr(9) + one_word('k'));
  CHECK(pair.read() == one_word('y'));
  pair.world.run_for(5ms);
  pair.log.clear();
  pair.send(one_word('k'));
  // A reader is done only when it asks for more.
  char next = 0;
  const auto asked = pair.stream->tryRead(&next, 1, 1);
  pair.world.run_for(5ms);
  pair.send(one_word('k'));
  CHECK(pair.log == std::vector<std::string>{"k behind", "k"});
  pair.await(pair.stream->write("mine", 4));
  CHECK(pair.log.back() == "wrote mine");
}

TEST_CASE("message door: nothing waits for what is set aside, and its reader gets it",
          "[runtime][kj]") {
  DoorPair pair;
  pair.send(one_word('a') + one_word('k') + one_word('x') + one_word('a') + one_word('k'));
  CHECK(pair.log == std::vector<std::string>{"a", "k", "x", "a behind", "k behind"});
  CHECK(pair.read() == one_word('a') + one_word('x') + one_word('a'));
}

TEST_CASE("message door: a message that the door refuses ends the stream", "[runtime][kj]") {
  DoorPair pair;
  pair.send(one_word('x') + one_word('r') + one_word('k'));
  CHECK(pair.log == std::vector<std::string>{"x", "r behind"});
  CHECK(pair.raw.closed);
  CHECK(pair.read() == one_word('x'));
  CHECK(pair.failure_of(pair.stream->tryRead(nullptr, 1, 1)).find("not this one") !=
        std::string::npos);
}

TEST_CASE("message door: the door is shown nothing while its answers are not read",
          "[runtime][kj]") {
  DoorPair pair;
  pair.door->answer_bytes = 40'000;
  pair.raw.connection->set_reading(false);
  Bytes many;
  for (int i = 0; i < 1000; ++i) many += one_word('k');
  pair.send(many);
  pair.world.run_for(1s);
  const std::size_t shown = pair.log.size();
  CHECK(shown < 100);
  pair.raw.connection->set_reading(true);
  CHECK(pair.world.run_until([&] { return pair.log.size() == 1000; }, 20s));
  CHECK(pair.door->longest_wait == 0s);  // that was the client's own doing
}

TEST_CASE("message door: what was sent before the end goes past the door too", "[runtime][kj]") {
  DoorPair pair;
  Bytes many;
  for (int i = 0; i < 900; ++i) many += one_word('k');
  pair.raw.connection->send(many);
  pair.raw.connection.reset();
  CHECK(pair.world.run_until([&] { return pair.log.size() == 900; }, 5s));
}

}  // namespace
}  // namespace parley::runtime
