// `parley status`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "api/doctor/diagnosis.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/verbs/doctor_facts.h"
#include "tools/cli/verbs/topology.h"

namespace parley::cli {
namespace {

// The column comes last, so that scripts find the others where they are without names.
void add_names(Rows& rows, const std::vector<client::StatusRow>& nodes, bool has_dcs) {
  if (std::ranges::all_of(nodes, [](const auto& node) { return node.name.empty(); })) return;
  rows.front().emplace_back("Name");
  for (std::size_t i = 0; i < nodes.size(); ++i)
    rows[i + 1].push_back(nodes[i].name.empty() ? "-" : full_name(nodes[i], has_dcs));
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

// The findings that the status has the facts for, apart from what it shows in other ways.
void name_findings(client::Client& client, const client::ClusterStatus& status) {
  api::doctor::Facts facts = facts_of_status(status);
  // A node of the first release cannot tell of changes, which is no error.
  if (auto change = client.ring_change()) facts.change = std::move(*change);
  if (facts.change.kind != client::RingChangeKind::None)
    print_note(progress_text(facts.change) + "; " + facts.change.state);
  client::Diagnosis diagnosis = api::doctor::diagnose(facts);
  const bool is_ok = diagnosis.is_ok();
  api::doctor::ignore(diagnosis, {"member_down", "member_silent", "change_waits", "change_running",
                                  "single_node", "not_checked", "dc_majority"});
  for (const client::Finding& finding : diagnosis.findings) print_note(finding.summary);
  if (!is_ok || !diagnosis.findings.empty()) print_note("`parley doctor` tells what to do");
}

// Members may have different certificates, of which the first to expire matters.
void name_certificate(const client::ClusterStatus& status) {
  std::uint64_t first = UINT64_MAX;
  for (const auto& node : status.nodes) {
    if (node.certificate_expires_ms != 0) first = std::min(first, node.certificate_expires_ms);
  }
  if (first != UINT64_MAX)
    print_note("earliest expiry of a certificate: " +
               rfc3339_text({static_cast<std::int64_t>(first)}));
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

// `rows` has a head, and a row for each node. Without centres, labels do not part the nodes.
void print_by_dc(const client::ClusterStatus& status, const Rows& rows) {
  Rows part = {rows.front()};
  for (std::size_t i = 0; i < status.nodes.size(); ++i) {
    part.push_back(rows[i + 1]);
    const std::string& dc = status.nodes[status.dcs.empty() ? 0 : i].dc;
    const bool is_last = i + 1 == status.nodes.size();
    if (!is_last && (status.dcs.empty() || status.nodes[i + 1].dc == dc)) continue;
    const std::string head = "Datacenter: " + dc;
    print_line(head + "\n" + std::string(head.size(), '=') +
               "\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving");
    print_table(part, 2);
    if (!is_last) print_line("");
    part.resize(1);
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
  add_names(rows, result->nodes, !result->dcs.empty());
  constexpr std::size_t kIdColumn = 6;
  shorten_ids(rows, kIdColumn);
  if (line.output != OutputForm::Json) {
    std::fprintf(stderr, "cluster %s  ring %s  views %s\n", result->cluster_name.c_str(),
                 result->ring_digest.c_str(), result->views_agree ? "agree" : "differ");
  }
  Json json = api::status_json(*result);
  const auto secrets = client.security();  // a node of an earlier version cannot tell
  if (secrets && !secrets->empty()) json["security"] = security_json(*secrets);
  if (line.output == OutputForm::Json) {
    print_json(json);
  } else {
    print_by_dc(*result, rows);
    name_findings(client, *result);
    name_certificate(*result);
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
