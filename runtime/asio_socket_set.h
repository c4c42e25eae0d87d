// SocketSet: the sockets of all streams in an epoll set of their own, which Asio waits for as for a
// single one. Each is registered once, where Asio makes a system call for every wait of each.
#pragma once

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <system_error>
#include <unordered_map>
#include <vector>

namespace parley::runtime {

class SocketSet {
 public:
  class Watched {
   public:
    virtual ~Watched() = default;
    // Edge-triggered, with the bits of epoll: what is not dealt with now is not told again.
    virtual void on_ready(std::uint32_t events) = 0;
  };

  // `between` runs after each batch of sockets that were ready together.
  SocketSet(asio::io_context& io, std::function<void()> between);
  SocketSet(const SocketSet&) = delete;
  SocketSet& operator=(const SocketSet&) = delete;

  // Keeps `one` until it is removed, and then until nobody speaks of it any more.
  std::error_code add(int socket, std::shared_ptr<Watched> one);
  void remove(int socket, const Watched* one);
  bool empty() const { return watched_.empty() && removed_.empty(); }
  void clear();

 private:
  void wait();
  void dispatch();
  int dispatch_batch();

  asio::posix::stream_descriptor set_;
  const std::function<void()> between_;
  std::unordered_map<const Watched*, std::shared_ptr<Watched>> watched_;
  std::vector<std::shared_ptr<Watched>> removed_;  // the batch may name them still
};

}  // namespace parley::runtime
