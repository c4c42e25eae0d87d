// NodeConfig: everything that an operator can say to one node, with its defaults and checks.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/http/page_guard.h"
#include "api/kv/serve_options.h"
#include "base/crypto/tls_context.h"
#include "base/ids.h"
#include "base/option.h"
#include "membership/machine_seat.h"
#include "membership/options.h"
#include "membership/view.h"
#include "node/crashing_node.h"
#include "repair/options.h"
#include "replication/options.h"
#include "runtime/rpc/rpc.h"
#include "runtime/shared_cache.h"
#include "storage/sqlite/sqlite_store.h"

namespace parley::node {

// What the files of --secret-file, --tls-cert and --tls-key hold.
struct NodeKeys {
  crypto::Secrets secrets;  // empty: the node is not secured
  crypto::OwnCertificate certificate = {};
  std::string certificate_error = {};  // why clients cannot use it, or what the files hold now
  bool operator==(const NodeKeys&) const = default;
};

// What a node has in common with the others of its machine. The defaults are those of a lone node.
struct MachineShare {
  // With these two it answers /readyz and /metrics for all.
  std::function<std::optional<std::string>()> not_ready = [] { return std::nullopt; };
  std::function<std::string(std::string own)> metrics = std::identity();
  std::uint16_t client_port = 0;  // the machine's, while NodeConfig has this node's own
  runtime::SharedCache* redis_scripts = nullptr;
  runtime::SharedCache* redis_cursors = nullptr;
  std::function<std::vector<CrashingNode>()> crashing = [] { return std::vector<CrashingNode>(); };
};

// Resource, not a value (options point into their group).
inline constexpr std::uint16_t kApiPortUsual = 7404;

// It gives "serve.max_connections" for "Serve.max-connections".
std::string option_name(std::string_view typed);

struct NodeConfig {
  std::string data_dir = "parley-data";
  std::string listen = "127.0.0.1";  // a wildcard only together with `advertise`
  // The peer port as others reach it; nullopt: as this node listens. A numeric address by the time
  // that a Node is made.
  std::optional<Endpoint> advertise;
  std::vector<std::string> machine_addresses;  // with a wildcard: what `listen` stands for
  std::uint16_t client_port = 7400, peer_port = 7401, http_port = 7402;
  // Keys and values over HTTP; 0: not served. Unless somebody asked for this very port, it is
  // opened once the node is on the ring, and the node serves without it where it is taken.
  std::uint16_t api_port = kApiPortUsual;
  bool api_port_asked = false;
  std::uint16_t redis_port = 0;  // the same for programs that speak to Redis; 0: not served
  bool redis_cluster = false;    // that port says that it is a node of a Redis Cluster
  std::vector<Endpoint> seeds;   // peer ports; names too
  api::AllowedHosts allowed_hosts;
  bool found = false;
  // While the data directory is empty: the member that is lost, and whose place this node takes.
  std::string replace;
  std::string node_name;  // --name; empty: none
  std::string cluster = "parley";
  // Of the keyspace `default`, if this node founds the cluster; else what the founder said holds.
  std::optional<membership::ConflictRule> conflict_rule;
  std::string rack = "default", dc = "default";
  bool redis_compat = false;                              // of the cluster, if this node founds it
  membership::Features features = membership::kFeatures;  // --compatible-with leaves some out
  std::uint64_t vnodes = 64;
  membership::MachineSeat seat;
  membership::MachineStart machine;
  MachineShare shared;
  bool allow_faults = false, insecure = false;
  Duration wan_delay{0};  // with allow_faults: of all that is sent to other data centres
  std::string secret_file, tls_cert, tls_key;
  NodeKeys keys;                       // read by whoever runs the node; see Node::keys_changed()
  std::vector<std::string> tls_names;  // for the derived certificate, besides those found here
  std::vector<std::string> own_names;  // of this machine, and --advertise as it was written
  std::string console_token;           // with allow_faults: what an order of the console must bring
  std::size_t files_most = 0;          // that this process may have open; 0: no bound that matters

  api::ServeOptions serve;
  runtime::RpcOptions rpc;
  membership::MembershipOptions membership;
  replication::ReplicationOptions replication;
  repair::RepairOptions repair;
  repair::PurgeOptions purge;
  storage::StoreOptions storage;

  NodeConfig() = default;
  NodeConfig(const NodeConfig&) = delete;
  NodeConfig& operator=(const NodeConfig&) = delete;

  std::vector<OptionGroup*> groups();
  std::vector<const OptionGroup*> groups() const;
  // Every option with its value, and then those that were renamed once more under their first
  // names.
  std::vector<std::pair<std::string, std::string>> option_values() const;
  // "membership.probe_interval" = "200ms". InvalidArgument, unchanged, when there is no such option
  // or the text is no value for it.
  Status set_option(std::string_view dotted_name, std::string_view value);
  // Adds "a.example.com, b" to `allowed_hosts`. InvalidArgument: one of them is no host name.
  Status allow_hosts(std::string_view list);
  // Where other nodes and, but for the port, clients are told to find this one.
  Endpoint reached_at() const { return advertise.value_or(Endpoint{listen, peer_port}); }
  std::uint16_t configured_client_port() const {
    return shared.client_port == 0 ? client_port : shared.client_port;
  }
  // One clear line about the first thing that cannot work.
  Status check() const;
};

}  // namespace parley::node
