#include "runtime/asio/tcp_state.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace parley::runtime {

TcpState tcp_state(int socket) {
  // glibc's tcp_info ends before tcpi_data_segs_in and tcpi_rcv_wnd, and the kernel's header
  // conflicts with Asio's.
  constexpr std::size_t kDataSegmentsIn = 38, kReceiveWindow = 58;
  std::array<std::uint32_t, 64> words{};
  socklen_t size = sizeof(words);
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, words.data(), &size) != 0) return {};
  tcp_info info{};
  std::memcpy(&info, words.data(), std::min(sizeof(info), sizeof(words)));
  return {.since_received = std::chrono::milliseconds(info.tcpi_last_data_recv),
          .since_sent = std::chrono::milliseconds(info.tcpi_last_data_sent),
          .round_trip = std::chrono::microseconds(info.tcpi_rtt),
          .segments_received = words[kDataSegmentsIn],
          .has_room = words[kReceiveWindow] > info.tcpi_advmss};
}

std::size_t unread_count(int socket) {
  int count = 0;
  return ::ioctl(socket, FIONREAD, &count) == 0 && count > 0 ? static_cast<std::size_t>(count) : 0;
}

}  // namespace parley::runtime
