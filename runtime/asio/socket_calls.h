// SocketCalls: reads or writes on several sockets with one system call. The loop uses it for the
// sockets that are ready together, and makes a plain call for whatever is left to do.
#pragma once

#include <cerrno>
#include <cstddef>
#include <span>

namespace parley::runtime {

struct SocketCall {
  int socket = -1;  // -1: no call is made
  std::span<char> bytes = {};
  // How many bytes were moved, or the negated errno. A call that was not made keeps this value.
  std::ptrdiff_t result = -EAGAIN;

  bool has_failed() const { return result < 0 && result != -EAGAIN && result != -EINTR; }
};

// No call waits or raises a signal, and all have ended when the function returns.
class SocketCalls {
 public:
  static constexpr std::size_t kMost = 32;  // at a time

  virtual ~SocketCalls() = default;
  virtual void receive(std::span<SocketCall> calls) = 0;
  virtual void send(std::span<SocketCall> calls) = 0;
};

}  // namespace parley::runtime
