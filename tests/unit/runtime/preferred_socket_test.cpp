// A crowd of clients does not keep a peer waiting.
#include <algorithm>
#include <memory>
#include <vector>

#include "tests/unit/runtime/real_world.h"

namespace parley::runtime {
namespace {

TEST_CASE("sockets: a preferred one is read out of turn (a crowd became ready before it)") {
  constexpr std::size_t kCrowd = 400;
  Real real;
  const Endpoint at = Real::free_endpoint();
  std::vector<std::unique_ptr<Connection>> accepted;
  std::vector<std::size_t> order;
  Duration longest_wait{0};
  const auto listener = real.network.listen(at, [&](std::unique_ptr<Connection> one) {
    one->listen_to(
        [&, i = accepted.size()](ByteView) {
          order.push_back(i);
          longest_wait = std::max(longest_wait, real.world->socket_wait());
        },
        [](const Error&) {});
    accepted.push_back(std::move(one));
  });
  REQUIRE(listener.ok());
  sockaddr_in address{
      .sin_family = AF_INET, .sin_port = htons(at.port), .sin_addr = {}, .sin_zero = {}};
  inet_pton(AF_INET, at.address.c_str(), &address.sin_addr);
  std::vector<int> clients;
  while (clients.size() <= kCrowd) {
    clients.push_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    REQUIRE(connect(clients.back(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
    REQUIRE(real.run_until([&] { return accepted.size() == clients.size(); }));
  }
  int turns = 0;  // a new socket is ready at first, since it can be written to
  REQUIRE(real.run_until([&] { return ++turns > 3; }));
  const bool is_preferred = GENERATE(false, true);
  if (is_preferred) accepted.back()->prefer();
  for (const int client : clients) REQUIRE(write(client, "x", 1) == 1);
  REQUIRE(real.run_until([&] { return order.size() == clients.size(); }));
  const auto place = static_cast<std::size_t>(std::ranges::find(order, kCrowd) - order.begin());
  CHECK((place < kCrowd / 2) == is_preferred);
  CHECK(longest_wait > Duration{0});
  CHECK(real.world->socket_wait() == Duration{0});
  for (const int client : clients) close(client);
}

}  // namespace
}  // namespace parley::runtime
