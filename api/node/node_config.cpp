#include "api/node/node_config.h"

#include <algorithm>

#include "base/address.h"
#include "base/text.h"
#include "membership/topology/replacement.h"

namespace parley::api {

std::vector<OptionGroup*> NodeConfig::groups() {
  return {&serve, &rpc, &membership, &replication, &repair, &storage};
}

std::vector<const OptionGroup*> NodeConfig::groups() const {
  return {&serve, &rpc, &membership, &replication, &repair, &storage};
}

Status NodeConfig::set_option(std::string_view dotted_name, std::string_view value) {
  std::string wanted = lower_case(dotted_name);
  std::replace(wanted.begin(), wanted.end(), '-', '_');
  std::vector<std::string> known;
  for (OptionGroup* group : groups()) {
    for (OptionBase* option : group->options()) {
      known.push_back(group->name() + "." + option->name());
      if (known.back() != wanted) continue;
      const Status set = option->set_text(value);
      if (!set.ok()) return invalid(group->name() + "." + set.error().message);
      return Done{};
    }
  }
  const std::string meant = nearest(wanted, known);
  return invalid("there is no option '" + std::string(dotted_name) + "'" +
                 (meant.empty() ? "" : "; is " + meant + " meant?"));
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
  if (!insecure && !is_loopback_address(listen)) {
    return invalid("--listen " + listen +
                   " is not a loopback address and peers do not authenticate each other yet: add "
                   "--insecure if everyone who can reach it may read and write everything");
  }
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
  if (replication.set_bytes_most() < replication.value_bytes_most()) {
    return invalid("replication.set_bytes_most must not be below replication.value_bytes_most");
  }
  return Done{};
}

}  // namespace parley::api
