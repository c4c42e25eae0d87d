// The real loop and network for a test.
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "runtime/asio/asio_loop.h"
#include "tests/catch.h"

namespace parley::runtime {

struct Real {
  explicit Real(std::unique_ptr<SocketCalls> calls = nullptr)
      : world(make_asio_world(Logger(), metrics, std::move(calls))) {}

  MetricRegistry metrics;
  std::unique_ptr<AsioWorld> world;
  Loop& loop = world->loop();
  Network& network = world->network();

  // Runs the loop until `done`, looked at every millisecond; false after `limit`.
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
  // A port that nobody listens on: the kernel's choice, given back at once.
  static Endpoint free_endpoint(const std::string& address = "127.0.0.1") {
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    inet_pton(AF_INET, address.c_str(), &at.sin_addr);
    REQUIRE(bind(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
    socklen_t length = sizeof at;
    getsockname(fd, reinterpret_cast<sockaddr*>(&at), &length);
    close(fd);
    return {address, ntohs(at.sin_port)};
  }
};

}  // namespace parley::runtime
