// `parley status`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/verbs/purge.h"
#include "tools/cli/verbs/topology.h"

namespace parley::cli {
namespace {

// Nobody shall take what was broken on purpose for the world's own doing.
void name_faults(const CommandLine& line, const client::ClusterStatus& status) {
  if (line.output == OutputForm::Json) return;
  for (const auto& node : status.nodes) {
    if (node.faults == 0) continue;
    std::fprintf(stderr, "%s has %llu faults put on it: parley fault list\n", node.address.c_str(),
                 static_cast<unsigned long long>(node.faults));
  }
}

// The column comes last, so that scripts find the others where they are without names.
void add_names(Rows& rows, const std::vector<client::StatusRow>& nodes) {
  if (std::ranges::all_of(nodes, [](const auto& node) { return node.name.empty(); })) return;
  rows.front().emplace_back("Name");
  for (std::size_t i = 0; i < nodes.size(); ++i)
    rows[i + 1].push_back(nodes[i].name.empty() ? "-" : nodes[i].name);
}

// Where the terminal is too narrow for whole ids, their beginnings tell nodes apart.
void shorten_ids(Rows& rows, std::size_t column) {
  constexpr std::size_t kDigits = 8;
  const std::size_t width = terminal_width();
  if (width == 0 || widest_line(table_text(rows)) <= width) return;
  for (std::size_t i = 1; i < rows.size(); ++i) {
    rows[i][column].resize(std::min(rows[i][column].size(), kDigits));
  }
}

// Racks that are shown, and do not count.
void name_idle_racks(const CommandLine& line, const client::ClusterStatus& status) {
  if (line.output == OutputForm::Json || status.spreads_over_racks) return;
  const auto& nodes = status.nodes;
  const bool several = std::any_of(nodes.begin(), nodes.end(), [&](const auto& node) {
    return node.rack != nodes.front().rack;
  });
  if (!several) return;
  std::fprintf(stderr,
               "note: replicas are not spread over racks, as the first node of this cluster had no "
               "--rack, or ran an earlier version\n");
}

bool changes_factor(client::Client& client, const client::ClusterStatus& status) {
  if (status.layout == 0) return false;
  const auto list = client.keyspaces();
  return list && std::ranges::any_of(list->keyspaces, &client::KeyspaceInfo::later_factor);
}

// The table stands without this, so a node that cannot tell (one of the first release) is no error.
void name_progress(client::Client& client, const client::ClusterStatus& status) {
  const bool changes = std::any_of(status.nodes.begin(), status.nodes.end(),
                                   [](const auto& node) { return !node.status.ends_with('N'); });
  if (!changes && !changes_factor(client, status)) return;
  const auto change = client.ring_change();
  if (!change || change->kind == client::RingChangeKind::None) return;
  std::fprintf(stderr, "%s; %s\n", progress_text(*change).c_str(), change->state.c_str());
}

Json security_json(const std::vector<client::NodeSecurity>& nodes) {
  Json out = Json::array();
  for (const auto& node : nodes) {
    const bool is_known = node.insecure || !node.fingerprints.empty();
    out.push_back({{"address", node.address},
                   {"fingerprints", node.fingerprints},
                   {"insecure", is_known ? Json(node.insecure) : Json()}});
  }
  return out;
}

void name_secrets(const std::vector<client::NodeSecurity>& nodes) {
  std::map<std::string, std::vector<std::string>> by_state;
  for (const auto& node : nodes) {
    std::string state = node.insecure ? "no secret" : "secret not known";
    if (!node.fingerprints.empty()) {
      state = fmt::format("secret {}{}", fmt::join(node.fingerprints, ", also accepts "),
                          node.insecure ? ", still --insecure" : "");
    }
    by_state[state].push_back(node.address);
  }
  for (const auto& [state, addresses] : by_state) {
    fmt::print(stderr, "{}: {}\n", state,
               by_state.size() == 1 ? "all nodes" : comma_list(addresses));
  }
}

ExitCode show_status(client::Client& client, const CommandLine& line) {
  const auto result = client.status(line.keyspace);
  if (!result.ok()) return failed(line, result.error());
  Rows rows = {{"--", "Address", "Load", "Tokens", "Owns", "Hints-for", "Host ID", "Rack", "Free"}};
  for (const auto& node : result->nodes) {
    rows.push_back({node.status, node.address, bytes_text(node.load_bytes),
                    std::to_string(node.tokens), fmt::format("{:.1f}%", node.owns * 100),
                    std::to_string(node.hints_for), node.node, node.rack, free_text(node)});
  }
  add_names(rows, result->nodes);
  constexpr std::size_t kIdColumn = 6;
  shorten_ids(rows, kIdColumn);
  if (line.output != OutputForm::Json) {
    std::fprintf(stderr, "cluster %s  ring %s  views %s\n", result->cluster_name.c_str(),
                 result->ring_digest.c_str(), result->views_agree ? "agree" : "differ");
  }
  name_faults(line, *result);
  if (line.output != OutputForm::Json && !result->nodes.empty()) {
    const std::string head = "Datacenter: " + result->nodes.front().dc;
    print_line(head + "\n" + std::string(head.size(), '=') +
               "\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving");
  }
  Json json = api::status_json(*result);
  const auto secrets = client.security();  // a node of an earlier version cannot tell
  if (secrets && !secrets->empty()) json["security"] = security_json(*secrets);
  print_answer(line, json, rows, 2);
  name_idle_racks(line, *result);
  if (line.output != OutputForm::Json) {
    for (const auto& text : room_warnings(*result)) std::fprintf(stderr, "%s\n", text.c_str());
    name_progress(client, *result);
    name_waiting(result->waiting);
    for (const std::string& address : result->missed_change) {
      print_note(address + " has missed a change, and has yet to catch up");
    }
    warn_of_purge(result->purge);
    if (secrets) name_secrets(*secrets);
  }
  name_silent(line, result->no_answer);
  return kOk;
}

}  // namespace

void declare_status(Verb& verb) {
  verb.define("Show the state of all nodes, as one node sees it", show_status);
  add_keyspace(verb, "Show the shares of this keyspace [default]");
}

}  // namespace parley::cli
