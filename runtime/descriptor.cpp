#include "runtime/descriptor.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "base/check.h"

namespace parley::runtime {
namespace {

struct LocalHeader {
  explicit LocalHeader(Bytes& bytes) : data{bytes.data(), bytes.size()} {
    header.msg_iov = &data;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
  }

  iovec data;
  alignas(
      cmsghdr) std::array<char, CMSG_SPACE(LocalMessage::kMaxDescriptors * sizeof(int))> control{};
  msghdr header{};
};

}  // namespace

Descriptor::~Descriptor() {
  if (number_ >= 0) ::close(number_);
}

Result<SocketPair> SocketPair::create() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Error{ErrorCode::Internal, std::string("cannot open a socket: ") + std::strerror(errno)};
  return SocketPair{Descriptor(ends[0]), Descriptor(ends[1])};
}

bool send_local(int socket, Bytes bytes, std::initializer_list<int> descriptors, int flags) {
  PARLEY_CHECK(!bytes.empty() && descriptors.size() <= LocalMessage::kMaxDescriptors);
  LocalHeader out(bytes);
  const std::size_t size = descriptors.size() * sizeof(int);
  out.header.msg_controllen = size == 0 ? 0 : CMSG_SPACE(size);
  if (cmsghdr* rights = CMSG_FIRSTHDR(&out.header)) {
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(size);
    std::memcpy(CMSG_DATA(rights), descriptors.begin(), size);
  }
  return TEMP_FAILURE_RETRY(::sendmsg(socket, &out.header, flags | MSG_NOSIGNAL)) >= 0;
}

std::optional<LocalMessage> receive_local(int socket, int flags) {
  LocalMessage message{Bytes(LocalMessage::kMaxBytes, '\0'), {}};
  LocalHeader in(message.bytes);
  const auto size = TEMP_FAILURE_RETRY(::recvmsg(socket, &in.header, flags | MSG_CMSG_CLOEXEC));
  if (size < 0) return std::nullopt;
  message.bytes.resize(static_cast<std::size_t>(size));
  const cmsghdr* rights = CMSG_FIRSTHDR(&in.header);
  for (std::size_t at = 0; rights != nullptr && CMSG_LEN(at) < rights->cmsg_len;
       at += sizeof(int)) {
    int number = -1;
    std::memcpy(&number, CMSG_DATA(rights) + at, sizeof number);
    message.descriptors.emplace_back(number);
  }
  return message;
}

}  // namespace parley::runtime
