#include "runtime/asio/asio_loop.h"

#include <memory>
#include <thread>

#include "runtime/asio/asio_core.h"
#include "runtime/asio/asio_inbox.h"
#include "runtime/asio/asio_network.h"

namespace parley::runtime {
namespace {

class World final : public AsioWorld {
 public:
  World(Logger log, MetricRegistry& metrics, std::unique_ptr<SocketCalls> calls)
      : core_(log, metrics, std::move(calls)), network_(core_) {}

  Loop& loop() override { return core_; }
  Network& network() override { return network_; }
  Result<std::unique_ptr<Listener>> receive_connections(
      int socket, std::function<void(std::unique_ptr<Connection>)> on_accept) override {
    return open_inbox(core_, socket, std::move(on_accept));
  }
  void run() override { core_.run(); }
  void stop() override { core_.stop(); }
  void stall(Duration span) override { std::this_thread::sleep_for(span); }
  Duration socket_wait() override { return core_.sockets().socket_wait(); }

 private:
  AsioCore core_;
  AsioNetwork network_;
};

}  // namespace

std::unique_ptr<AsioWorld> make_asio_world(Logger log, MetricRegistry& metrics,
                                           std::unique_ptr<SocketCalls> calls) {
  return std::make_unique<World>(log, metrics, std::move(calls));
}

}  // namespace parley::runtime
