// `parley status`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "api/doctor/diagnosis.h"
#include "api/schema/machine_rows.h"
#include "base/print_stderr.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/verbs/doctor_facts.h"
#include "tools/cli/verbs/topology.h"

namespace parley::cli {
namespace {

struct StatusArgs {
  bool nodes = false;
};

// A machine, or one of its nodes below it.
struct StatusLine {
  const client::MachineRow* machine;
  const client::StatusRow* row;
};
using StatusLines = std::vector<StatusLine>;

StatusLines status_lines(const std::vector<client::MachineRow>& machines, bool all_nodes) {
  StatusLines out;
  for (const client::MachineRow& machine : machines) {
    out.push_back({&machine, &machine.total});
    if (machine.nodes.size() == 1 || (!all_nodes && machine.is_uniform())) continue;
    for (const client::StatusRow* node : machine.nodes) out.push_back({&machine, node});
  }
  return out;
}

// Optional columns come last, so that scripts find the others where they are without them.
Rows status_table(const client::ClusterStatus& status, const StatusLines& lines) {
  const bool has_names =
      std::ranges::any_of(status.nodes, [](const auto& node) { return !node.name.empty(); });
  const bool has_seats = shares_machines(status);
  Rows rows = {{"--", "Address", "Load", "Tokens", "Owns", "Hints-for", "Host ID", "Rack", "Free"}};
  if (has_names) rows.back().emplace_back("Name");
  if (has_seats) rows.back().emplace_back("Nodes");
  for (const auto& [machine, row] : lines) {
    const bool is_node = row->seat != 0;
    rows.push_back({(is_node ? "  " : "") + row->status,
                    is_node ? to_text(Endpoint{row->address, row->peer_port}) : row->address,
                    bytes_text(row->load_bytes), std::to_string(row->tokens),
                    fmt::format("{:.1f}%", row->owns * 100), std::to_string(row->hints_for),
                    row->node, row->rack, is_node ? "-" : free_text(*row)});
    if (has_names)
      rows.back().push_back(row->name.empty() ? "-" : seat_name(*row, !status.dcs.empty()));
    if (!has_seats) continue;
    rows.back().push_back(is_node
                              ? fmt::format("#{}", row->seat)
                              : fmt::format("{}/{}", machine->nodes_up(), machine->nodes.size()));
  }
  return rows;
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
  if (auto change = client.ring_change()) facts.change = std::move(*change);
  if (facts.change.kind != client::RingChangeKind::None)
    print_note(progress_text(facts.change) + "; " + facts.change.state);
  client::Diagnosis diagnosis = api::doctor::diagnose(facts);
  const bool is_ok = diagnosis.is_ok();
  api::doctor::ignore(diagnosis, {"member_down", "member_silent", "change_waits", "change_running",
                                  "single_node", "dc_majority", "seeds_missing"});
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

// A machine's address stands for its nodes if all of them are listed.
std::vector<std::string> machine_addresses(std::vector<std::string> addresses,
                                           const std::vector<client::MachineRow>& machines) {
  const auto is_listed = [&addresses](const client::StatusRow* node) {
    return std::ranges::count(addresses, node_address(*node)) > 0;
  };
  for (const client::MachineRow& machine : machines) {
    if (!std::ranges::all_of(machine.nodes, is_listed)) continue;
    for (std::size_t i = 1; i < machine.nodes.size(); ++i)
      std::erase(addresses, node_address(*machine.nodes[i]));
  }
  return addresses;
}

void name_secrets(const std::vector<client::NodeSecurity>& nodes,
                  const std::vector<client::MachineRow>& machines) {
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
    const std::string where =
        by_state.size() == 1 ? "all nodes" : comma_list(machine_addresses(addresses, machines));
    print_stderr("%s: %s\n", state.c_str(), where.c_str());
  }
}

// `rows` has a head, and a row for each line. Without centres, labels do not part the nodes.
void print_by_dc(const client::ClusterStatus& status, const StatusLines& lines, const Rows& rows) {
  Rows part = {rows.front()};
  for (std::size_t i = 0; i < lines.size(); ++i) {
    part.push_back(rows[i + 1]);
    const std::string& dc = lines[status.dcs.empty() ? 0 : i].machine->total.dc;
    const bool is_last = i + 1 == lines.size();
    if (!is_last && (status.dcs.empty() || lines[i + 1].machine->total.dc == dc)) continue;
    const std::string head = "Datacenter: " + dc;
    print_line(head + "\n" + std::string(head.size(), '=') +
               "\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving");
    print_table(part, 2);
    if (!is_last) print_line("");
    part.resize(1);
  }
}

ExitCode show_status(client::Client& client, const CommandLine& line, const StatusArgs& args) {
  const auto result = client.status(line.keyspace);
  if (!result.ok()) return failed(line, result.error());
  const std::vector<client::MachineRow> machines = machines_of(*result);
  const StatusLines lines = status_lines(machines, args.nodes);
  Rows rows = status_table(*result, lines);
  constexpr std::size_t kIdColumn = 6;
  shorten_ids(rows, kIdColumn);
  if (line.output != OutputForm::Json) {
    print_stderr("cluster %s  ring %s  views %s\n", result->cluster_name.c_str(),
                 result->ring_digest.c_str(), result->views_agree ? "agree" : "differ");
  }
  Json json = api::status_json(*result);
  const auto secrets = client.security();
  if (secrets && !secrets->empty()) json["security"] = security_json(*secrets);
  if (line.output == OutputForm::Json) {
    print_json(json);
  } else {
    print_by_dc(*result, lines, rows);
    name_findings(client, *result);
    name_certificate(*result);
    if (secrets) name_secrets(*secrets, machines);
  }
  name_silent(line, machine_addresses(result->no_answer, machines));
  return kOk;
}

}  // namespace

void declare_status(Verb& verb) {
  auto& args = verb.define("Show the state of all nodes, as one node sees it", show_status);
  verb.flag("--all-nodes", args.nodes, "List the nodes of each machine, even if none differs");
  add_keyspace(verb, "Show the shares of this keyspace [default]");
}

}  // namespace parley::cli
