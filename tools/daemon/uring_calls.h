// SocketCalls through Linux's io_uring. It is here and not in runtime/, so that the programs of
// clients need no liburing.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/result.h"
#include "runtime/asio/socket_calls.h"

namespace parley::daemon {

// For use on the calling thread only. Unsupported, with the reason: this build, the kernel or a
// filter of system calls does not allow it.
Result<std::unique_ptr<runtime::SocketCalls>> make_uring_calls(const Logger& log);

}  // namespace parley::daemon
