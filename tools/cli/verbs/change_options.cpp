#include "tools/cli/verbs/change_options.h"

#include <CLI/CLI.hpp>

#include <initializer_list>
#include <vector>

#include "base/text.h"

namespace parley::cli {
namespace {

std::string check_rack(const std::string& text) {
  return is_name(text) ? "" : "a rack is named by 1 to 64 letters, digits, '-', '_' or '.'";
}

constexpr const char* kNodeDoc = "Its address or node id";

// The same words show a plan under `topology plan`, and begin it elsewhere.
std::vector<CLI::App*> declare_changes(CLI::App& app, ChangeWords& words) {
  CLI::App* leave = app.add_subcommand("decommission", "A node leaves the cluster for good");
  CLI::App* remove = app.add_subcommand("remove", "The same of nodes that are lost");
  CLI::App* recover = app.add_subcommand("recover", "The same where a majority is lost");
  CLI::App* weight = app.add_subcommand("weight", "A node gets more of the keys, or fewer");
  CLI::App* rack = app.add_subcommand("rack", "A node is in another rack now");
  for (CLI::App* verb : {leave, weight, rack}) {
    verb->add_option("NODE", words.node, kNodeDoc)->required()->type_name("");
  }
  for (CLI::App* verb : {remove, recover}) {
    verb->add_option("NODE", words.lost, "Their addresses or node ids")->required()->type_name("");
  }
  weight->add_option("VNODES", words.vnodes, "How many virtual nodes it is to have; 64 is usual")
      ->required()
      ->type_name("N");
  rack->add_option("RACK", words.rack, "Which one")->required()->type_name("")->check(check_rack);
  return {leave, remove, recover, weight, rack};
}

}  // namespace

void declare_change_verbs(CLI::App& app, ChangeWords& words) {
  for (CLI::App* verb : declare_changes(app, words)) {
    verb->description(verb->get_description() + "; without --yes: what that means");
    verb->add_flag("--no-wait", words.no_wait, "With --yes: only begin");
    verb->add_option("--ring", words.ring, "With --yes: only if the ring is still that of the plan")
        ->type_name("RING");
    const bool stays = verb->get_name() != "weight" && verb->get_name() != "rack";
    if (stays) verb->add_flag("--abort", words.aborts, "It stays after all");
  }
  CLI::App* topology =
      app.add_subcommand("topology", "How the cluster changes: nodes that come, go or shift");
  topology->require_subcommand(1);
  topology->add_subcommand("status",
                           "What changes at the moment, how far it is, and how long still");
  CLI::App* plan = topology->add_subcommand("plan", "What a change would mean; begins nothing");
  plan->require_subcommand(1);
  std::vector<CLI::App*> plans = declare_changes(*plan, words);
  CLI::App* join = plan->add_subcommand("join", "A new node");
  join->add_option("--rack", words.rack, "Where it would be")->type_name("RACK")->check(check_rack);
  join->add_option("--vnodes", words.vnodes, "Its virtual nodes [64]")->type_name("N");
  plans.push_back(join);
  topology->add_subcommand("abort", "Take back the change that is under way");
  topology->add_subcommand("history", "Who joined, left or shifted, and when");
  for (CLI::App* verb : plans) verb->fallthrough();
  for (CLI::App* verb : topology->get_subcommands({})) verb->fallthrough();
}

std::optional<std::string> understand_change(const CommandLine& line) {
  const ChangeWords& words = line.change;
  if (words.no_wait && (!line.yes || words.aborts)) return "--no-wait goes with --yes";
  if (!words.ring.empty() && (!line.yes || words.aborts)) return "--ring goes with --yes";
  const bool wants_weight = line.verb.ends_with("weight");
  if (wants_weight && (words.vnodes < 1 || words.vnodes > 1024)) {
    return "VNODES must be in 1..1024";
  }
  return std::nullopt;
}

}  // namespace parley::cli
