// TlsAcceptor: takes the connections of listeners through a Lobby, tells TLS from plain by the
// first byte, and counts and logs those that are refused. A driver; loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/lifetime.h"
#include "base/log.h"
#include "base/log_pause.h"
#include "base/metric.h"
#include "runtime/tls/lobby.h"
#include "runtime/tls/tls_stream.h"

namespace parley::runtime {

struct TlsWorld {
  Loop& loop;
  Network& wire;
  Logger log;
  MetricRegistry& metrics;
  bool allows_plain = false;  // plain connections need no login
  LobbyLimits lobby = {};
};

class TlsAcceptor {
 public:
  // `port`: "peer" or "client", for logs and metrics. `terms` is asked for each TLS connection.
  TlsAcceptor(const TlsWorld& world, std::string port, std::function<TlsStream::Terms()> terms);
  ~TlsAcceptor() { lobby_->stop(); }
  TlsAcceptor(const TlsAcceptor&) = delete;
  TlsAcceptor& operator=(const TlsAcceptor&) = delete;

  // `on_accept` gets plain connections too; Connection::login_state() tells what each is.
  Result<std::unique_ptr<Listener>> listen(
      const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept);
  void note_refusal(const Endpoint& remote, const std::string& why);

 private:
  std::unique_ptr<Connection> wrap(std::unique_ptr<Connection> wire, ByteView first);

  const TlsWorld world_;
  const std::string port_;
  const std::function<TlsStream::Terms()> terms_;
  std::shared_ptr<Lobby> lobby_;
  std::map<std::string, LogPause> pauses_;  // by reason, of which there is a fixed number
  Counter refused_;
  Gauge strangers_;
  Lifetime lifetime_;
};

}  // namespace parley::runtime
