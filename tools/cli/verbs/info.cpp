// `parley info` and `gossip`: what one node says of itself.
#include <fmt/format.h>

#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

ExitCode show_info(client::Client& client, const CommandLine& line) {
  const auto result = client.info();
  if (!result.ok()) return failed(line, result.error());
  Json options = Json::object();
  for (const auto& [name, value] : result->options) options[name] = value;
  const Json json = {{"node", result->node},
                     {"address", result->address},
                     {"version", result->version},
                     {"ready", result->ready},
                     {"cluster", result->cluster_name},
                     {"cluster_id", result->cluster_id},
                     {"storage_id", result->storage_id},
                     {"generation", result->generation},
                     {"rack", result->rack},
                     {"dc", result->dc},
                     {"client_port", result->client_port},
                     {"peer_port", result->peer_port},
                     {"http_port", result->http_port},
                     {"data_dir", result->data_dir},
                     {"uptime_ms", result->uptime_ms},
                     {"load_bytes", result->load_bytes},
                     {"hints", result->hints},
                     {"options", options}};
  Rows rows;
  for (const auto& [name, value] : json.items()) {
    if (name == "options") continue;
    rows.push_back({name, value.is_string() ? value.get<std::string>() : value.dump()});
  }
  for (const auto& [name, value] : result->options) rows.push_back({name, value});
  return print_answer(line, json, rows);
}

ExitCode show_gossip(client::Client& client, const CommandLine& line) {
  const auto result = client.gossip();
  if (!result.ok()) return failed(line, result.error());
  Json members = Json::array();
  Rows rows = {
      {"ADDRESS", "LIVENESS", "GENERATION", "INCARNATION", "HEARD", "RTT", "VIEW", "RING", "NODE"}};
  for (const auto& row : *result) {
    members.push_back({{"address", row.address},
                       {"node", row.node},
                       {"liveness", row.liveness},
                       {"generation", row.generation},
                       {"incarnation", row.incarnation},
                       {"last_heard_ms", row.last_heard_ms},
                       {"rtt_ms", row.rtt_ms},
                       {"view_digest", row.view_digest},
                       {"ring_digest", row.ring_digest}});
    rows.push_back({row.address, row.liveness, std::to_string(row.generation),
                    std::to_string(row.incarnation), age_text(row.last_heard_ms),
                    row.rtt_ms < 0 ? "?" : fmt::format("{:.2f} ms", row.rtt_ms), row.view_digest,
                    row.ring_digest, row.node});
  }
  return print_answer(line, {{"members", std::move(members)}}, rows);
}

}  // namespace

void declare_info(Verb& verb) {
  verb.define("Show a node's identity, options and counters", show_info);
}

void declare_gossip(Verb& verb) {
  verb.define("Show the state of a node's failure detector", show_gossip);
}

}  // namespace parley::cli
