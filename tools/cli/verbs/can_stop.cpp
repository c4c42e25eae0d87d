// `parley can-stop`.
#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "base/text.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/named_nodes.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/stop_facts.h"

namespace parley::cli {
namespace {

// Each check makes every member call all others, so a long wait asks less often.
constexpr Duration kFirstStopPause = 250ms, kMaxStopPause = 4s;

struct CanStopArgs {
  std::vector<std::string> nodes, ignored;
  std::optional<std::string> rack;
  bool wait = false;

  UsageError check(CommandLine&) {
    if (nodes.empty() != rack.has_value()) return "name either the nodes or a --rack";
    if (!ignored.empty()) ignored = split_list(comma_list(ignored));
    return {};
  }
};

Result<std::vector<std::string>> ids_in_rack(const client::ClusterStatus& status,
                                             const std::string& rack) {
  std::vector<std::string> ids;
  std::set<std::string> all, meant;
  for (const client::StatusRow& row : status.nodes) {
    const std::string full = status.dcs.empty() ? row.rack : row.dc + "/" + row.rack;
    all.insert(full);
    if (rack != row.rack && rack != full) continue;
    meant.insert(full);
    ids.push_back(row.node);
  }
  if (meant.size() == 1) return ids;
  if (meant.empty())
    return invalid("there is no rack '" + rack +
                   "'; there are: " + comma_list({all.begin(), all.end()}));
  return invalid("several data centres have a rack '" + rack + "': say which, as in " +
                 *meant.begin());
}

Result<std::vector<std::string>> ids_to_stop(const client::ClusterStatus& status,
                                             const CanStopArgs& args) {
  if (args.rack) return ids_in_rack(status, *args.rack);
  const NamedNodes nodes = nodes_of(status);
  std::vector<std::string> ids;
  for (const std::string& word : args.nodes) {
    const auto found = find_nodes(nodes, word);
    if (!found) return found.error();
    for (const std::size_t i : *found) ids.push_back(nodes[i].node);
  }
  return ids;
}

Result<client::StopVerdict> stop_verdict_by(client::Client& client, const CommandLine& line,
                                            const CanStopArgs& args) {
  const auto status = client.status();
  const auto ids = status ? ids_to_stop(*status, args) : status.error();
  if (!ids) return ids.error();
  const client::StopQuestion question{*ids, args.ignored};
  auto verdict = client.can_stop(question);
  if (!verdict || verdict->reports.size() == status->nodes.size()) return verdict;
  const auto facts = gather_stop_facts(client, line, std::move(verdict->reports));
  if (!facts) return facts.error();
  return api::doctor::judge_stop(*facts, question);
}

// The facts have to come from one node, so each endpoint gets its own client. Only a wrong line or
// login is an error; any other failure means no.
Result<client::StopVerdict> find_stop_verdict(const CommandLine& line, const CanStopArgs& args) {
  client::StopVerdict unknown;
  for (const std::string& endpoint : line.endpoints) {
    client::ClientOptions options = client_options(line);
    options.endpoints = {endpoint};
    if (args.wait) options.timeout = std::min<Duration>(line.timeout, line.verb.timeout);
    const auto client = client::Client::make(std::move(options));
    auto verdict = client ? stop_verdict_by(**client, line, args) : client.error();
    if (verdict) return verdict;
    const Error& error = verdict.error();
    if (error.code == ErrorCode::InvalidArgument || exit_code_of(error.code) == kNotAuthorised)
      return error;
    unknown.reasons.push_back("the state of the cluster is not known: " + error.message);
  }
  return unknown;
}

ExitCode print_stop_verdict(const CommandLine& line, const client::StopVerdict& verdict) {
  std::string text = verdict.can_stop ? "yes: " : "no: ";
  text += verdict.nodes.empty() ? "the nodes" : comma_list(verdict.nodes);
  text += verdict.can_stop ? " can stop" : " cannot stop now";
  for (const std::string& reason : verdict.reasons) text += "\n- " + reason;
  for (const std::string& warning : verdict.warnings) print_note("warning: " + warning);
  print_answer_line(line,
                    {{"can_stop", verdict.can_stop},
                     {"nodes", verdict.nodes},
                     {"reasons", verdict.reasons},
                     {"warnings", verdict.warnings}},
                    text);
  return verdict.can_stop ? kOk : kNegative;
}

ExitCode can_stop(const CommandLine& line, const CanStopArgs& args) {
  const auto end = std::chrono::steady_clock::now() + line.timeout;
  std::vector<std::string> told;
  for (Duration pause = kFirstStopPause;; pause = std::min(2 * pause, kMaxStopPause)) {
    const auto verdict = find_stop_verdict(line, args);
    if (!verdict) return failed(line, verdict.error());
    const Duration left =
        line.timeout_given
            ? std::chrono::duration_cast<Duration>(end - std::chrono::steady_clock::now())
            : pause;
    const bool is_final =
        verdict->can_stop || std::ranges::count(verdict->reasons, api::doctor::kNoOtherNode) > 0;
    if (is_final || !args.wait || left <= 0s) return print_stop_verdict(line, *verdict);
    for (const std::string& reason : verdict->reasons) {
      if (std::ranges::count(told, reason) == 0) print_note("waiting: " + reason);
    }
    told = verdict->reasons;
    std::this_thread::sleep_for(std::min(pause, left));
  }
}

}  // namespace

void declare_can_stop(Verb& verb) {
  auto& args = verb.define("Check that the rest would serve without some nodes", can_stop);
  verb.optional_argument(
      "NODE", args.nodes,
      "The names, addresses or ids of those that are to stop together, or a data centre");
  verb.option("--rack", "RACK", args.rack,
              "Check all nodes of this rack instead, such as r1 or west/r1");
  verb.flag("--wait", args.wait, "Wait for a yes, for as long as --timeout [no limit]");
  verb.option("--ignore", "KEYSPACE", args.ignored,
              "Accept that this keyspace is unavailable meanwhile; may be repeated");
  verb.footer =
      "It exits with 0 if every other node would still serve the default levels and the\n"
      "serial keys of all keyspaces. Otherwise, or if that is not known, it exits\n"
      "with 1. It stops nothing, and reserves nothing.";
}

}  // namespace parley::cli
