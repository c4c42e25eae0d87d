// The network as the rest of the program sees it: datagrams and byte streams between endpoints.
// Production is Asio (asio_network.h); a simulator implements the same interfaces. Loop thread
// only; no callback runs inside the call that registers it or that causes it.
#pragma once

#include <functional>
#include <memory>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::runtime {

struct LoginState;

// One byte stream. Destroying it closes it, once what was sent has left (a few seconds at most),
// and no callback comes after.
class Connection {
 public:
  virtual ~Connection() = default;
  // Set once, before the turn ends in which the connection was received.
  // `on_bytes` may destroy the connection. `on_closed` comes at most once, when the peer closed
  // or the stream broke; the connection is dead then.
  virtual void listen_to(std::function<void(ByteView)> on_bytes,
                         std::function<void(const Error&)> on_closed) = 0;
  // Queues the bytes in order. All that one turn queues leaves in one write.
  virtual void send(Bytes bytes) = 0;
  // Queued and not yet taken by the kernel; the caller enforces its own high-water mark.
  virtual std::size_t unsent_bytes() const = 0;
  // Back-pressure: while off, nothing is read and `on_bytes` does not come. On at first.
  virtual void set_reading(bool on) = 0;
  // From now on it is not kept waiting behind a crowd of other connections. Peers are preferred,
  // or a node that is busy with its clients would take them for silent.
  virtual void prefer() {}
  virtual Endpoint remote() const = 0;
  // Since when the bytes of the last `on_bytes` may have waited. That is when they were read, or
  // earlier if they have waited during a standstill of the loop (read_dates.h).
  virtual Instant arrived() const { return Instant::max(); }
  // Null unless a node with a secret has accepted it (runtime/tls/login_state.h).
  virtual std::shared_ptr<LoginState> login_state() const { return nullptr; }
  // It has closed because one end does not accept the other's secret, or the lack of one.
  virtual bool was_refused() const { return false; }

  // These two serve a MeteredNetwork (metered_network.h).
  // Frees spare room in its buffers, and returns the memory that it takes beside unsent bytes.
  virtual std::size_t trim() { return 0; }
  // The function does the same for its user, and adds the unsent bytes. It leaves out what another
  // limit counts. It is called only between turns, and as long as the connection lives.
  virtual void count_buffers(const std::function<std::size_t()>&) {}
};

// Destroying it stops listening.
class Listener {
 public:
  virtual ~Listener() = default;
};

// Best effort. Destroying it closes it and no callback comes after.
class DatagramSocket {
 public:
  virtual ~DatagramSocket() = default;
  // False when the kernel refused it at once (unreachable, not permitted, full): a failed probe.
  virtual bool send(const Endpoint& to, ByteView payload) = 0;
};

class Network {
 public:
  virtual ~Network() = default;
  // Errors: InvalidArgument with a clear line (address in use, not ours, not permitted).
  virtual Result<std::unique_ptr<Listener>> listen(
      const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) = 0;
  // Dials from `local_address` (empty: any), so that a firewall rule between two addresses is a
  // real partition. Nothing was sent on error: Refused when the kernel at `to` said that nobody
  // listens there (proof that the process is gone; a stopped one still accepts), else Unreachable.
  virtual void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
                       std::function<void(Result<std::unique_ptr<Connection>>)> done) = 0;
  virtual Result<std::unique_ptr<DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint& from, ByteView)> on_datagram) = 0;
};

}  // namespace parley::runtime
