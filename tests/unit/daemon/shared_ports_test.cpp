#include "tools/daemon/machine/shared_ports.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "tests/catch.h"
#include "tools/daemon/machine/board.h"
#include "tools/daemon/machine/machine_network.h"

namespace parley::daemon {
namespace {

using runtime::Descriptor;
using runtime::SocketPair;

TEST_CASE("node choice: ready nodes take turns, and the others come last") {
  Instant now{Duration(100s)};
  NodeChoice choice;
  const auto after = [&](NodeNumber last) { return choice.pick({1, 2, 3}, last, now); };
  CHECK(after(1) == 1);
  choice.on_report(1, {now});
  choice.on_report(2, {now, "it joins"});
  choice.on_report(3, {now});
  CHECK(after(1) == 3);
  CHECK(after(3) == 1);
  choice.on_stall(1, now += 1s);
  CHECK(after(3) == 3);
  choice.on_exit(3, now);
  choice.on_report(3, {now - 1s});
  CHECK(after(1) == 1);  // it may only be slow
  now += 1min;
  CHECK(after(0) == 2);
  choice.on_report(1, {now});
  CHECK(after(1) == 1);
}

// The test plays two nodes that are ready.
struct TwoInboxes {
  TwoInboxes() {
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    const int on = 1;
    setsockopt(reserved.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    REQUIRE(bind(reserved.get(), place(), size) == 0);
    REQUIRE(getsockname(reserved.get(), place(), &size) == 0);
    for (const NodeNumber number : {1U, 2U}) REQUIRE(request(number) == kPortGranted);
  }
  sockaddr* place() { return reinterpret_cast<sockaddr*>(&address); }
  std::string request(NodeNumber number) {
    auto inbox = SocketPair::create(), reply = SocketPair::create();
    const PortRequest wish{number, {"127.0.0.1", ntohs(address.sin_port)}, true};
    runtime::send_local(requests.sender.get(), wish.encode(),
                        {inbox->sender.get(), inbox->receiver.get(), reply->sender.get()});
    ports.on_report(number, {Board::now()});
    ports.serve(1ms);
    inboxes.emplace(number, std::move(inbox->receiver));
    return runtime::receive_local(reply->receiver.get(), MSG_DONTWAIT).value().bytes;
  }
  bool dial() {
    const Descriptor client(socket(AF_INET, SOCK_STREAM, 0));
    return connect(client.get(), place(), sizeof address) == 0;
  }
  int take(NodeNumber number) {
    ports.serve(1ms);
    int count = 0;
    while (runtime::receive_local(inboxes.at(number).get(), MSG_DONTWAIT)) ++count;
    return count;
  }

  sockaddr_in address{};
  Descriptor reserved{socket(AF_INET, SOCK_STREAM, 0)};
  SocketPair requests = std::move(*SocketPair::create());
  SharedPorts ports{requests.receiver.get(), {}};
  std::map<NodeNumber, Descriptor> inboxes;
};

TEST_CASE("shared ports: connections that a node has not taken go to another (it ends or drains)") {
  TwoInboxes machine;
  CHECK(machine.request(1) == "address already in use");
  for (int i = 0; i < 6; ++i) REQUIRE(machine.dial());
  CHECK(machine.take(2) == 3);
  if (GENERATE(false, true))
    machine.ports.on_exit(1);
  else
    shutdown(machine.inboxes.at(1).get(), SHUT_WR);
  CHECK(machine.take(2) == 3);
  machine.ports.on_exit(2);
  CHECK_FALSE(machine.dial());
}

TEST_CASE("shared ports: a closed port opens again (a forked child still has its socket)") {
  TwoInboxes machine;
  const pid_t child = fork();
  if (child == 0) _exit(static_cast<int>(sleep(60)));
  REQUIRE(child > 0);
  for (const NodeNumber number : {1U, 2U}) machine.ports.on_exit(number);
  CHECK_FALSE(machine.dial());
  CHECK(machine.request(1) == kPortGranted);
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
}

TEST_CASE("shared ports: a request times out, and its late grant takes no connections") {
  TwoInboxes machine;
  const PortRequest wish{3, {"127.0.0.1", ntohs(machine.address.sin_port)}, true};
  const auto inbox = request_port(machine.requests.sender.get(), wish, 1ms);
  REQUIRE_FALSE(inbox);
  CHECK(inbox.error().message == "the supervisor does not answer");
  machine.ports.on_report(3, {Board::now()});
  machine.ports.serve(1ms);
  for (int i = 0; i < 6; ++i) REQUIRE(machine.dial());
  CHECK(machine.take(1) + machine.take(2) == 6);
}

TEST_CASE("shared ports: no connection is lost (all inboxes are full)") {
  constexpr int kClients = 700;
  TwoInboxes machine;
  for (int i = 0; i < kClients; ++i) {
    REQUIRE(machine.dial());
    if (i % 20 == 0) machine.ports.serve(1ms);
  }
  int taken = 0;
  for (int round = 0; round < 100 && taken < kClients; ++round)
    taken += machine.take(1) + machine.take(2);
  CHECK(taken == kClients);
}

}  // namespace
}  // namespace parley::daemon
