// PeerNetwork: the Network between the nodes that have a secret. Streams speak TLS, in which both
// ends prove the secret, and datagrams are sealed. What runs above it knows nothing of that. It
// outlives its listeners and sockets. Loop thread only.
#pragma once

#include <map>
#include <vector>

#include "base/crypto/seal.h"
#include "base/random.h"
#include "runtime/tls/tls_acceptor.h"

namespace parley::runtime {

class PeerNetwork final : public Network {
 public:
  // `own`: where this node is reached, the advertised place first.
  PeerNetwork(const TlsWorld& world, const crypto::Secrets& secrets, std::vector<Endpoint> own,
              Random random);

  // Connections whose other end has proved none of these are closed 2 s later. That is time enough
  // for Rpc::reconnect() to end them without failing a call.
  void set_secrets(const crypto::Secrets& secrets);

  Result<std::unique_ptr<Listener>> listen(
      const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) override;
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               Connected done) override;
  Result<std::unique_ptr<DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint& from, ByteView)> on_datagram) override;

 private:
  TlsStream::Terms terms();
  void close_outdated_later();
  void close_outdated();

  const TlsWorld world_;
  const std::vector<Endpoint> own_;
  Random random_;
  crypto::TlsContextPtr context_;
  crypto::Seal seal_;
  MetricFamily<Counter> dropped_;
  std::uint64_t streams_made_ = 0;
  std::map<std::uint64_t, TlsStream*> established_;
  TlsAcceptor acceptor_;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::runtime
