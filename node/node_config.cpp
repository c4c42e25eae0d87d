#include "node/node_config.h"

#include <algorithm>

#include "base/address.h"
#include "base/text.h"
#include "membership/layout/names.h"
#include "membership/topology/replacement.h"

namespace parley::node {
namespace {

Status check_security(const NodeConfig& config) {
  if (config.tls_cert.empty() != config.tls_key.empty())
    return invalid("--tls-cert and --tls-key go together");
  if (!config.secret_file.empty()) return Done{};
  if (!config.tls_cert.empty() || !config.tls_names.empty()) {
    return invalid(
        "--tls-cert and --tls-name need --secret-file: make one with `parley secret new`");
  }
  if (config.insecure || is_loopback_address(config.listen)) return Done{};
  return invalid(
      "--listen " + config.listen +
      " is not a loopback address: give all nodes the same --secret-file, from `parley secret "
      "new`, or add --insecure if everyone who can reach it may read and write everything");
}

}  // namespace

std::string option_name(std::string_view typed) {
  std::string name = lower_case(typed);
  std::ranges::replace(name, '-', '_');
  return name;
}

std::vector<OptionGroup*> NodeConfig::groups() {
  return {&serve, &rpc, &membership, &replication, &repair, &purge, &storage};
}

std::vector<const OptionGroup*> NodeConfig::groups() const {
  return {&serve, &rpc, &membership, &replication, &repair, &purge, &storage};
}

std::vector<std::pair<std::string, std::string>> NodeConfig::option_values() const {
  std::vector<std::pair<std::string, std::string>> values;
  for (const OptionGroup* group : groups()) {
    for (const OptionBase* option : group->options())
      values.emplace_back(group->name() + "." + option->name(), option->text());
  }
  return values;
}

Status NodeConfig::set_option(std::string_view dotted_name, std::string_view value) {
  const std::string wanted = option_name(dotted_name);
  for (OptionGroup* group : groups()) {
    for (OptionBase* option : group->options()) {
      if (group->name() + "." + option->name() != wanted) continue;
      const Status set = option->set_text(value);
      if (set.ok()) return Done{};
      // The message begins with the option's name. People look for the one that they typed.
      return invalid(std::string(dotted_name) + set.error().message.substr(option->name().size()));
    }
  }
  std::vector<std::string> known;
  for (const auto& [name, text] : option_values()) known.push_back(name);
  const std::string meant = nearest(wanted, known);
  return invalid("there is no option '" + std::string(dotted_name) + "'" +
                 (meant.empty() ? "" : "; is " + meant + " meant?"));
}

Status NodeConfig::allow_hosts(std::string_view list) {
  for (const std::string& host : split_list(list)) {
    if (api::is_safe_host(host)) continue;
    const std::string name = api::host_name(host);
    if (name.empty()) {
      return invalid("'" + host + "' is not a host name such as db.example.com; " +
                     "write each name in full, without http:// or *");
    }
    allowed_hosts.push_back(name);
  }
  return Done{};
}

Status NodeConfig::check() const {
  if (data_dir.empty()) return invalid("--data-dir must not be empty");
  if (!is_numeric_address(listen)) {
    return invalid("--listen must be a numeric address or localhost, not '" + listen + "'");
  }
  if (advertise && is_wildcard_address(advertise->address)) {
    return invalid("--advertise must be the address that others reach this node at, not " +
                   advertise->address);
  }
  if (Status safe = check_security(*this); !safe) return safe;
  if (client_port == 0 || peer_port == 0 || http_port == 0) {
    return invalid("--client-port, --peer-port and --http-port must be in 1..65535");
  }
  if (client_port == peer_port || client_port == http_port || peer_port == http_port) {
    return invalid("--client-port, --peer-port and --http-port must differ");
  }
  const bool api_clashes =
      api_port == client_port || api_port == peer_port || api_port == http_port;
  if (api_port_asked && api_port != 0 && api_clashes) {
    return invalid("--api-port must differ from the other ports");
  }
  if (wan_delay > 0ns && !allow_faults) return invalid("--wan-delay needs --allow-faults");
  if (redis_cluster && redis_port == 0) return invalid("--redis-cluster needs --redis-port");
  const bool redis_clashes = redis_port == client_port || redis_port == peer_port ||
                             redis_port == http_port || (api_port_asked && redis_port == api_port);
  if (redis_port != 0 && redis_clashes) {
    return invalid("--redis-port must differ from the other ports");
  }
  if (!console_token.empty() && (console_token.size() < 16 || !is_name(console_token))) {
    return invalid("--console-token must be 16 to " + std::to_string(kNameBytesMost) +
                   " letters, digits, '-', '_' or '.'");
  }
  for (const auto& [name, text] :
       {std::pair{"--cluster", &cluster}, std::pair{"--rack", &rack}, std::pair{"--dc", &dc}}) {
    if (!is_name(*text)) {
      return invalid(std::string(name) + " must be 1 to " + std::to_string(kNameBytesMost) +
                     " letters, digits, '-', '_' or '.'");
    }
  }
  if (!node_name.empty()) {
    const Status valid = membership::check_node_name(node_name);
    if (!valid.ok()) return invalid("--name " + valid.error().message);
  }
  if (!replace.empty()) {
    const Status named = membership::check_member_name(replace);
    if (!named.ok()) return invalid("--replace " + named.error().message);
    if (found) return invalid("--replace and --found exclude each other");
    if (seeds.empty()) return invalid("--replace needs the --seed of another member");
  }
  if (vnodes < 1 || vnodes > 1024) return invalid("--vnodes must be in 1..1024");
  if (seeds.size() > 64) return invalid("at most 64 seeds");
  if (membership.probe_timeout() >= membership.probe_interval()) {
    return invalid("membership.probe_timeout must be below membership.probe_interval");
  }
  if (replication.max_set_bytes() < replication.max_value_bytes()) {
    return invalid("replication.max_set_bytes must not be below replication.max_value_bytes");
  }
  return Done{};
}

}  // namespace parley::node
