// The listener behind AsioWorld::receive_connections().
#pragma once

#include "runtime/asio/asio_core.h"
#include "runtime/network.h"

namespace parley::runtime {

Result<std::unique_ptr<Listener>> open_inbox(
    AsioCore& core, int socket, std::function<void(std::unique_ptr<Connection>)> on_accept);

}  // namespace parley::runtime
