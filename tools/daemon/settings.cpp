#include "tools/daemon/settings.h"

#include <algorithm>

#include "base/text.h"
#include "membership/releases.h"

namespace parley::daemon {

std::string Setting::variable() const {
  std::string out = "PARLEYD_" + key();
  std::transform(out.begin(), out.end(), out.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  return out;
}

std::string Setting::key() const {
  std::string out = name;
  std::replace(out.begin(), out.end(), '-', '_');
  return out;
}

namespace {

std::vector<Setting> after_listeners(std::vector<Setting> settings) {
  using Kind = Setting::Kind;
  const std::vector<Setting> first = {
      {"data-dir", Kind::Text, "Keep all data of this node here. [parley-data]", "DIR"},
      {"listen", Kind::Text,
       "Listen on this address. 0.0.0.0 or :: means every address of this machine. [127.0.0.1]",
       "ADDRESS"},
      {"advertise", Kind::Text,
       "Tell other nodes to reach the peer port here, if that is not where this node listens. "
       "A name is resolved at the start.",
       "HOST[:PORT]"},
      {"client-port", Kind::Number,
       "Serve `parley` and the client library (Cap'n Proto RPC) on this port. [7400]", "PORT"},
      {"peer-port", Kind::Number, "Talk to other nodes on this port, over TCP and UDP. [7401]",
       "PORT"},
      {"http-port", Kind::Number,
       "Serve /console, /metrics, /healthz and /readyz on this port. [7402]", "PORT"},
      {"api-port", Kind::Number,
       "Serve keys and values over HTTP on this port. 0 turns it off. [7404, if that is free]",
       "PORT"},
      {"redis-port", Kind::Number, "Serve the Redis protocol on this port. [off]", "PORT"},
      {"redis-cluster", Kind::Switch, "Serve Redis clients in cluster mode too."},
      {"allowed-hosts", Kind::List,
       "Let the HTTP API and the console accept these names in the Host header, as a proxy may "
       "send them. Use commas or repeat the flag.",
       "NAME"}};
  settings.insert(settings.begin(), first.begin(), first.end());
  return settings;
}

std::vector<Setting> with_faults(std::vector<Setting> settings) {
  using Kind = Setting::Kind;
  const std::vector<Setting> faults = {
      {"allow-faults", Kind::Switch, "Let `parley fault` inject faults into this node."},
      {"wan-delay", Kind::Text,
       "For tests, delay all that this node sends to nodes with another --dc, by up to 1s. It "
       "needs --allow-faults. [0ms]",
       "TIME"},
      {"console-token", Kind::Text,
       "Let the console inject faults with this secret of at least 16 characters. It needs "
       "--allow-faults. [a new one at each start, in DIR/console-token]",
       "SECRET"}};
  settings.insert(settings.end(), faults.begin(), faults.end());
  return settings;
}

std::vector<Setting> with_security(std::vector<Setting> settings) {
  using Kind = Setting::Kind;
  const std::vector<Setting> security = {
      {"secret-file", Kind::Text,
       "Use TLS and require logins, with the secret from `parley secret new` in this file. All "
       "nodes need the same. It is reread when it changes.",
       "FILE"},
      {"tls-name", Kind::List,
       "Add these names or addresses, by which clients reach this node, to its certificate. Use "
       "commas or repeat the flag.",
       "NAME"},
      {"tls-cert", Kind::Text,
       "Show clients this certificate and its chain (PEM) instead. It is reread when it changes.",
       "FILE"},
      {"tls-key", Kind::Text, "Read the private key of --tls-cert (PEM) from this file.", "FILE"},
      {"insecure", Kind::Switch,
       "Take plain connections without a login, on any address. Whoever reaches it can read and "
       "write all data."}};
  settings.insert(settings.end(), security.begin(), security.end());
  return settings;
}

}  // namespace

const std::vector<Setting>& all_settings() {
  using Kind = Setting::Kind;
  static const std::vector<Setting> settings = with_security(with_faults(after_listeners({
      {"seed", Kind::Seeds,
       "Find the cluster through the peer ports of these nodes. Use commas or repeat the flag.",
       "HOST[:PORT]"},
      {"found", Kind::Switch, "Create a new cluster even though there are seeds."},
      {"name", Kind::Text,
       "Give this node a name, which commands accept. With an empty --data-dir, it takes the place "
       "of the member of that name once a majority sees that one as down. [none]",
       "NAME"},
      {"replace", Kind::Text,
       "Take the place of the lost member with this name, address or node id. This applies only "
       "while --data-dir is empty. Stop that member first: if it is only cut off, it can go on "
       "serving by itself.",
       "NODE"},
      {"cluster", Kind::Text, "Create or join the cluster of this name. [parley]", "NAME"},
      {"compatible-with", Kind::Text,
       "Keep the cluster to the formats of this release, " + membership::release_names() +
           ", so that its nodes can go back to it. Give it from the first start of an upgrade on.",
       "RELEASE"},
      {"upgrade-without", Kind::List,
       "Upgrade a cluster that lacks the formats of 0.6 without this lost member, which stays in "
       "the ring as down. Give it to one waiting node. Use commas or repeat the flag.",
       "ADDRESS"},
      {"conflict-rule", Kind::Text,
       "Choose what a new cluster does with concurrent writes: siblings keeps them all; with "
       "lww the last writer wins and the others are lost. [siblings]",
       "RULE"},
      {"redis-compat", Kind::Switch,
       "Give a new cluster 16 separate Redis databases, and FLUSHDB. Otherwise their numbers "
       "choose consistency levels."},
      {"rack", Kind::Text, "Put this node into this rack. [default]", "NAME"},
      {"dc", Kind::Text,
       "Join this data centre, which `parley dc add` has to name first. A member stays in its "
       "centre. In a cluster without centres this is only a label. [default]",
       "NAME"},
      {"vnodes", Kind::Number,
       "Give this node N virtual nodes, from 1 to 1024. Its share of the data grows with them. "
       "[64]",
       "N"},
      {"nodes", Kind::NumberOrAuto,
       "Run at least N nodes on this machine, up to 64, or with auto one for every two cores. They "
       "share the ports for clients, and each has a client and a peer port of its own. [1]",
       "N"},
      {"set", Kind::Options,
       "Set a tuning option, such as serve.max_connections=2000. Use commas or repeat the "
       "flag.",
       "GROUP.NAME=VALUE"},
      {"log-level", Kind::Text, "Log from this level up: debug, info, warn or error. [info]",
       "LEVEL"},
  })));
  return settings;
}

const Word* Told::find(const std::string& name) const {
  const auto at = words.find(name);
  return at == words.end() ? nullptr : &at->second;
}

Status read_options(const Word& word, Told& told) {
  std::string_view rest = word.text;
  while (!rest.empty()) {
    const std::string_view one = trimmed(rest.substr(0, rest.find(',')));
    rest.remove_prefix(std::min(rest.find(','), rest.size() - 1) + 1);
    if (one.empty()) continue;
    const auto equals = one.find('=');
    if (equals == std::string_view::npos) {
      return Error{ErrorCode::InvalidArgument,
                   word.source + " wants GROUP.NAME=VALUE, not '" + std::string(one) + "'"};
    }
    const std::string name(trimmed(one.substr(0, equals)));
    told.options.push_back({name, {std::string(one.substr(equals + 1)), word.source}});
  }
  return Done{};
}

void Told::add_beneath(const Told& lower) {
  words.insert(lower.words.begin(), lower.words.end());
  if (seeds.empty()) seeds = lower.seeds;
  options.insert(options.begin(), lower.options.begin(), lower.options.end());
}

}  // namespace parley::daemon
