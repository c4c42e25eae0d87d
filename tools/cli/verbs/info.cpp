// `parley info` and `gossip`: what one node says of itself.
#include <fmt/format.h>

#include "api/json/listed_json.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

ExitCode show_info(client::Client& client, const CommandLine& line) {
  const auto result = client.info();
  if (!result.ok()) return failed(line, result.error());
  Json json = api::listed_json(*result, {.renamed = {{"cluster_name", "cluster"}},
                                         .first = {"node", "address", "version", "ready", "cluster",
                                                   "cluster_id", "storage_id", "generation", "rack",
                                                   "dc", "client_port", "peer_port", "http_port"},
                                         .omitted = {"work"}});
  json["options"] = Json::object();
  for (const auto& [name, value] : result->options) json["options"][name] = value;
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
    members.push_back(api::listed_json(row, {.first = {"address"}}));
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
