// `parley doctor`.
#include <algorithm>
#include <cstdio>

#include "api/doctor/diagnosis.h"
#include "api/json/cluster_json.h"
#include "base/text.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/diagnosis_text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

struct DoctorArgs {
  bool all = false;
  std::vector<std::string> ignored;
  std::string clear;

  UsageError check(CommandLine&) {
    if (!clear.empty() && (all || !ignored.empty()))
      return "--clear shows no findings, so it takes neither --all nor --ignore";
    if (!ignored.empty()) ignored = split_list(comma_list(ignored));
    const auto ids = api::doctor::finding_ids();
    for (const std::string& id : ignored) {
      if (std::ranges::count(ids, id) == 0)
        return "no finding has the id '" + id + "'; there are " + comma_list(ids);
    }
    return {};
  }
};

// A node that is no member yet can only tell of itself, so the other endpoints are preferred.
Result<client::Diagnosis> best_diagnosis(client::Client& client, const CommandLine& line) {
  auto first = client.doctor();
  if (!first || first->members > 0 || line.endpoints.size() < 2) return first;
  for (const std::string& endpoint : line.endpoints) {
    const auto one = client_of_one(line, endpoint);
    auto other = one ? (*one)->doctor() : one.error();
    if (!other || other->members == 0) continue;
    for (const client::Finding& finding : first->findings) print_note(finding.summary);
    return other;
  }
  return first;
}

ExitCode clear_finding(client::Client& client, const CommandLine& line, const std::string& id) {
  const auto cleared = client.clear_finding(id);
  if (!cleared) return failed(line, cleared.error());
  const auto& [nodes, missed] = *cleared;
  print_answer_line(line, {{"cleared", nodes}, {"no_answer", missed}},
                    nodes.empty() ? "no node that answered had " + id
                                  : "cleared " + id + " on " + comma_list(nodes));
  if (missed.empty()) return kOk;
  print_note("parley: not confirmed by " + comma_list(missed) +
             ": repeat this when all members serve");
  return kNegative;
}

ExitCode show_diagnosis(client::Client& client, const CommandLine& line, const DoctorArgs& args) {
  if (!args.clear.empty()) return clear_finding(client, line, args.clear);
  auto diagnosis = best_diagnosis(client, line);
  if (!diagnosis) return failed(line, diagnosis.error());
  api::doctor::ignore(*diagnosis, args.ignored);
  if (line.output == OutputForm::Json) {
    print_json(api::diagnosis_json(*diagnosis));
  } else {
    const DiagnosisForm form{terminal_width(), args.all ? 0 : terminal_height(), args.all};
    std::fputs(for_standard_output(diagnosis_text(*diagnosis, form)).c_str(), stdout);
  }
  return diagnosis->is_ok() ? kOk : kNegative;
}

}  // namespace

void declare_doctor(Verb& verb) {
  auto& args = verb.define("Check the cluster, and say what to do about it", show_diagnosis);
  verb.flag("--all", args.all, "Show every finding, with all its nodes and keyspaces");
  verb.option("--ignore", "ID,...", args.ignored, "Leave out the findings with these ids").choices =
      api::doctor::finding_ids();
  verb.option("--clear", "ID", args.clear, "End the finding records_lost on all nodes").choices = {
      "records_lost"};
  verb.footer =
      "It exits with 1 if a finding is critical or a warning, or if --clear misses a\n"
      "member.";
}

}  // namespace parley::cli
