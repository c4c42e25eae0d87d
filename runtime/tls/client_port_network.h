// ClientPortNetwork: the Network on which a node with a secret listens for clients. Its listeners
// get plain connections too, so that each can refuse them in the words of its protocol. It outlives
// them. Loop thread only.
#pragma once

#include "runtime/tls/tls_acceptor.h"

namespace parley::runtime {

class ClientPortNetwork final : public Network {
 public:
  ClientPortNetwork(const TlsWorld& world, crypto::TlsContextPtr context)
      : wire_(world.wire),
        context_(std::move(context)),
        acceptor_(world, "client", [this] { return TlsStream::Terms{context_}; }) {}

  // For new connections.
  void set_context(crypto::TlsContextPtr context) { context_ = std::move(context); }

  Result<std::unique_ptr<Listener>> listen(
      const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) override {
    return acceptor_.listen(at, std::move(on_accept));
  }
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               Connected done) override {
    wire_.connect(local_address, to, timeout, std::move(done));
  }
  Result<std::unique_ptr<DatagramSocket>> bind_datagrams(
      const Endpoint& at,
      std::function<void(const Endpoint& from, ByteView)> on_datagram) override {
    return wire_.bind_datagrams(at, std::move(on_datagram));
  }

 private:
  Network& wire_;
  crypto::TlsContextPtr context_;
  TlsAcceptor acceptor_;
};

}  // namespace parley::runtime
