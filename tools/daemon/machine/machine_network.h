// MachineNetwork: the network of a node under a supervisor. To listen on a port of the machine, it
// asks the supervisor for a share of the connections (shared_ports.h). TLS, logins and limits lie
// above it, and see these connections like any other.
#pragma once

#include "node/node_config.h"
#include "runtime/asio/asio_loop.h"
#include "runtime/descriptor.h"
#include "tools/daemon/machine/port_request.h"

namespace parley::daemon {

// Returns the receiver of the inbox. It blocks until the supervisor has answered, or for `timeout`.
Result<runtime::Descriptor> request_port(int supervisor, const PortRequest& request,
                                         Duration timeout);

class MachineNetwork final : public runtime::Network {
 public:
  using OnAccept = std::function<void(std::unique_ptr<runtime::Connection>)>;

  // PortRequests go to the socket `supervisor`. The references outlive it.
  MachineNetwork(runtime::AsioWorld& world, const node::NodeConfig& config, int supervisor)
      : world_(world), config_(config), supervisor_(supervisor) {}

  // It blocks as request_port does.
  Result<std::unique_ptr<runtime::Listener>> listen(const Endpoint& at,
                                                    OnAccept on_accept) override;
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<std::unique_ptr<runtime::Connection>>)> done) override {
    world_.network().connect(local_address, to, timeout, std::move(done));
  }
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint&, ByteView)> on_datagram) override {
    return world_.network().bind_datagrams(at, std::move(on_datagram));
  }

 private:
  runtime::AsioWorld& world_;
  const node::NodeConfig& config_;
  const int supervisor_;
};

}  // namespace parley::daemon
