#include "tools/bench/load/dialogue.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>

#include "base/crypto/tls_session.h"

namespace parley::bench {

Result<int> connect_to(const Endpoint& to, bool blocks) {
  const auto cannot = [&to](const char* why) {
    return Error{ErrorCode::Unreachable, to_text(to) + " cannot be reached: " + why};
  };
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_NUMERICHOST;
  const int failed =
      getaddrinfo(to.address.c_str(), std::to_string(to.port).c_str(), &wanted, &found);
  if (failed != 0) return cannot(gai_strerror(failed));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> address(found, freeaddrinfo);
  const int fd =
      socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | (blocks ? 0 : int{SOCK_NONBLOCK}), 0);
  if (fd < 0) return cannot(strerror(errno));
  const int on = 1;
  const timeval timeout{5, 0};
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const int why = connect(fd, address->ai_addr, address->ai_addrlen) == 0 ? 0 : errno;
  if (why == 0 || (!blocks && why == EINPROGRESS)) return fd;
  close(fd);
  return cannot(strerror(why));
}

Result<Bytes> ask_once(const Endpoint& to, ByteView question,
                       const std::function<bool(const Bytes&)>& enough,
                       const crypto::TlsContextPtr& tls) {
  const Result<int> connected = connect_to(to, true);
  if (!connected) return connected.error();
  const int fd = *connected;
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
