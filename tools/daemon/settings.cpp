#include "tools/daemon/settings.h"

#include <algorithm>

#include "base/text.h"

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

const std::vector<Setting>& all_settings() {
  using Kind = Setting::Kind;
  static const std::vector<Setting> settings = {
      {"data-dir", Kind::Text, "Where this node keeps everything [parley-data]"},
      {"listen", Kind::Text,
       "Address to listen on; 0.0.0.0 or :: means every address of this machine [127.0.0.1]"},
      {"advertise", Kind::Text,
       "ADDRESS[:PORT] of the peer port as others reach it, if that is not where this node "
       "listens; "
       "a name is resolved at the start"},
      {"client-port", Kind::Number, "Clients: Cap'n Proto RPC [7400]"},
      {"peer-port", Kind::Number, "Other nodes: TCP and UDP [7401]"},
      {"http-port", Kind::Number, "/console, /metrics, /healthz, /readyz [7402]"},
      {"api-port", Kind::Number,
       "Keys and values over HTTP; 0: none [7404, or none where that is taken]"},
      {"redis-port", Kind::Number, "Keys and values for programs that speak to Redis [none]"},
      {"seed", Kind::Seeds, "HOST[:PORT] of a node's peer port; several with commas; repeatable"},
      {"found", Kind::Switch, "Found the cluster even though there are seeds"},
      {"replace", Kind::Text,
       "Address or node id of a member that is lost: while --data-dir is empty, this node takes "
       "its "
       "place"},
      {"cluster", Kind::Text, "Name of the cluster [parley]"},
      {"conflict-rule", Kind::Text,
       "Conflict rule, if this node founds the cluster: siblings, or lww (the last writer wins; "
       "concurrent "
       "writes are lost) [siblings]"},
      {"rack", Kind::Text, "Rack of this node [default]"},
      {"dc", Kind::Text, "Data centre of this node [default]"},
      {"vnodes", Kind::Number, "Virtual nodes of this node, 1..1024 [64]"},
      {"set", Kind::Options, "GROUP.NAME=VALUE of a tuning option; repeatable"},
      {"log-level", Kind::Text, "debug, info, warn or error [info]"},
      {"allow-faults", Kind::Switch, "Let `parley fault` break this node"},
      {"console-token", Kind::Text,
       "Secret of at least 16 bytes that the console must send to inject faults; needs "
       "--allow-faults [made anew at each start, in DATA-DIR/console-token]"},
      {"insecure", Kind::Switch, "Allow an address that is not loopback"}};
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
