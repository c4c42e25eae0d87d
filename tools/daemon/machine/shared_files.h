// SharedFiles: what the supervisor opens for its nodes to inherit, beside the board.
#pragma once

#include "runtime/descriptor.h"

namespace parley::daemon {

struct SharedFiles {
  struct Numbers {
    int port_requests = -1, scripts = -1, cursors = -1;
  };

  static Result<SharedFiles> create();
  Numbers inherited() const { return {port_requests.sender.get(), scripts.get(), cursors.get()}; }

  runtime::SocketPair port_requests;
  runtime::Descriptor scripts, cursors;  // of the Redis port, each a runtime::SharedCache
};

}  // namespace parley::daemon
