// `parley dc remove`: shows what the removal of a data centre means, begins it with --yes, and
// waits.
#include <fmt/format.h>

#include <algorithm>

#include "api/doctor/dc_status.h"
#include "api/json/listed_json.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/plain_command.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/dc_factors.h"
#include "tools/cli/verbs/keyspace.h"
#include "tools/cli/verbs/machine_lists.h"
#include "tools/cli/verbs/real_copies.h"

namespace parley::cli {
namespace {

using client::DcAction;
using client::DcPlan;

struct DcRemoveArgs {
  client::DcRemoval removal;
  bool aborts = false, no_wait = false;

  UsageError check(CommandLine& line) {
    line.writes = line.yes || aborts;
    if (no_wait && (!line.yes || aborts)) return "--no-wait goes with --yes";
    if (const Status valid = check_dc_name(removal.dc); !valid) return valid.error().message;
    const auto homes = parse_dc_names(removal.homes);
    if (!homes) return "--home: " + homes.error().message;
    removal.homes = *homes;
    removal.action = aborts ? DcAction::Abort : line.yes ? DcAction::Begin : DcAction::Plan;
    return std::nullopt;
  }
};

// How old the writes can be that have not left the centre.
std::string unsent_writes_text(client::Client& client, const std::string& dc) {
  const auto status = client.dc_status();
  std::string text;
  if (!status) return text;
  for (const client::DcRow& other : status->dcs) {
    const auto lag = std::ranges::find(other.behind, dc, &client::DcLag::dc);
    if (lag != other.behind.end())
      text += fmt::format("; {} is {} behind it", other.name, api::doctor::lag_text(*lag));
  }
  return text;
}

std::vector<std::string> dc_removal_warnings(client::Client& client, const DcPlan& plan) {
  std::vector<std::string> out, only_here, home_here, two_homes;
  for (const client::KeyspaceInfo& one : plan.keyspaces) {
    const std::string name = "'" + one.name + (one.dropped_at_ms != 0 ? "' (in the trash)" : "'");
    if (one.factors.size() == 1)
      only_here.push_back(name);
    else if (one.homes == std::vector{plan.dc})
      home_here.push_back(name);
    if (one.later_homes.size() == 2) two_homes.push_back(name);
  }
  if (!two_homes.empty())
    out.push_back("in " + comma_list(two_homes) + ": two homes remain, and quorum needs both");
  if (plan.down.empty()) return out;
  const bool is_lost = plan.down == plan.nodes;
  out.push_back(is_lost ? "writes that have not left " + plan.dc + " are lost" +
                              unsent_writes_text(client, plan.dc)
                        : "writes that have reached only " + comma_list(plan.down) + " are lost");
  if (!only_here.empty()) {
    out.push_back("in " + comma_list(only_here) + ": no other centre has replicas, so " +
                  (is_lost ? "all keys are lost" : "keys without a replica that is up are lost"));
  }
  if (!home_here.empty()) {
    out.push_back("in " + comma_list(home_here) +
                  ": it is the only home, so writes at quorum may be among those lost, a lock may "
                  "get a second holder, and ids may repeat");
  }
  out.push_back(comma_list(plan.down) +
                " must be stopped first, and can come back only empty: nodes that are only cut off "
                "go on serving, and what they acknowledge is lost");
  return out;
}

struct DcReport {
  DcPlan plan;
  std::vector<std::string> warnings = {};
  CopiesByDc copies = {};  // afterwards, by the id of the keyspace

  std::vector<client::DcFactor> later_copies(const client::KeyspaceInfo& keyspace) const {
    const auto found = copies.find(keyspace.id);
    return found == copies.end() ? std::vector<client::DcFactor>() : found->second;
  }

  Json json(const char* outcome) const {
    Json out = api::listed_json(plan, {.first = {"outcome"}, .omitted = {"is_over"}});
    out["outcome"] = outcome;
    out["keyspaces"] = Json::array();
    for (const client::KeyspaceInfo& one : plan.keyspaces) {
      out["keyspaces"].push_back({{"keyspace", one.name},
                                  {"in_trash", one.dropped_at_ms != 0},
                                  {"factors", api::field_json(one.factors)},
                                  {"homes", one.homes},
                                  {"later_factors", api::field_json(one.later_factors)},
                                  {"later_homes", one.later_homes},
                                  {"later_copies", api::field_json(later_copies(one))}});
    }
    out["warnings"] = warnings;
    return out;
  }
  ExitCode print(const CommandLine& line, const char* outcome, const std::string& what) const {
    return print_answer_line(line, json(outcome), "the data centre " + plan.dc + " " + what);
  }
};

DcReport dc_report(client::Client& client, const DcPlan& plan) {
  DcReport report{plan, dc_removal_warnings(client, plan)};
  auto status = client.status();
  if (!status) {
    report.warnings.push_back(unknown_copies_text(status.error()));
    return report;
  }
  std::erase(status->dcs, plan.dc);
  std::map<std::string, client::KeyspaceSettings> placed;
  for (const client::KeyspaceInfo& one : plan.keyspaces) {
    if (one.later_factor == 0) continue;
    report.copies[one.id] = real_copies(*status, final_placement(one));
    if (one.dropped_at_ms == 0) placed[one.name] = final_placement(one);
  }
  for (const std::string& warning : placement_warnings(*status, placed))
    report.warnings.push_back("afterwards, " + warning);
  return report;
}

// A plan that promises no loss must not begin with one, should a node fail meanwhile.
std::string dc_removal_command(const client::DcRemoval& removal, const DcPlan& plan) {
  std::vector<std::string> options{"--yes"};
  if (!removal.homes.empty())
    options.insert(options.end(), {"--home", client::dcs_text(removal.homes)});
  if (removal.accepts_loss) options.emplace_back("--accept-loss");
  if (plan.down.empty() && !plan.nodes.empty()) options.emplace_back("--if-up");
  return plain_command("dc remove", {plan.dc}, options);
}

void print_dc_plan(const client::DcRemoval& removal, const DcReport& report) {
  const DcPlan& plan = report.plan;
  Rows rows = {{"KEYSPACE", "RF", "HOME", "RF AFTER", "HOME AFTER", "COPIES AFTER"}};
  for (const client::KeyspaceInfo& one : plan.keyspaces) {
    const bool remains = one.later_factor != 0;
    rows.push_back({one.name + (one.dropped_at_ms != 0 ? " (trash)" : ""),
                    factors_text(one.factors), client::dcs_text(one.homes),
                    remains ? factors_text(one.later_factors) : "-",
                    remains ? client::dcs_text(one.later_homes) : "-",
                    factors_text(report.later_copies(one))});
  }
  if (rows.size() > 1) print_table(rows);
  if (plan.down.empty() && !plan.nodes.empty())
    print_note("its nodes hand over their data and exit, so move its clients first: " +
               comma_list(machine_addresses(plan.nodes)));
  std::ranges::for_each(report.warnings, print_note);
  if (!plan.state.empty()) {
    print_note(plan.dc + " is being removed: " + plan.state);
    return print_note("to end that: " + plain_command("dc remove", {plan.dc}, {"--abort"}));
  }
  if (!plan.obstacle.empty()) return print_note("it cannot begin: " + plan.obstacle);
  print_note("nothing has begun; to begin: " + dc_removal_command(removal, plan));
}

ExitCode wait_for_dc_removal(client::Client& client, const CommandLine& line, DcReport report) {
  constexpr int kMaxIdleAnswers = 10;  // the node that answers may not have heard of it yet
  const std::string dc = report.plan.dc, goes_on = dc + " is still being removed";
  ChangeWait wait(line, dc, goes_on);
  for (int idle = 0; !ChangeWait::is_interrupted();) {
    const auto plan = client.remove_dc({dc});
    if (!plan && plan.error().code == ErrorCode::NotFound) {
      report.plan.state.clear();
      return report.print(line, "removed", "is removed");
    }
    idle = plan && plan->state.empty() ? idle + 1 : 0;
    if (idle > kMaxIdleAnswers)
      return fail_change(line, {ErrorCode::Refused, dc + " stays: somebody has ended its removal"});
    const auto ended = plan ? wait.pause(change_progress(client)) : wait.pause(plan.error());
    if (ended) return *ended;
  }
  print_note("parley: interrupted; " + goes_on +
             ". To watch it: parley dc status; to end that: parley topology abort");
  return kInterrupted;
}

ExitCode begin_dc_removal(client::Client& client, const CommandLine& line, const DcRemoveArgs& args,
                          DcReport report) {
  const auto others = args.no_wait ? nullptr : client_of_all(client, line, report.plan.dc);
  const auto begun = client.remove_dc(args.removal);
  // An attempt whose answer was lost may have removed it.
  if (begun ? begun->is_over
            : begun.error().code == ErrorCode::NotFound && report.plan.obstacle.empty())
    return report.print(line, "removed", "is removed");
  if (!begun) {
    Error error = begun.error();
    if (exit_code_of(error.code) == kUnknown)
      error.message += "; parley dc status shows whether it has begun";
    return fail_change(line, error);
  }
  if (begun->down != report.plan.down) report = dc_report(client, *begun);
  report.plan = *begun;
  std::ranges::for_each(report.warnings, print_note);
  if (others == nullptr) return report.print(line, "begun", "is being removed");
  return wait_for_dc_removal(*others, line, std::move(report));
}

ExitCode dc_remove(client::Client& client, const CommandLine& line, const DcRemoveArgs& args) {
  if (args.aborts) {
    const auto kept = client.remove_dc(args.removal);
    if (!kept) return fail_change(line, kept.error());
    return DcReport{{kept->dc, kept->nodes, kept->down}}.print(line, "stays",
                                                               "stays in the cluster");
  }
  client::DcRemoval question = args.removal;
  question.action = DcAction::Plan;
  const auto plan = client.remove_dc(question);
  if (!plan) return failed(line, plan.error());
  const DcReport report = dc_report(client, *plan);
  if (line.yes) return begin_dc_removal(client, line, args, report);
  if (line.output == OutputForm::Json)
    print_json(report.json("planned"));
  else
    print_dc_plan(args.removal, report);
  return kOk;
}

}  // namespace

void declare_dc_remove(Verb& verb) {
  auto& args = verb.define("Take a running or lost data centre out of the cluster", dc_remove);
  verb.argument("NAME", args.removal.dc, "The name of the data centre");
  verb.option("--home", "DCS", args.removal.homes,
              "Let these centres take its place wherever it is a home");
  verb.flag("--accept-loss", args.removal.accepts_loss,
            "Give up the keys that have replicas only on its lost nodes");
  verb.flag("--if-up", args.removal.only_if_up,
            "Start only if all its nodes are up, so that nothing is lost");
  verb.flag("--no-wait", args.no_wait, "Start the change and return at once; this needs --yes");
  verb.flag("--abort", args.aborts, "Cancel the change, so that the centre stays");
  verb.footer = "Without --yes, the change is only shown as a plan, and does not start.";
}

}  // namespace parley::cli
