// MachinePort: the network of a further node. Clients expect the port of its machine at its
// address, and what arrives there goes to its own client port.
#pragma once

#include <utility>

#include "membership/machine_ports.h"
#include "node/node_config.h"
#include "runtime/network.h"

namespace parley::sim {

class MachinePort final : public runtime::Network {
 public:
  using Stream = std::unique_ptr<runtime::Connection>;

  MachinePort(runtime::Network& network, const node::NodeConfig& config)
      : network_(network),
        own_port_(config.client_port),
        shared_port_(static_cast<std::uint16_t>(
            own_port_ - membership::own_client_port(0, config.seat.number))) {}

  Result<std::unique_ptr<runtime::Listener>> listen(
      const Endpoint& at, std::function<void(Stream)> on_accept) override {
    auto own = network_.listen(at, on_accept);
    if (!own || at.port != own_port_) return own;
    auto shared = network_.listen({at.address, shared_port_}, std::move(on_accept));
    if (!shared) return shared;
    auto both = std::make_unique<Listeners>();
    both->own = std::move(*own);
    both->shared = std::move(*shared);
    return std::unique_ptr<runtime::Listener>(std::move(both));
  }
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<Stream>)> done) override {
    network_.connect(local_address, to, timeout, std::move(done));
  }
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint&, ByteView)> on_datagram) override {
    return network_.bind_datagrams(at, std::move(on_datagram));
  }

 private:
  struct Listeners final : runtime::Listener {
    std::unique_ptr<runtime::Listener> own, shared;
  };

  runtime::Network& network_;
  const std::uint16_t own_port_, shared_port_;
};

}  // namespace parley::sim
