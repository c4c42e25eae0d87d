// NodeSecurity: all that a secret adds to a node, wired together. Without a secret it hands out the
// plain networks, and does nothing. It outlives what listens on its networks. Loop thread only.
#pragma once

#include <memory>

#include "api/auth/authenticator.h"
#include "api/client/client_login.h"
#include "api/schema/admin_rows.h"
#include "node/node_config.h"
#include "runtime/tls/client_port_network.h"
#include "runtime/tls/peer_network.h"
#include "storage/store.h"

namespace parley::node {

class NodeSecurity {
 public:
  struct World {
    const NodeConfig& config;
    runtime::Loop& loop;
    runtime::Network &peers, &clients;
    Logger log;
    MetricRegistry& metrics;
  };

  NodeSecurity(const World& world, Random& random);
  void keys_changed();

  runtime::Network& peers() const { return peers_ ? *peers_ : world_.peers; }
  runtime::Network& clients() const { return clients_ ? *clients_ : world_.clients; }
  // Null without a secret.
  api::auth::Authenticator* authenticator() const { return authenticator_.get(); }
  // With which the console asks the other nodes.
  client::LoginSource own_login() const;
  // The descriptors that strangers may hold on the clients' ports.
  std::size_t max_strangers() const;
  void describe_certificate(client::NodeInfo& info) const;

 private:
  crypto::TlsContextPtr server_context() const;
  void log_keys() const;

  const World world_;
  std::unique_ptr<runtime::PeerNetwork> peers_;
  std::unique_ptr<runtime::ClientPortNetwork> clients_;
  std::unique_ptr<api::auth::Authenticator> authenticator_;
  client::ClientLogin own_login_;
  WallTime certificate_expiry_;
  const Gauge expiry_gauge_{
      world_.metrics, "tls_certificate_expiry_timestamp_seconds",
      "When the --tls-cert in use or its chain expires, in seconds since 1970; 0 without one.",
      [this] { return static_cast<double>(certificate_expiry_.millis) / 1000; }};
  const Gauge error_gauge_{
      world_.metrics, "tls_certificate_error",
      "1 while the files of --tls-cert and --tls-key hold nothing that clients can use.",
      [this] { return world_.config.keys.certificate_error.empty() ? 0.0 : 1.0; }};
};

// A data directory remembers that it is secured, so that a forgotten flag does not open it to
// everybody. A start with the secret and --insecure takes that back. Error: InvalidArgument.
// `done` may come inside the call.
void keep_secured_mark(const NodeConfig& config, storage::Store& store,
                       const std::function<void(Status)>& done);

}  // namespace parley::node
