// SealedSocket: a DatagramSocket among the holders of a secret. It drives a DatagramGuard.
//
// Under --insecure some peers may have no secret yet, and others may take nothing plain any more.
// So each datagram is then sent in both forms, and each receiver uses one of them.
#pragma once

#include <functional>
#include <memory>

#include <set>
#include "base/crypto/seal.h"
#include "base/metric.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/tls/datagram_guard.h"

namespace parley::runtime {

class SealedSocket final : public DatagramSocket {
 public:
  struct World {
    const Clock& clock;
    const crypto::Seal& seal;  // its owner may replace it between turns
    bool allows_plain;
    MetricFamily<Counter>& dropped;  // by reason
    std::function<void(const Endpoint& from, ByteView)> on_datagram;
  };

  SealedSocket(World world, DatagramGuard guard)
      : world_(std::move(world)), guard_(std::move(guard)) {}
  Status bind(Network& wire, const Endpoint& at);
  bool send(const Endpoint& to, ByteView payload) override;

 private:
  bool send_sealed(const Envelope& envelope);
  void receive(const Endpoint& source, ByteView bytes);
  bool may_open(const Endpoint& source);

  const World world_;
  DatagramGuard guard_;
  std::set<Endpoint> translated_;  // from where fresh datagrams of peers behind NAT have come
  Instant counted_since_{};
  std::size_t wasted_ = 0;  // datagrams that were opened in vain since then
  std::unique_ptr<DatagramSocket> wire_;
};

}  // namespace parley::runtime
