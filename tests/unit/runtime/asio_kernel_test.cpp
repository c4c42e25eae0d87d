// The real network where the kernel does what it seldom does: this program's own accept() and
// setsockopt() stand before those of the C library.
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <cstring>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "runtime/asio/asio_loop.h"
#include "tests/catch.h"

namespace {

std::atomic<int> aborted_accepts{0}, failed_accepts{0};
std::atomic<int> receive_buffer_most{0};  // 0: as the kernel wants

}  // namespace

extern "C" int accept(int fd, sockaddr* from, socklen_t* length) {
  if (aborted_accepts > 0) {
    close(static_cast<int>(syscall(SYS_accept, fd, from, length)));  // it is waited for no more
    --aborted_accepts;
    errno = ECONNABORTED;
    return -1;
  }
  if (failed_accepts > 0) {
    --failed_accepts;
    errno = EMFILE;
    return -1;
  }
  return static_cast<int>(syscall(SYS_accept, fd, from, length));
}

extern "C" int setsockopt(int fd, int level, int name, const void* value,
                          socklen_t length) noexcept {
  int capped = 0;
  if (level == SOL_SOCKET && name == SO_RCVBUF && receive_buffer_most > 0) {
    std::memcpy(&capped, value, sizeof capped);
    capped = std::min(capped, receive_buffer_most.load());
    value = &capped;
  }
  return static_cast<int>(syscall(SYS_setsockopt, fd, level, name, value, length));
}

namespace parley::runtime {
namespace {

class Lines final : public LogSink {
 public:
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    std::string line(event);
    for (const LogField& field : fields) line += " " + std::string(field.name) + "=" + field.value;
    const std::lock_guard lock(mutex_);
    lines_.push_back(line);
  }
  std::vector<std::string> of(const std::string& event) {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> out;
    for (const std::string& line : lines_) {
      if (line.rfind(event + " ", 0) == 0) out.push_back(line);
    }
    return out;
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> lines_;
};

struct Host {
  Lines lines;
  MetricRegistry metrics;
  std::unique_ptr<AsioWorld> world = make_asio_world(Logger(lines, "runtime"), metrics);
  Loop& loop = world->loop();
  const Endpoint at{"127.0.6.1", static_cast<std::uint16_t>(20000 + getpid() % 20000)};

  bool run_until(const std::function<bool()>& done, Duration limit = 10s) {
    const Instant end = loop.now() + limit;
    bool reached = false;
    Timer look(loop);
    const std::function<void()> check = [&] {
      reached = done();
      if (reached || loop.now() > end) return world->stop();
      look.after(1ms, check);
    };
    look.after(0ms, check);
    world->run();
    return reached;
  }

  // Two connections one after the other, while the first accepts go wrong.
  void take_two() {
    std::vector<std::unique_ptr<Connection>> taken, made;
    auto listener = world->network().listen(
        at, [&](std::unique_ptr<Connection> one) { taken.push_back(std::move(one)); });
    REQUIRE(listener.ok());
    for (std::size_t i = 1; i <= 2; ++i) {
      world->network().connect("", at, 5s, [&](Result<std::unique_ptr<Connection>> one) {
        REQUIRE(one.ok());
        made.push_back(std::move(*one));
      });
      REQUIRE(run_until([&] { return taken.size() == i && made.size() == i; }));
    }
  }
};

// Connects from another thread after `patience`, which ends an accept() that waits; unless all is
// well before.
class Rescue {
 public:
  Rescue(const Endpoint& at, Duration patience)
      : thread_([this, at, patience] {
          std::unique_lock lock(mutex_);
          needed_ = !told_.wait_for(lock, patience, [this] { return well_; });
          if (!needed_) return;
          Host host;
          host.world->network().connect("", at, 1s, [&](auto&&) { host.world->stop(); });
          host.world->run();
        }) {}
  bool was_needed() {
    {
      const std::lock_guard lock(mutex_);
      well_ = true;
    }
    told_.notify_one();
    thread_.join();
    return needed_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable told_;
  bool well_ = false, needed_ = false;
  std::thread thread_;
};

TEST_CASE("asio network: a client that left before it was accepted does not stop the loop") {
  Host host;
  const auto listener = host.world->network().listen(host.at, [](auto&&) {});
  REQUIRE(listener.ok());
  aborted_accepts = 1;
  std::vector<std::unique_ptr<Connection>> made;
  host.world->network().connect("", host.at, 5s, [&](Result<std::unique_ptr<Connection>> one) {
    if (one) made.push_back(std::move(*one));
  });
  Rescue rescue(host.at, 30s);
  CHECK(host.run_until([&] { return aborted_accepts == 0; }));
  CHECK_FALSE(rescue.was_needed());
}

TEST_CASE("asio network: that no descriptor is left is said once, not at each attempt") {
  Host host;
  failed_accepts = 4;
  host.take_two();
  CHECK(failed_accepts == 0);
  const auto lines = host.lines.of("listener.cannot_accept");
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].find("at=127.0.6.1:") != std::string::npos);
  CHECK(lines[0].find("too many open files") != std::string::npos);
}

// The answer depends on net.core.rmem_max. Linux reports twice the size that it has granted.
bool kernel_grants_receive_buffer(int bytes) {
  const int fd = socket(AF_INET, SOCK_DGRAM, 0);
  int reported = 0;
  socklen_t length = sizeof reported;
  REQUIRE(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes) == 0);
  REQUIRE(getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &reported, &length) == 0);
  close(fd);
  return reported / 2 >= bytes;
}

TEST_CASE("asio network: a receive buffer smaller than asked for is said") {
  Host host;
  const auto bind = [&host] {
    return host.world->network().bind_datagrams(host.at, [](auto&&...) {});
  };
  receive_buffer_most = 100'000;
  REQUIRE(bind().ok());
  receive_buffer_most = 0;
  const auto lines = host.lines.of("datagrams.small_buffer");
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].find("bytes=100000 wanted=1048576") != std::string::npos);
  receive_buffer_most = 4'000'000;
  REQUIRE(bind().ok());
  receive_buffer_most = 0;
  const std::size_t expected = kernel_grants_receive_buffer(1 << 20) ? 1 : 2;
  CHECK(host.lines.of("datagrams.small_buffer").size() == expected);
}

}  // namespace
}  // namespace parley::runtime
