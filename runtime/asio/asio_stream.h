// One TCP stream: readiness and non-blocking reads, the writes of one turn in one system call.
#pragma once

#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <memory>

#include "runtime/asio/asio_core.h"
#include "runtime/network.h"

namespace parley::runtime {

// HandedOver: another process has accepted it.
enum class StreamOrigin : std::uint8_t { Dialled, Accepted, HandedOver };

// Takes a connected socket.
std::unique_ptr<Connection> make_stream(AsioCore& core, asio::ip::tcp::socket socket,
                                        const Endpoint& remote, StreamOrigin origin);

inline Endpoint endpoint_of(const asio::ip::tcp::endpoint& from) {
  return {address_text(from.address()), from.port()};
}

}  // namespace parley::runtime
