// `parley topology`: what changes, how far it is, how to take it back, and what there was.
#include "tools/cli/verbs/topology.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <thread>
#include <utility>

#include "api/json/listed_json.h"
#include "base/print_stderr.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/machine_lists.h"

namespace parley::cli {
namespace {

using client::RingChange;
using client::RingChangeKind;
using client::RingEventKind;
using client::RingWord;

constexpr std::size_t kRemovalsMost = 64;  // that are taken back at once

const char* to_text(RingChangeKind kind) {
  switch (kind) {
    case RingChangeKind::None: return "none";
    case RingChangeKind::Join: return "join";
    case RingChangeKind::Leave: return "leave";
    case RingChangeKind::Removal: return "removal";
    case RingChangeKind::Shift: return "shift";
    case RingChangeKind::Rebuild: return "rebuild";
    case RingChangeKind::Factor: return "factor";
    case RingChangeKind::Racks: return "racks";
  }
  return "?";
}

const char* what_happens(RingChangeKind kind) {
  switch (kind) {
    case RingChangeKind::Factor:
    case RingChangeKind::None: return "";
    case RingChangeKind::Join: return " joins the cluster";
    case RingChangeKind::Leave: return " leaves the cluster";
    case RingChangeKind::Removal: return " is being removed";
    case RingChangeKind::Shift: return " is getting another share of the keys, or another rack";
    case RingChangeKind::Racks: return "racks are being turned on";
    case RingChangeKind::Rebuild: return " fetches what its disk lacks";
  }
  return "";
}

std::string addresses_of(const RingChange& change) {
  std::string text;
  for (const auto& node : change.nodes) text += (text.empty() ? "" : ", ") + node.address;
  return text;
}

Json factor_json(const RingChange& change) {
  if (change.keyspace.empty()) return nullptr;
  return {{"keyspace", change.keyspace}, {"before", change.factor}, {"after", change.factor_after}};
}

Json changing_json(const RingChange& change) {
  Json rows = Json::array();
  for (const auto& one : change.nodes)
    rows.push_back({{"address", one.address}, {"node", one.node}});
  return rows;
}

const char* to_text(RingEventKind what) {
  switch (what) {
    case RingEventKind::Joined: return "joined";
    case RingEventKind::Left: return "left";
    case RingEventKind::Removed: return "removed";
    case RingEventKind::Shifted: return "shifted";
  }
  return "?";
}

std::string percent_of(double share) { return fmt::format("{:.1f}%", share * 100); }

std::string time_text(std::int64_t unix_millis) {
  const auto seconds = static_cast<std::time_t>(unix_millis / 1000);
  return fmt::format("{:%Y-%m-%d %H:%M:%S}", fmt::gmtime(seconds));
}

void print_change(const RingChange& change) {
  print_line(progress_text(change));
  Rows rows = {{"ADDRESS", "GAINS", "COPIED", "HAS ALL"}};
  for (const auto& row : change.rows) {
    rows.push_back(
        {row.address, percent_of(row.gains), percent_of(row.copied), row.has_all ? "yes" : "no"});
  }
  if (rows.size() > 1) print_table(rows);
  print_stderr("%s\n", change.state.c_str());
  if (change.can_end) print_stderr("to take it back: parley topology abort\n");
}

ExitCode print_taken_back(const CommandLine& line, const RingChange& change,
                          const std::string& text) {
  return print_answer_line(line,
                           {{"outcome", "taken back"},
                            {"kind", to_text(change.kind)},
                            {"address", change.address},
                            {"node", change.node},
                            {"changing", changing_json(change)},
                            {"factor", factor_json(change)}},
                           text);
}

std::string replicas_text(const std::vector<client::DcFactor>& factors,
                          const std::vector<std::string>& homes) {
  return factors_text(factors) + " (home " + client::dcs_text(homes) + ")";
}

client::KeyspaceSettings settings_before(const RingChange& change) {
  if (change.factors.empty()) return {change.factor};
  client::KeyspaceSettings out{.factors = change.factors, .homes = change.homes};
  for (const client::DcFactor& later : change.later_factors) {
    if (factor_in(change.factors, later.dc) == 0) out.factors.push_back({later.dc, 0});
  }
  return out;
}

ExitCode abort_dc(client::Client& client, const CommandLine& line, const RingChange& change) {
  const auto kept = client.remove_dc({change.dc, client::DcAction::Abort});
  if (!kept) return fail_change(line, kept.error());
  return print_taken_back(line, change, "the data centre " + change.dc + " stays in the cluster");
}

ExitCode abort_factor(client::Client& client, const CommandLine& line, const RingChange& change) {
  const auto back = client.alter_keyspace(change.keyspace, settings_before(change));
  if (!back) return fail_change(line, back.error());
  const char* does = back->later_factor == 0 ? "keeps" : "had just changed, and goes back to";
  const std::string before = change.factors.empty() ? fmt::format("the factor {}", change.factor)
                                                    : replicas_text(change.factors, change.homes);
  return print_taken_back(line, change,
                          fmt::format("the keyspace '{}' {} {}", change.keyspace, does, before));
}

ExitCode topology_status(client::Client& client, const CommandLine& line) {
  const auto change = client.ring_change();
  if (!change) return failed(line, change.error());
  const auto status = client.status();
  if (!status) return failed(line, status.error());
  if (line.output == OutputForm::Json) {
    Json json = change_json(*change);
    json["waiting"] = api::waiting_json(status->waiting);
    print_json(json);
    return kOk;
  }
  name_silent(line, change->no_answer);
  if (change->kind == RingChangeKind::None) {
    print_line("nothing changes at the moment");
  } else {
    print_change(*change);
  }
  name_waiting(status->waiting);
  return kOk;
}

// A node that has just come cannot heed an order at once.
Result<client::RingPlan> order(client::Client& client, const CommandLine& line,
                               const client::RingOrder& order) {
  const auto until = std::chrono::steady_clock::now() + line.timeout;
  for (std::string told;;) {
    auto plan = client.change_ring(order);
    const bool waits = !plan && plan.error().code == ErrorCode::NotReady;
    if (!waits || std::chrono::steady_clock::now() >= until) return plan;
    if (std::exchange(told, plan.error().message) != plan.error().message)
      print_note("waiting: " + told);
    std::this_thread::sleep_for(
        std::chrono::milliseconds(std::clamp<std::int64_t>(plan.error().retry_after_ms, 100, 500)));
  }
}

ExitCode topology_abort(client::Client& client, const CommandLine& line) {
  const auto change = client.ring_change();
  if (!change) return failed_order(line, change.error());
  const RingChangeKind kind = change->kind;
  if (kind == RingChangeKind::None || kind == RingChangeKind::Rebuild) {
    fail(line, {ErrorCode::NotFound, "nothing changes at the moment that could be taken back"});
    return kNegative;
  }
  if (!change->dc.empty()) return abort_dc(client, line, *change);
  if (kind == RingChangeKind::Factor) return abort_factor(client, line, *change);
  if (kind == RingChangeKind::Racks) {
    const auto aborted = order(client, line, {RingWord::AbortRacks, {}, {}});
    return aborted ? print_taken_back(line, *change, "racks stay off")
                   : fail_change(line, aborted.error());
  }
  const bool joins = kind == RingChangeKind::Join;
  client::RingOrder back{RingWord::Undo, {change->node}, {}};
  if (kind == RingChangeKind::Removal) back.word = RingWord::Keep;
  auto plan = order(client, line, back);
  for (const auto& other : change->nodes) {
    if (!plan || !joins || other.node == change->node) continue;
    // One order ends the joins of all nodes of a machine.
    auto next = order(client, line, {RingWord::Undo, {other.node}, {}});
    if (next || next.error().code != ErrorCode::NotFound) plan = std::move(next);
  }
  // Of several lost nodes one is removed after the other.
  for (std::size_t left = kRemovalsMost; plan && kind == RingChangeKind::Removal && left > 0;
       --left) {
    const auto next = client.ring_change();
    if (!next) {
      plan = next.error();
      break;
    }
    if (next->kind != RingChangeKind::Removal) break;
    back.nodes = {next->node};
    plan = order(client, line, back);
  }
  if (!plan) {
    Error error = plan.error();
    if (kind == RingChangeKind::Removal && error.code == ErrorCode::Refused) {
      error.message += ". To keep others that are to be removed: parley remove NODE --abort";
    }
    return fail_change(line, error);
  }
  if (change->nodes.size() > 1) {
    const char* what = joins ? " do not join; their processes end" : " stay as they were";
    return print_taken_back(line, *change, addresses_of(*change) + what);
  }
  const char* what = joins ? " does not join; its process ends" : " stays as it was";
  return print_taken_back(line, *change, change->address + what);
}

ExitCode topology_history(client::Client& client, const CommandLine& line,
                          const NodeListArgs& args) {
  const auto history = client.ring_history();
  if (!history) return failed(line, history.error());
  if (line.output == OutputForm::Json) {
    Json rows = Json::array();
    for (const auto& event : history->rows) {
      rows.push_back(api::listed_json(event));
      rows.back()["what"] = to_text(event.what);
    }
    print_json({{"changes", std::move(rows)}, {"no_answer", history->no_answer}});
    return kOk;
  }
  name_silent(line, history->no_answer);
  Rows rows = {{"TIME (UTC)", "ADDRESS", "WHAT", "VNODES", "RACK", "NODES", "RING"}};
  for (const auto& event : args.shown(history->rows)) {
    rows.push_back({time_text(event.at_ms), event.address, to_text(event.what),
                    std::to_string(event.vnodes), event.rack, std::to_string(event.nodes),
                    event.ring_digest});
  }
  print_table(rows);
  return kOk;
}

}  // namespace

Json change_json(const RingChange& change) {
  Json out = api::listed_json(change, {.renamed = {{"is_last", "is_last_step"},
                                                   {"can_end", "can_be_taken_back"},
                                                   {"rows", "nodes"},
                                                   {"nodes", "changing"}},
                                       .omitted = {"keyspace", "factor_after", "has_layout"}});
  out["kind"] = to_text(change.kind);
  out["changing"] = changing_json(change);
  out["factor"] = factor_json(change);
  return out;
}

std::string change_headline(const RingChange& change) {
  if (!change.dc.empty()) return "the data centre " + change.dc + " is being removed";
  if (!change.factors.empty()) {
    return fmt::format("the keyspace '{}' changes from {} to {}", change.keyspace,
                       replicas_text(change.factors, change.homes),
                       replicas_text(change.later_factors, change.later_homes));
  }
  if (change.kind == RingChangeKind::Factor) {
    return fmt::format("the keyspace '{}' changes its factor from {} to {}", change.keyspace,
                       change.factor, change.factor_after);
  }
  if (change.nodes.size() < 2) return change.address + what_happens(change.kind);
  if (change.kind == RingChangeKind::Shift)
    return addresses_of(change) + " are getting other shares of the keys";
  return addresses_of(change) +
         (change.kind == RingChangeKind::Join ? " join the cluster" : " are being removed");
}

std::string progress_text(const RingChange& change) {
  std::string text = change_headline(change) +
                     (change.knows_progress() ? ": " + percent_of(change.copied) + " copied" : "");
  if (change.left_ms >= 0) text += ", about " + span_text(change.left_ms) + " left";
  return text;
}

void declare_topology(Verb& verb) {
  verb.define_family("Plan, watch or cancel changes of the ring");
}

void declare_topology_status(Verb& verb) {
  verb.define("Show the current change, its progress and the time left", topology_status);
}

void declare_topology_abort(Verb& verb) {
  verb.define("Cancel the change that is under way", topology_abort);
}

void declare_topology_history(Verb& verb) {
  auto& args = verb.define("List the nodes that joined, left or moved, and when", topology_history);
  verb.flag("--all-nodes", args.all_nodes, kAllNodesHelp);
}

}  // namespace parley::cli
