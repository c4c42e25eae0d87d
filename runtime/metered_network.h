// MeteredNetwork: bounds the memory that all accepted connections take together.
//
// Large requests and answers have limits of their own. But each connection may also hold half a
// small request, bytes that it has read ahead, and a few unsent answers, and there are thousands of
// connections. These buffers grow only by traffic, so they are measured after every few MiB of it,
// which costs a request next to nothing. Beyond the limit, the connections that hold most are
// closed, after those on which nobody has logged in. It outlives its listeners. A driver; loop
// thread only.
#pragma once

#include <list>

#include "base/lifetime.h"
#include "base/log.h"
#include "base/log_pause.h"
#include "base/metric.h"
#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::runtime {

class MeteredNetwork final : public Network {
 public:
  MeteredNetwork(Loop& loop, Network& wire, std::function<std::size_t()> max_bytes, Logger log,
                 MetricRegistry& metrics);
  ~MeteredNetwork() override;

  // Connections that hold no more than idle ones stay open, so only their number bounds them.
  void spare_idle() { spares_idle_ = true; }

  Result<std::unique_ptr<Listener>> listen(
      const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) override;
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<std::unique_ptr<Connection>>)> done) override {
    wire_.connect(local_address, to, timeout, std::move(done));
  }
  Result<std::unique_ptr<DatagramSocket>> bind_datagrams(
      const Endpoint& at,
      std::function<void(const Endpoint& from, ByteView)> on_datagram) override {
    return wire_.bind_datagrams(at, std::move(on_datagram));
  }

 private:
  class Metered;

  void note_traffic(std::size_t bytes);
  void measure();

  Loop& loop_;
  Network& wire_;
  const std::function<std::size_t()> max_bytes_;
  const Logger log_;
  std::list<Metered*> connections_;  // the newest one first
  std::size_t held_ = 0;             // as last measured
  std::size_t traffic_ = 0;          // since then
  bool is_due_ = false, spares_idle_ = false;
  LogPause closings_;
  Counter closed_;
  const Gauge held_gauge_;
  Lifetime alive_;
};

}  // namespace parley::runtime
