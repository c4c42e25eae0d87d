// SocketSet: the sockets of all streams in an epoll set of their own, which Asio waits for as for a
// single one. Each is registered once, where Asio makes a system call for every wait of each.
//
// Ready sockets take turns in the order in which they became ready. While there are more than one
// batch of them, those that are *preferred* are also tried out of turn. A probe then queues
// among them, to measure how long they wait for their turn.
#pragma once

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <system_error>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/units.h"
#include "runtime/asio/socket_calls.h"

namespace parley::runtime {

class SocketSet {
 public:
  class Watched {
   public:
    virtual ~Watched() = default;
    // The socket that is to be read for it now, after these events; -1: none.
    virtual int socket_to_read(std::uint32_t events) = 0;
    // Edge-triggered, with the bits of epoll: what is not dealt with now is not told again.
    // `early` is the read that may have been made for it. Its bytes last until this returns.
    virtual void on_ready(std::uint32_t events, const SocketCall& early) = 0;
    // A standstill of the loop has just ended. This may come at any time, and runs no callback.
    virtual void on_standstill(Instant /*begin*/) {}
  };

  // `between` runs after each batch of sockets that were ready together. `calls` may be null.
  SocketSet(asio::io_context& io, SocketCalls* calls, std::function<void()> between);
  SocketSet(const SocketSet&) = delete;
  SocketSet& operator=(const SocketSet&) = delete;

  // Keeps `one` until it is removed, and then until nobody speaks of it any more.
  std::error_code add(int socket, std::shared_ptr<Watched> one);
  void remove(int socket, const Watched* one);
  void prefer(const Watched* one);
  void note_standstill(Instant begin);
  // How long a socket waits for its turn at present; 0 while one batch takes all that are ready.
  std::chrono::steady_clock::duration socket_wait() const;
  bool empty() const { return watched_.empty() && removed_.empty(); }
  void clear();

 private:
  class Probe;

  void wait();
  void dispatch();
  int dispatch_batch();
  void try_preferred();
  void send_probe();

  asio::posix::stream_descriptor set_;
  SocketCalls* const calls_;
  std::vector<char> early_bytes_;
  const std::function<void()> between_;
  std::unordered_map<const Watched*, std::shared_ptr<Watched>> watched_;
  std::vector<std::shared_ptr<Watched>> removed_;  // the batch may name them still
  std::unordered_set<Watched*> preferred_;
  std::chrono::steady_clock::time_point next_try_;
  std::shared_ptr<Probe> probe_;  // null until it is needed
};

}  // namespace parley::runtime
