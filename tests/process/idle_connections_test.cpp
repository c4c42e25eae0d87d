// Ten thousand idle connections at the HTTP API and at the Redis port of a real node.
#include <arpa/inet.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>

#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

constexpr int kIdle = 10'000;

struct Door {
  std::string name;  // as in its metrics
  std::uint16_t port;
  std::vector<std::string> flags;  // that open only this port
  std::string get, answer_end;
};

const Door kHttp = {"api",
                    7404,
                    {"--api-port", "7404"},
                    "GET /v1/default/k HTTP/1.1\r\nHost: localhost\r\n\r\n",
                    "\r\n\r\nvalue"};
const Door kRedis = {
    "redis", 7403, {"--api-port", "0", "--redis-port", "7403"}, "GET k\r\n", "$5\r\nvalue\r\n"};

class Connection {
 public:
  Connection(const std::string& address, const Door& door)
      : door_(door), fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const timeval patience{30, 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    const linger none{1, 0};  // its port is free at once for other tests
    setsockopt(fd_, SOL_SOCKET, SO_LINGER, &none, sizeof none);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(door.port);
    inet_pton(AF_INET, address.c_str(), &to.sin_addr);
    REQUIRE(connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  }
  ~Connection() { close(fd_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  bool is_served() const {
    send(fd_, door_.get.data(), door_.get.size(), MSG_NOSIGNAL);
    std::string answer;
    while (!answer.ends_with(door_.answer_end)) {
      char buffer[1024];
      const ssize_t got = recv(fd_, buffer, sizeof buffer, 0);
      if (got <= 0) return false;
      answer.append(buffer, static_cast<std::size_t>(got));
    }
    return true;
  }

 private:
  const Door& door_;
  const int fd_;
};

// For this process and the nodes that it starts.
bool may_open_enough_files() {
  constexpr rlim_t kFiles = kIdle + 2000;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::max(limit.rlim_cur, kFiles);
  if (setrlimit(RLIMIT_NOFILE, &limit) == 0) return true;
  report_skip("fewer than " + std::to_string(kFiles) + " files may be open");
  return false;
}

struct OneNode {
  OneNode(const Door& door, int places) : cluster({.nodes = 1, .flags = door.flags}) {
    cluster.add_flags(0, {"--set", "serve.max_api_connections=" + std::to_string(places)});
    REQUIRE(cluster.start());
    REQUIRE_FALSE(cluster.client({}, 20s)->put("k", "value").error);
    memory_before = number("process_resident_memory_bytes");
    REQUIRE(memory_before > 0);
  }
  double number(const std::string& name) const {
    const HttpAnswer answer = http_get(cluster.address(0), 7402, "/metrics");
    REQUIRE(answer.status == 200);
    return metric(answer.body, name + " ");
  }
  void check_growth([[maybe_unused]] std::size_t most) const {
#ifndef PARLEY_SANITIZED  // sanitizers keep what was freed
    CHECK(number("process_resident_memory_bytes") - memory_before < static_cast<double>(most));
#endif
  }

  LocalCluster cluster;
  double memory_before = 0;
};

// That a working client keeps its very connection depends on time, so door_places_test.cpp of the
// unit tests shows it.
TEST_CASE("idle connections: 10,000 take bounded memory, and a client is served (256 places)",
          "[idle_connections]") {
  if (!may_open_enough_files()) return;
  const Door& door = *GENERATE(&kHttp, &kRedis);
  INFO(door.name);
  const OneNode node(door, 256);
  const std::string& address = node.cluster.address(0);
  std::deque<Connection> idle;
  for (int i = 1; i <= kIdle; ++i) {
    idle.emplace_back(address, door);
    if (i % 100 == 0) CHECK(node.number("parley_" + door.name + "_connections") <= 256);
    if (i % 5000 == 0)
      CHECK(eventually(30s, [&] { return Connection(address, door).is_served(); }));
  }
  node.check_growth(32_MiB);
}

TEST_CASE("idle connections: 10,000 stay open beside a working client (places for all)",
          "[idle_connections]") {
  if (!may_open_enough_files()) return;
  const Door& door = *GENERATE(&kHttp, &kRedis);
  INFO(door.name);
  const OneNode node(door, kIdle + 1);
  const Connection working(node.cluster.address(0), door);
  std::deque<Connection> idle;
  for (int i = 0; i < kIdle; ++i) {
    if (i % 100 == 0) REQUIRE(working.is_served());
    // Each asks once, as the HTTP API soon closes a connection that never does.
    REQUIRE(idle.emplace_back(node.cluster.address(0), door).is_served());
  }
  CHECK(working.is_served());
  CHECK(node.number("parley_" + door.name + "_connections") == kIdle + 1);
  node.check_growth(kIdle * 32_KiB);
}

}  // namespace
