#include "tools/daemon/machine/shared_ports.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "base/text.h"
#include "tools/daemon/machine/board.h"

namespace parley::daemon {
namespace {

constexpr int kSharedBacklog = 4096, kHandoversPerTurn = 64, kHandoverRetryMs = 2;

Result<runtime::Descriptor> listen_at(const Endpoint& at) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  const int code = getaddrinfo(at.address.c_str(), std::to_string(at.port).c_str(), &hints, &found);
  if (code != 0) return invalid(lower_case(gai_strerror(code)));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> place(found, freeaddrinfo);
  runtime::Descriptor out(socket(place->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int on = 1;
  if (!out || setsockopt(out.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      bind(out.get(), place->ai_addr, place->ai_addrlen) != 0 ||
      listen(out.get(), kSharedBacklog) != 0) {
    return invalid(lower_case(std::strerror(errno)));
  }
  return out;
}

// Each message in an inbox has the time at which it was put there.
bool put_into(const runtime::SocketPair& inbox, const runtime::Descriptor& connection) {
  ByteWriter out;
  out.number(static_cast<std::uint64_t>(Board::now().time_since_epoch().count()));
  return runtime::send_local(inbox.sender.get(), out.take(), {connection.get()}, MSG_DONTWAIT);
}

Duration longest_wait(const runtime::SocketPair& inbox) {
  std::int64_t since = 0;
  if (recv(inbox.receiver.get(), &since, sizeof since, MSG_DONTWAIT | MSG_PEEK) <= 0) return {};
  return Board::now().time_since_epoch() - Duration(since);
}

bool is_given_up(const runtime::SocketPair& inbox) {
  char byte = 0;
  return recv(inbox.sender.get(), &byte, 1, MSG_DONTWAIT) == 0;
}

template <typename T>
std::set<NodeNumber> numbers_in(const std::map<NodeNumber, T>& nodes) {
  std::set<NodeNumber> numbers;
  for (const auto& node : nodes) numbers.insert(numbers.end(), node.first);
  return numbers;
}

}  // namespace

void SharedPorts::Port::take_back(NodeNumber number) {
  while (auto message = runtime::receive_local(inboxes.at(number).receiver.get(), MSG_DONTWAIT)) {
    for (auto& connection : message->descriptors) waiting.push_back(std::move(connection));
  }
}

void SharedPorts::Port::close_inbox(NodeNumber number) {
  if (inboxes.contains(number)) take_back(number);
  inboxes.erase(number);
}

void SharedPorts::serve(Duration span) {
  check_inboxes();
  for (Instant now = Board::now(), end = now + span; now < end; now = Board::now()) {
    std::vector<pollfd> awaited = {{requests_, POLLIN, 0}};
    int timeout_ms = static_cast<int>(to_millis(end - now)) + 1;
    for (auto& [at, port] : ports_) {
      if (hand_over(at, port))
        awaited.push_back({port.listener.get(), POLLIN, 0});
      else
        timeout_ms = kHandoverRetryMs;
    }
    if (poll(awaited.data(), awaited.size(), timeout_ms) > 0 && awaited[0].revents != 0)
      read_requests();
  }
}

void SharedPorts::on_exit(NodeNumber number) {
  read_requests();  // some may be from that process
  choice_.on_exit(number, Board::now());
  for (auto& [at, port] : ports_) port.close_inbox(number);
  check_inboxes();
}

void SharedPorts::read_requests() {
  while (auto message = runtime::receive_local(requests_, MSG_DONTWAIT)) {
    if (message->bytes.empty()) return;
    check_inboxes();
    auto& sockets = message->descriptors;
    if (sockets.size() != 3) continue;
    const Status added = add_inbox(PortRequest::decode(message->bytes),
                                   {std::move(sockets[0]), std::move(sockets[1])});
    runtime::send_local(sockets[2].get(), added ? kPortGranted : added.error().message, {});
  }
}

Status SharedPorts::add_inbox(const PortRequest& request, runtime::SocketPair inbox) {
  if (!ports_.contains(request.at)) {
    auto listener = listen_at(request.at);
    if (!listener) return listener.error();
    ports_[request.at].listener = std::move(*listener);
    ports_[request.at].is_round_robin = request.is_round_robin;
  }
  if (ports_[request.at].inboxes.emplace(request.node, std::move(inbox)).second) return Done{};
  return invalid("address already in use");
}

void SharedPorts::check_inboxes() {
  for (auto& [at, port] : ports_) {
    for (const NodeNumber number : numbers_in(port.inboxes)) {
      if (is_given_up(port.inboxes.at(number))) {
        port.close_inbox(number);
      } else if (longest_wait(port.inboxes.at(number)) > kMaxInboxTime) {
        choice_.on_stall(number, Board::now());
        port.take_back(number);
      }
    }
    // A child that was just forked still has the socket, and would keep the port in use.
    if (port.inboxes.empty()) shutdown(port.listener.get(), SHUT_RDWR);
  }
  std::erase_if(ports_, [](const auto& one) { return one.second.inboxes.empty(); });
}

// False: a connection is left that has to be tried again shortly.
bool SharedPorts::hand_over(const Endpoint& at, Port& port) {
  for (int i = 0; i < kHandoversPerTurn; ++i) {
    if (port.waiting.empty()) {
      const int accepted = accept4(port.listener.get(), nullptr, nullptr, SOCK_CLOEXEC);
      if (accepted < 0 && (errno == EAGAIN || errno == ECONNABORTED)) return true;
      if (accepted < 0) {
        const std::string reason = lower_case(std::strerror(errno));
        if (const auto times = failures_.count(Board::now()))
          log_.warn("listener.cannot_accept", {{"at", at}, {"reason", reason}, {"times", *times}});
        return false;
      }
      port.waiting.emplace_back(accepted);
    }
    const NodeNumber number = choice_.pick(numbers_in(port.inboxes), port.last, Board::now());
    if (port.is_round_robin) port.last = number;
    if (put_into(port.inboxes.at(number), port.waiting.front())) port.waiting.pop_front();
  }
  return port.waiting.empty();
}

}  // namespace parley::daemon
