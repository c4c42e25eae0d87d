#include "node/node_security.h"

#include <algorithm>

#include "api/kv/connection_room.h"
#include "base/address.h"
#include "base/crypto/certificate_check.h"

namespace parley::node {
namespace {

constexpr ByteView kSecuredName = "secured";
constexpr std::size_t kMinStrangers = 8, kMaxStrangers = runtime::LobbyLimits().max_connections;

std::vector<Endpoint> own_places(const NodeConfig& config) {
  std::vector<Endpoint> out = {config.reached_at()};
  if (!is_wildcard_address(config.listen)) out.push_back({config.listen, config.peer_port});
  for (const std::string& address : config.machine_addresses)
    out.push_back({address, config.peer_port});
  return out;
}

}  // namespace

NodeSecurity::NodeSecurity(const World& world, Random& random) : world_(world) {
  const NodeConfig& config = world_.config;
  const crypto::Secrets& secrets = config.keys.secrets;
  PARLEY_CHECK(config.secret_file.empty() || !secrets.empty());
  if (secrets.empty()) return;
  const auto tls_world = [&](runtime::Network& wire, const runtime::LobbyLimits& lobby) {
    return runtime::TlsWorld{world_.loop,     wire, world_.log.on_floor("runtime"), world_.metrics,
                             config.insecure, lobby};
  };
  // Peers have a lobby of their own, so no crowd of clients keeps them waiting.
  peers_ = std::make_unique<runtime::PeerNetwork>(
      tls_world(world_.peers, {api::room_for_strangers(config.files_most), 3}), secrets,
      own_places(config), random.fork("security"));
  clients_ = std::make_unique<runtime::ClientPortNetwork>(
      tls_world(world_.clients, {max_strangers(), 1}), server_context());
  authenticator_ =
      std::make_unique<api::auth::Authenticator>(secrets, world_.loop, world_.log, world_.metrics);
  own_login_ = client::operator_login(secrets);
  certificate_expiry_ = crypto::expiry_of(config.keys.certificate);
  log_keys();
  if (config.insecure) {
    world_.log.warn(
        "security.still_insecure",
        {{"advice",
          "restart without --insecure once all nodes have the secret and all clients log in"}});
  }
}

void NodeSecurity::keys_changed() {
  const crypto::Secrets& secrets = world_.config.keys.secrets;
  PARLEY_CHECK(authenticator_ && !secrets.empty());
  peers_->set_secrets(secrets);
  clients_->set_context(server_context());
  authenticator_->set_secrets(secrets);
  own_login_ = client::operator_login(secrets);
  certificate_expiry_ = crypto::expiry_of(world_.config.keys.certificate);
  log_keys();
}

void NodeSecurity::describe_certificate(client::NodeInfo& info) const {
  info.certificate_expires_ms = static_cast<std::uint64_t>(certificate_expiry_.millis);
  info.certificate_error = world_.config.keys.certificate_error;
}

void NodeSecurity::log_keys() const {
  const NodeConfig& config = world_.config;
  std::string fingerprints;
  for (const auto& secret : config.keys.secrets)
    fingerprints += (fingerprints.empty() ? "" : ",") + secret.fingerprint();
  world_.log.info("security.keys",
                  {{"fingerprints", fingerprints},
                   {"certificate", config.tls_cert.empty() ? "derived" : config.tls_cert}});
}

// Few clients send the name that they have dialled, and none may choose what is signed.
crypto::TlsContextPtr NodeSecurity::server_context() const {
  const NodeConfig& config = world_.config;
  std::vector<std::string> names = {"localhost", "127.0.0.1", "::1"};
  for (const auto* given : {&config.tls_names, &config.own_names, &config.allowed_hosts}) {
    names.insert(names.end(), given->begin(), given->end());
  }
  for (const Endpoint& place : own_places(config)) names.push_back(place.address);
  for (const Endpoint& seed : config.seeds) names.push_back(seed.address);
  for (std::string& name : names) {
    name = name.substr(0, name.find('%'));
    if (name.ends_with('.')) name.pop_back();
  }
  return crypto::server_context(config.keys.secrets.front(), names, config.keys.certificate);
}

// Under --insecure some nodes may have no secret yet.
client::LoginSource NodeSecurity::own_login() const {
  if (!authenticator_ || world_.config.insecure) return {};
  return [this] { return own_login_; };
}

std::size_t NodeSecurity::max_strangers() const {
  const NodeConfig& config = world_.config;
  if (config.keys.secrets.empty()) return 0;
  return config.files_most == 0 ? kMaxStrangers
                                : std::clamp(config.files_most / 8, kMinStrangers, kMaxStrangers);
}

void keep_secured_mark(const NodeConfig& config, storage::Store& store,
                       const std::function<void(Status)>& done) {
  const bool was_secured = store.named(kSecuredName) == "yes";
  if (was_secured && config.keys.secrets.empty()) {
    return done(invalid(config.data_dir +
                        " belongs to a secured cluster: start with its --secret-file; if "
                        "that is lost, give all nodes a new one"));
  }
  const bool is_secured = !config.keys.secrets.empty() && !config.insecure;
  if (is_secured == was_secured) return done(Done{});
  store.put_named(Bytes(kSecuredName), is_secured ? "yes" : "no", done);
}

}  // namespace parley::node
