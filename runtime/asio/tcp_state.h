// What the kernel knows of a TCP connection.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/units.h"

namespace parley::runtime {

// All is 0 that the kernel does not tell.
struct TcpState {
  Duration since_received{};
  Duration since_sent{};  // or since the connection was made, if nothing was sent
  Duration round_trip{};
  std::uint32_t segments_received = 0;  // with data, modulo 2^32
  bool has_room = false;                // its window takes a full segment; told from Linux 6.2 on
};

TcpState tcp_state(int socket);
std::size_t unread_count(int socket);

}  // namespace parley::runtime
