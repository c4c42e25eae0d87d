#include "node/api_port_claim.h"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>

#include "api/client/client_login.h"
#include "api/http/http_api.h"
#include "base/address.h"
#include "base/crypto/tls_session.h"
#include "runtime/descriptor.h"

namespace parley::node {
namespace {

constexpr timeval kStepMost{1, 0};  // for each step

bool wants_port(const NodeConfig& config, std::uint16_t port) {
  return config.client_port == port || config.peer_port == port || config.http_port == port ||
         config.redis_port == port || config.shared.client_port == port ||
         (config.api_port_asked && config.api_port == port);
}

// On this machine; -1: nobody listens there.
int connected(const std::string& address, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) return -1;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> at(found, freeaddrinfo);
  const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &kStepMost, sizeof kStepMost);
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &kStepMost, sizeof kStepMost);
  if (connect(fd, at->ai_addr, at->ai_addrlen) == 0) return fd;
  close(fd);
  return -1;
}

// Empty: nothing came in time.
Bytes round_trip(int fd, const Bytes& request) {
  if (send(fd, request.data(), request.size(), MSG_NOSIGNAL) < 0) return {};
  std::array<char, 16_KiB> answer{};
  const auto got = recv(fd, answer.data(), answer.size(), 0);
  return {answer.data(), got < 0 ? 0 : static_cast<std::size_t>(got)};
}

Bytes ask_as_operator(int fd, const client::ClientLogin& login, const std::string& head) {
  constexpr int kMaxReads = 4;
  crypto::TlsSession tls(login.tls, "localhost");
  Bytes plain;
  for (int i = 0; i < kMaxReads && !tls.is_established(); ++i) {
    const Bytes answer = round_trip(fd, tls.take_output());
    if (answer.empty() || !tls.read(answer, plain)) return {};
  }
  if (!tls.is_established() ||
      !tls.write(head + "Authorization: Bearer " + login.password + "\r\n\r\n"))
    return {};
  for (int i = 0; i < kMaxReads && plain.empty(); ++i) {
    const Bytes answer = round_trip(fd, tls.take_output());
    if (answer.empty() || !tls.read(answer, plain)) break;
  }
  return plain;
}

// True: a node has given the port up.
bool claim_once(const NodeConfig& config) {
  std::string address = config.listen;
  if (is_wildcard_address(address)) address = address == "::" ? "::1" : "127.0.0.1";
  const runtime::Descriptor fd(connected(address, kApiPortUsual));
  if (!fd) return false;
  const std::string head =
      std::string("POST ") + api::kGiveUpPath +
      " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n";
  const Bytes answer =
      config.keys.secrets.empty() || config.insecure
          ? round_trip(fd.get(), head + "\r\n")
          : ask_as_operator(fd.get(), client::operator_login(config.keys.secrets), head);
  return answer.starts_with("HTTP/1.1 200");
}

}  // namespace

// Each node of a machine gives up its own share. Opening the port then tells whether it is free.
void claim_api_port(const NodeConfig& config) {
  constexpr int kMaxHolders = 64;
  if (!wants_port(config, kApiPortUsual)) return;
  for (int holder = 0; holder <= kMaxHolders && claim_once(config); ++holder) {
  }
}

}  // namespace parley::node
