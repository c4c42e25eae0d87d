// `parley dc`, with `dc status` and `dc add`.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "api/doctor/dc_status.h"
#include "api/doctor/diagnosis.h"
#include "api/doctor/found.h"
#include "api/json/listed_json.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/dc_factors.h"
#include "tools/cli/verbs/doctor_facts.h"
#include "tools/cli/verbs/topology.h"

namespace parley::cli {
namespace {

struct DcAddArgs {
  std::string name;
  std::optional<std::string> first;

  UsageError check(CommandLine&) const {
    for (const std::string& one : {name, first.value_or(name)}) {
      if (const Status valid = check_dc_name(one); !valid) return valid.error().message;
    }
    return std::nullopt;
  }
};

Rows dc_table(const client::DcStatus& status) {
  constexpr std::size_t kMaxNames = 3;
  Rows rows = {{"DC", "STATE", "UP", "LOAD", "RTT", "HINTS", "BEHIND", "HOME OF"}};
  const bool has_machines =
      std::ranges::any_of(status.dcs, [](const auto& dc) { return dc.machines > 0; });
  if (has_machines) rows.back().emplace_back("NODES");
  for (const client::DcRow& dc : status.dcs) {
    std::vector<std::string> lags;
    lags.reserve(dc.behind.size());
    for (const client::DcLag& lag : dc.behind)
      lags.push_back(api::doctor::lag_text(lag) + " (" + lag.dc + ")");
    const std::string nodes = fmt::format("{}/{}", dc.nodes_up, dc.nodes);
    rows.push_back({dc.name, dc.state,
                    has_machines ? fmt::format("{}/{}", dc.machines_up, dc.machines) : nodes,
                    bytes_text(dc.load_bytes),
                    dc.rtt_ms < 0 ? "-" : fmt::format("{:.1f} ms", dc.rtt_ms),
                    std::to_string(dc.hints), comma_list(lags),
                    dc.home_of.size() > kMaxNames ? fmt::format("{} keyspaces", dc.home_of.size())
                                                  : comma_list(dc.home_of)});
    if (has_machines) rows.back().push_back(nodes);
  }
  return rows;
}

void name_broken_links(client::Client& client) {
  const auto status = client.status();
  if (!status) return print_note("links were not checked: " + status.error().message);
  for (const client::Finding& finding : api::doctor::diagnose(facts_of_status(*status)).findings) {
    if (finding.id == "link_broken") print_note(finding.summary);
  }
}

ExitCode show_dcs(client::Client& client, const CommandLine& line) {
  const auto status = client.dc_status();
  if (!status) return failed(line, status.error());
  const auto change = client.ring_change();
  const bool changes = change && change->kind != client::RingChangeKind::None;
  if (line.output == OutputForm::Json) {
    Json json = api::listed_json(*status, {.first = {"dcs"}});
    json["change"] = changes ? change_json(*change) : Json();
    print_json(json);
  } else if (status->dcs.empty()) {
    print_note("the cluster has no data centres; to begin: parley dc add NAME --first NAME");
  } else if (line.output == OutputForm::Raw) {
    for (const client::DcRow& dc : status->dcs) print_line(dc.name);
  } else {
    print_table(dc_table(*status));
    print_note("as a node in " + status->seen_from + " sees it");
    if (changes) print_note(progress_text(*change) + "; " + change->state);
    name_broken_links(client);
    name_silent(line, status->no_answer);
  }
  return kOk;
}

// Labels that name neither centre do not stop the command, but may still stand for two sites.
void note_mixed_labels(const client::ClusterStatus& before) {
  std::map<std::string, std::vector<std::string>> by_label;
  for (const client::StatusRow& row : before.nodes) {
    if (row.seat <= 1) by_label[row.dc].push_back(row.name.empty() ? row.address : row.name);
  }
  if (!before.dcs.empty() || by_label.size() < 2) return;
  std::string text = "the members had different labels, and are in one centre now: ";
  for (const auto& [label, nodes] : by_label)
    text += "--dc " + label + " on " + api::doctor::some_of(nodes) + "; ";
  print_note(text + "if some are at another site, decommission those and start them again empty");
}

ExitCode dc_add(client::Client& client, const CommandLine& line, const DcAddArgs& args) {
  const auto before = args.first ? client.status() : client::ClusterStatus();
  if (const Status added = client.add_dc(args.name, args.first.value_or("")); !added) {
    Error error = added.error();
    if (exit_code_of(error.code) == kUnknown) error.message += "; to be sure, repeat it";
    return fail_change(line, error);
  }
  if (before) note_mixed_labels(*before);
  if (args.first)
    print_note("the present members form " + *args.first + ", and nodes that join them need --dc " +
               *args.first);
  print_note("start the new nodes with --dc " + args.name +
             ", and then give them replicas with parley keyspace alter --rf");
  return print_answer_line(line, {{"outcome", "added"}, {"dc", args.name}}, "added " + args.name);
}

}  // namespace

void declare_dc(Verb& verb) { verb.define("Show, add or remove data centres", show_dcs); }

void declare_dc_status(Verb& verb) {
  verb.define("Show each data centre, and how far it is behind", show_dcs);
}

void declare_dc_add(Verb& verb) {
  auto& args = verb.define("Let the nodes of a new data centre join", dc_add);
  verb.argument("NAME", args.name, "The name of the new data centre");
  verb.option("--first", "NAME", args.first,
              "Name the centre of the present members; only the first call needs this");
  verb.footer = "Example:\n  parley dc add west --first east";
}

}  // namespace parley::cli
