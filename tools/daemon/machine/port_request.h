// PortRequest: how a node asks its supervisor for connections to a shared port (shared_ports.h).
//
// The message carries three descriptors: the sender and the receiver of the node's inbox, and a
// socket for the answer. That is kPortGranted or the reason why not. A node gives the port up by
// shutting down the receiver for writing, and then sends kInboxClosed to wake the supervisor.
#pragma once

#include "base/codec.h"
#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

inline constexpr const char* kPortGranted = "ok";
inline constexpr const char* kInboxClosed = "closed";

struct PortRequest {
  NodeNumber node = kFirstNode;
  Endpoint at;
  bool is_round_robin = false;  // or else the lowest number gets all connections

  Bytes encode() const {
    ByteWriter out;
    out.number(node);
    out.sized(at.address);
    out.number(at.port);
    out.number(static_cast<std::uint8_t>(is_round_robin));
    return out.take();
  }
  static PortRequest decode(ByteView bytes) {
    ByteReader in(bytes);
    return {in.number<NodeNumber>(),
            {std::string(in.sized()), in.number<std::uint16_t>()},
            in.number<std::uint8_t>() != 0};
  }
};

}  // namespace parley::daemon
