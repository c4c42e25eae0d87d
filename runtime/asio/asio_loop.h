// The real world: Loop and Network over one asio::io_context on one thread. This header names no
// asio type. Signals are the program's: nothing here handles, ignores or expects any.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/metric.h"
#include "runtime/asio/socket_calls.h"
#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::runtime {

class AsioWorld {
 public:
  virtual ~AsioWorld() = default;
  virtual Loop& loop() = 0;
  virtual Network& network() = 0;
  // Listens for TCP connections that another process has accepted, and sends to this Unix socket
  // (runtime/descriptor.h). The socket outlives the listener, and `on_accept` destroys neither.
  virtual Result<std::unique_ptr<Listener>> receive_connections(
      int socket, std::function<void(std::unique_ptr<Connection>)> on_accept) = 0;
  // Runs until stop(). Ready sockets are drained before due timers run, so that a process that was
  // stopped hears its peers before it judges them.
  virtual void run() = 0;
  // Safe from any thread and from a handler.
  virtual void stop() = 0;
  // Nothing of the loop runs for so long: what a pause of the whole process does to it.
  virtual void stall(Duration span) = 0;
  // How long bytes that have come wait in the kernel at present, behind those of other sockets.
  virtual Duration socket_wait() = 0;
};

// Without `calls`, each read and each write is a system call of its own.
std::unique_ptr<AsioWorld> make_asio_world(Logger log, MetricRegistry& metrics,
                                           std::unique_ptr<SocketCalls> calls = nullptr);

// 32 bytes from the operating system, for Random.
Bytes os_entropy32();

}  // namespace parley::runtime
