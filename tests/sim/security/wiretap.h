// The virtual network of one life of a process, below its TLS and its seals. The outsider sees what
// passes here, and puts in what it likes. Each stream is tapped at the end that has accepted it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/lifetime.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Outsider;

class Wiretap final : public runtime::Network {
 public:
  using Stream = std::unique_ptr<runtime::Connection>;
  using OnDatagram = std::function<void(const Endpoint& from, ByteView)>;

  Wiretap(Outsider& outsider, SimProcess& process);
  ~Wiretap() override;

  Result<std::unique_ptr<runtime::Listener>> listen(const Endpoint& at,
                                                    std::function<void(Stream)> on_accept) override;
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<Stream>)> done) override;
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(const Endpoint& at,
                                                                  OnDatagram on_datagram) override;

  SimProcess& process() const { return process_; }
  // The datagram arrives in a later turn of the process, as if from `source`.
  void inject(const Endpoint& source, const Bytes& datagram);
  // Ends the streams on the clients' port, except those from this address.
  void disconnect_clients(const std::string& except);

 private:
  class TappedSocket;
  class TappedStream;

  Outsider& outsider_;
  SimProcess& process_;
  OnDatagram receive_;  // null: no socket was bound yet
  std::vector<std::function<void(const std::string& except)>> disconnects_;
  Lifetime alive_;
};

}  // namespace parley::sim
