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

constexpr const char* kNodeDoc = "The node's address or id";

// The same words show a plan under `topology plan`, and begin it elsewhere.
std::vector<CLI::App*> declare_changes(CLI::App& app, ChangeWords& words) {
  CLI::App* leave = app.add_subcommand("decommission", "Take a running node out of the cluster");
  CLI::App* remove = app.add_subcommand("remove", "Take lost nodes out of the cluster");
  CLI::App* recover =
      app.add_subcommand("recover", "Go on after half or more of the nodes are lost");
  CLI::App* weight =
      app.add_subcommand("weight", "Give a node a larger or smaller share of the keys");
  CLI::App* rack = app.add_subcommand("rack", "Move a node to another rack");
  for (CLI::App* verb : {leave, weight, rack}) {
    verb->add_option("NODE", words.node, kNodeDoc)->required()->type_name("");
  }
  for (CLI::App* verb : {remove, recover}) {
    verb->add_option("NODE", words.lost, "The addresses or ids of the lost nodes")
        ->required()
        ->type_name("");
  }
  weight
      ->add_option("VNODES", words.vnodes,
                   "The new number of virtual nodes; nodes have 64 by default")
      ->required()
      ->type_name("N");
  rack->add_option("RACK", words.rack, "The name of the new rack")
      ->required()
      ->type_name("")
      ->check(check_rack);
  return {leave, remove, recover, weight, rack};
}

}  // namespace

void declare_change_verbs(CLI::App& app, ChangeWords& words) {
  for (CLI::App* verb : declare_changes(app, words)) {
    verb->footer("Without --yes, the change is only shown as a plan, and does not start.");
    verb->add_flag("--no-wait", words.no_wait,
                   "Start the change and return at once; this needs --yes");
    verb->add_option(
            "--ring", words.ring,
            "Start only if the ring is still the one that the plan named; this needs --yes")
        ->type_name("RING");
    const bool stays = verb->get_name() != "weight" && verb->get_name() != "rack";
    if (stays)
      verb->add_flag("--abort", words.aborts, "Cancel the change, so that the node stays a member");
  }
  CLI::App* topology = app.add_subcommand("topology", "Plan, watch or cancel changes of the ring");
  topology->require_subcommand(1);
  topology->add_subcommand("status", "Show the current change, its progress and the time left");
  CLI::App* plan =
      topology->add_subcommand("plan", "Show what a change would do, without starting it");
  plan->require_subcommand(1);
  std::vector<CLI::App*> plans = declare_changes(*plan, words);
  CLI::App* join = plan->add_subcommand("join", "Add a new node");
  join->add_option("--rack", words.rack, "Plan for a node in this rack")
      ->type_name("RACK")
      ->check(check_rack);
  join->add_option("--vnodes", words.vnodes, "Plan for this many virtual nodes [64]")
      ->type_name("N");
  plans.push_back(join);
  topology->add_subcommand("abort", "Cancel the change that is under way");
  topology->add_subcommand("history", "List the nodes that joined, left or moved, and when");
  for (CLI::App* verb : plans) {
    verb->fallthrough()->footer("This only shows the plan, and changes nothing.");
  }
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
