// Real streams whose loop reads and writes several sockets together.
#include "runtime/asio/socket_calls.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <deque>
#include <vector>

#include "tests/unit/runtime/real_world.h"

namespace parley::runtime {
namespace {

// What the kernel is to do, and what it has done.
struct Script {
  int read_error = 0, write_error = 0;  // once, for the first socket of a batch
  bool makes_calls = true;
  std::size_t reads = 0, writes = 0;
  std::size_t max_read_batch = 0, max_write_batch = 0;
  std::ptrdiff_t early_bytes = 0;  // that the reads have brought
};

// So that small writes which left together are ready together, also on a busy kernel.
void await_delivery(int socket) {
  for (int millis = 0; millis < 5000; ++millis) {
    int unacknowledged = 0;
    if (ioctl(socket, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged == 0) return;
    poll(nullptr, 0, 1);
  }
  FAIL_CHECK("the bytes were not delivered in 5 s");
}

class ScriptedCalls final : public SocketCalls {
 public:
  explicit ScriptedCalls(Script& script) : script_(script) {}
  void receive(std::span<SocketCall> calls) override {
    const std::size_t made = run(calls, ::recv, script_.read_error);
    script_.reads += made;
    script_.max_read_batch = std::max(script_.max_read_batch, made);
    for (const SocketCall& call : calls)
      script_.early_bytes += std::max(call.result, std::ptrdiff_t{0});
  }
  void send(std::span<SocketCall> calls) override {
    const std::size_t made = run(calls, ::send, script_.write_error);
    script_.writes += made;
    script_.max_write_batch = std::max(script_.max_write_batch, made);
    for (const SocketCall& call : calls) {
      if (call.result == std::ssize(ByteView("one"))) await_delivery(call.socket);
    }
  }

 private:
  // Returns how many calls it has made.
  std::size_t run(std::span<SocketCall> calls, const auto& plain, int& error) const {
    CHECK(calls.size() <= kMost);
    std::size_t made = 0;
    for (SocketCall& call : calls) {
      if (call.socket < 0 || !script_.makes_calls) continue;
      ++made;
      if (error != 0) {
        call.result = -std::exchange(error, 0);
        continue;
      }
      const ssize_t moved = plain(call.socket, call.bytes.data(), call.bytes.size(), MSG_NOSIGNAL);
      call.result = moved < 0 ? -errno : moved;
    }
    return made;
  }
  Script& script_;
};

struct End {
  std::unique_ptr<Connection> connection;
  Bytes got;
  std::string closed;
};

struct Streams : Script, Real {
  explicit Streams(std::size_t count)
      : Real(std::make_unique<ScriptedCalls>(static_cast<Script&>(*this))) {
    const Endpoint at = free_endpoint();
    const auto listener = network.listen(at, [this](auto made) { add(far, std::move(made)); });
    REQUIRE(listener);
    for (std::size_t i = 1; i <= count; ++i) {
      network.connect("127.0.0.1", at, 5s, [this](auto made) { add(near, std::move(*made)); });
      REQUIRE(run_until([&] { return near.size() == i && far.size() == i; }));
    }
  }
  void add(std::deque<End>& ends, std::unique_ptr<Connection> connection) {
    End& end = ends.emplace_back();
    end.connection = std::move(connection);
    end.connection->listen_to(
        [this, &end](ByteView bytes) {
          end.got += bytes;
          if (on_first_bytes) std::exchange(on_first_bytes, nullptr)();
        },
        [&end](const Error& why) { end.closed = why.message; });
  }
  void send_to_all(const Bytes& bytes) {
    for (End& end : near) end.connection->send(bytes);
  }
  bool so_many_get(std::ptrdiff_t count, const Bytes& bytes) {
    return run_until([&] { return std::ranges::count(far, bytes, &End::got) == count; });
  }
  End& without_bytes() {
    const auto found = std::ranges::find(far, "", &End::got);
    REQUIRE(found != far.end());
    return *found;
  }
  bool stood_still() { return loop.standstill_since(Instant{}) > Duration{}; }

  std::deque<End> near, far;
  std::function<void()> on_first_bytes;
};

// A round sends "one" on new streams, and waits until most of them are read in batches. Reads after
// a standstill are not batched, so a round in which a busy machine held up the loop is repeated.
std::unique_ptr<Streams> after_round(std::size_t count,
                                     const std::function<void(Streams&)>& prepare = {}) {
  for (int attempt = 0; attempt < 50; ++attempt) {
    auto streams = std::make_unique<Streams>(count);
    if (prepare) prepare(*streams);
    streams->send_to_all("one");
    REQUIRE(
        streams->run_until([&] { return streams->reads > count / 2 || streams->stood_still(); }));
    if (!streams->stood_still()) return streams;
  }
  FAIL("the loop stood still in each of 50 rounds");
  return nullptr;
}

TEST_CASE("socket calls: ready streams are read and written in full batches") {
  constexpr std::size_t kCount = 4 * SocketCalls::kMost;
  const auto streams = after_round(kCount);
  CHECK(streams->so_many_get(kCount, "one"));
  CHECK(streams->max_write_batch == SocketCalls::kMost);
  CHECK(streams->max_read_batch == SocketCalls::kMost);
}

TEST_CASE("socket calls: each stream gets its own bytes in order, and then its end") {
  // The bytes are made before the loop exists, since that takes as long as a standstill.
  std::vector<Bytes> sent;
  while (sent.size() <= 2 * SocketCalls::kMost) {
    const std::size_t size = sent.empty() ? 12_MiB : sent.size() * 3001;
    Bytes& bytes = sent.emplace_back();
    while (bytes.size() < size) bytes += std::to_string(size + bytes.size());
  }
  Streams streams(sent.size());
  streams.makes_calls = GENERATE(true, false);
  for (std::size_t i = 0; i < sent.size(); ++i) streams.near[i].connection->send(sent[i]);
  REQUIRE(streams.run_until([&] { return std::ranges::equal(streams.far, sent, {}, &End::got); }));
  streams.send_to_all("last");
  streams.near.clear();
  REQUIRE(
      streams.run_until([&] { return std::ranges::count(streams.far, "", &End::closed) == 0; }));
  for (const End& end : streams.far) {
    CHECK(end.got.ends_with("last"));
    CHECK(end.closed == "the peer closed the connection");
  }
  CHECK((streams.writes > SocketCalls::kMost) == streams.makes_calls);
  // Reads after a standstill are not batched.
  if (!streams.stood_still()) CHECK((streams.reads > SocketCalls::kMost) == streams.makes_calls);
}

TEST_CASE("socket calls: a stream that is paused after its early read keeps the bytes") {
  const auto streams = after_round(3, [](Streams& all) {
    all.on_first_bytes = [&all] { all.without_bytes().connection->set_reading(false); };
  });
  REQUIRE(streams->so_many_get(2, "one"));
  REQUIRE(streams->early_bytes == 9);
  Bytes expected = "one";
  SECTION("nothing follows") {}
  SECTION("more follows") {
    expected += "two";
    streams->send_to_all("two");
    REQUIRE(streams->so_many_get(2, expected));
  }
  streams->without_bytes().connection->set_reading(true);
  CHECK(streams->so_many_get(3, expected));
}

TEST_CASE("socket calls: a stream that is destroyed after its early read hears nothing") {
  const auto streams = after_round(3, [](Streams& all) {
    all.on_first_bytes = [&all] { all.without_bytes().connection.reset(); };
  });
  REQUIRE(streams->so_many_get(2, "one"));
  CHECK(streams->early_bytes == 9);
  CHECK(streams->without_bytes().closed.empty());
}

TEST_CASE("socket calls: a failure ends only its stream, and names the cause") {
  const bool of_read = GENERATE(true, false);
  const auto streams = after_round(
      3, [&](Streams& all) { (of_read ? all.read_error : all.write_error) = ETIMEDOUT; });
  REQUIRE(streams->so_many_get(2, "one"));
  const auto& ends = of_read ? streams->far : streams->near;
  REQUIRE(streams->run_until([&] { return std::ranges::count(ends, "", &End::closed) < 3; }));
  CHECK(std::ranges::count(ends, "the connection broke: connection timed out", &End::closed) == 1);
  CHECK(std::ranges::count(ends, "", &End::closed) == 2);
}

TEST_CASE("socket calls: an interrupted call is made again") {
  const auto streams =
      after_round(3, [](Streams& all) { all.read_error = all.write_error = EINTR; });
  CHECK(streams->so_many_get(3, "one"));
  CHECK(streams->read_error == 0);
  CHECK(streams->write_error == 0);
}

}  // namespace
}  // namespace parley::runtime
