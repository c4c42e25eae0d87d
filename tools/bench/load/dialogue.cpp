#include "tools/bench/load/dialogue.h"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <optional>

#include "base/crypto/tls_session.h"

namespace parley::bench {
namespace {

constexpr timeval kPatience{5, 0};

int connected_to(const Endpoint& to) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_NUMERICHOST;
  const std::string port = std::to_string(to.port);
  if (getaddrinfo(to.address.c_str(), port.c_str(), &wanted, &found) != 0) return -1;
  const int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &kPatience, sizeof kPatience);
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &kPatience, sizeof kPatience);
  const bool ok = connect(fd, found->ai_addr, found->ai_addrlen) == 0;
  freeaddrinfo(found);
  if (ok) return fd;
  close(fd);
  return -1;
}

}  // namespace

Result<Bytes> ask_once(const Endpoint& to, ByteView question,
                       const std::function<bool(const Bytes&)>& enough,
                       const crypto::TlsContextPtr& tls) {
  const int fd = connected_to(to);
  if (fd < 0) {
    return Error{ErrorCode::Unreachable, to_text(to) + " cannot be reached: " + strerror(errno)};
  }
  Bytes out;
  std::optional<crypto::TlsSession> session;
  if (tls) session.emplace(tls, to.address);
  const auto say = [fd](ByteView bytes) {
    return send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  };
  ssize_t got = session ? say(session->take_output()) : say(question);
  Status status = Done{};
  std::array<char, 65536> part{};
  while (got > 0 && status && !enough(out)) {
    got = recv(fd, part.data(), part.size(), 0);
    if (got <= 0) break;
    const ByteView arrived(part.data(), static_cast<std::size_t>(got));
    if (!session) {
      out += arrived;
      continue;
    }
    status = session->read(arrived, out);
    if (!status || !session->is_established() || question.empty()) continue;
    status = session->write(std::exchange(question, {}));
    got = say(session->take_output());
  }
  close(fd);
  if (!status && status.error().code == ErrorCode::Refused) return status.error();
  if (got < 0) return Error{ErrorCode::NoAnswer, to_text(to) + " does not answer"};
  return out;
}

}  // namespace parley::bench
