#include "tests/process/transcript.h"

#include <algorithm>
#include <regex>
#include <span>
#include <sstream>
#include <string_view>

#include "tests/paths.h"
#include "tests/process/own_cluster.h"
#include "tests/process/terminal.h"

namespace parley::process_test {
namespace {

using PageLines = std::vector<std::string>;

constexpr std::string_view kStepEnd = "@@ exit ", kHiddenBegin = "<!-- test: ", kHiddenEnd = " -->";

struct PageStep {
  std::string command;
  bool is_compared = false;
  PageLines shown = {};
};

std::vector<PageStep> steps_of_page(const std::string& page) {
  std::istringstream lines(page);
  std::vector<PageStep> steps;
  std::string block;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("```")) {
      block = block.empty() ? line : "";
      if (block == "```sh") steps.push_back({""});
    } else if (block == "```sh" && !line.starts_with("./dev ")) {  // which builds and tests anew
      steps.back().command += line + "\n";
    } else if (block == "```console" && line.starts_with("$ ")) {
      steps.push_back({line.substr(2), true});
    } else if (block == "```console") {
      REQUIRE_FALSE(steps.empty());
      steps.back().shown.push_back(line);
    } else if (line.starts_with(kHiddenBegin)) {
      REQUIRE(line.ends_with(kHiddenEnd));
      line.resize(line.size() - kHiddenEnd.size());
      steps.push_back({line.substr(kHiddenBegin.size())});
    }
  }
  return steps;
}

// One script, since later commands build on earlier ones. A line with the exit code ends each step;
// that of a block is the code of its last failed command.
std::string script_of_steps(const std::vector<PageStep>& steps, const std::string& folder) {
  std::string commands;
  for (const PageStep& step : steps) {
    commands += "step_code=0\n";
    commands += step.is_compared ? step.command + "\nstep_code=$?\n"
                                 : "trap 'step_code=$?' ERR\n" + step.command + "\ntrap - ERR\n";
    commands += "printf '\\n" + std::string(kStepEnd) + "%d\\n' $step_code\n";
  }
  const std::string first = LocalCluster().address(0);
  const std::vector<std::pair<std::regex, std::string>> ours = {
      {std::regex(R"(\b(10|127)\.0\.0\.)"), first.substr(0, first.rfind('.') + 1)},
      {std::regex("/tmp/parley-"), folder + "/parley-"},
      {std::regex("unset PARLEY_ENDPOINTS"), "export PARLEY_ENDPOINTS=" + first}};
  for (const auto& [what, instead] : ours) commands = std::regex_replace(commands, what, instead);
  return "cd '" + folder + "' && ln -s '" + source_dir() + "/examples' . || exit 1\n" + "PATH='" +
         local::program_folder() + ":" + source_dir() + "/tests/process/manual':$PATH\n" +
         "export XDG_CONFIG_HOME=$PWD XDG_STATE_HOME=$PWD\n" +
         "unset PARLEY_CLUSTER_DIR PARLEY_ENDPOINTS\n" + commands;
}

std::string with_chance_masked(std::string line, bool is_placement_random) {
  using Masks = std::vector<std::pair<std::regex, std::string>>;
  static const Masks kAlways = {
      {std::regex("[0-9a-f]{32}:[0-9]+:"), "<actor>:"},
      {std::regex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"), "<id>"},
      {std::regex(R"((context |"context":"|Context: )A[\w.-]+)"), "$1<context>"},
      {std::regex(R"(\b(10|127)\.[0-9]+\.[0-9]+\.)"), "127.x.y."},
      {std::regex(R"(\b[0-9a-f]{16}\b)"), "<digest>"},
      {std::regex(R"(\b[0-9]{18}\b)"), "<id or token>"},
      {std::regex(R"(#[0-9a-f]{8}\b)"), "<mark>"},
      {std::regex("[0-9.]+ (ms|s|min) ago"), "<time> ago"},
      {std::regex(R"([0-9.]+ s  +(partition))"), "<time left> $1"},
      {std::regex(R"([0-9.]+ (B|KiB|MiB|GiB|TiB)\b)"), "<size>"},
      {std::regex(" [0-9]+ +(running|paused)"), " <pid> $1"},
      {std::regex(R"(\(pid [0-9]+\))"), "(pid)"},
      // A third replica may be asked when one is slow, and answer in time or not.
      {std::regex("asked [23], answered [23], agreed [23]"), "asked, answered, agreed"},
      {std::regex(" +"), " "},
      {std::regex(" $"), ""}};
  static const Masks kPlacement = {{std::regex(R"(127\.x\.y\.[0-9]+)"), "<node>"},
                                   {std::regex(R"( [0-9]{2}\.[0-9]% )"), " <share> "}};
  for (const auto& [what, instead] : kAlways) line = std::regex_replace(line, what, instead);
  if (!is_placement_random) return line;
  for (const auto& [what, instead] : kPlacement) line = std::regex_replace(line, what, instead);
  return line;
}

// A key's replicas, and its siblings, are listed in an order that is chance; all else in its own.
PageLines comparable_lines(const PageLines& lines, bool is_placement_random) {
  static const std::regex kReplica(R"(^ *(10|127)\.[0-9.]+ .*)"), kPending(R"(\bpending\b)");
  PageLines out;
  std::ptrdiff_t unordered = 0;  // so many of the last lines
  bool is_level_all = false;     // any other receipt may leave before the last replica has answered
  bool is_after_read = false;
  for (const std::string& line : lines) {
    if (line.empty() || line.starts_with("still waiting for n")) continue;  // on a slow machine
    if (line.starts_with("version ")) is_level_all = line.find(" level all ") != std::string::npos;
    if (line.starts_with("parley: ") || line.starts_with("exit ")) is_after_read = false;
    const std::string settled = is_level_all ? line : std::regex_replace(line, kPending, "durable");
    out.push_back(with_chance_masked(settled, is_placement_random));
    unordered = is_after_read || std::regex_match(line, kReplica) ? unordered + 1 : 0;
    std::sort(out.end() - unordered, out.end());
    if (line.starts_with("level ")) is_after_read = true;
  }
  return out;
}

bool lines_match(std::span<const std::string> shown, std::span<const std::string> printed) {
  if (shown.empty()) return printed.empty();
  if (shown.front() == "...") {
    return lines_match(shown.subspan(1), printed) ||
           (!printed.empty() && lines_match(shown, printed.subspan(1)));
  }
  return !printed.empty() && shown.front() == printed.front() &&
         lines_match(shown.subspan(1), printed.subspan(1));
}

std::string lines_as_text(const PageLines& lines) {
  std::string out;
  for (const std::string& line : lines) out += line + "\n";
  return out;
}

}  // namespace

bool has_examples(const std::string& page) { return !steps_of_page(page).empty(); }

std::vector<Mismatch> run_examples(const std::string& page) {
  const OwnCluster cluster;  // it ends the processes that the page leaves behind
  const auto steps = steps_of_page(page);
  constexpr unsigned short kColumns = 2000;  // contexts are long
  const TerminalRun ran = run_on_terminal({"bash", "-c", script_of_steps(steps, cluster.scratch())},
                                          {}, kColumns, 50, std::chrono::seconds(180));
  // With three nodes, each one has every key. Among five, the replicas of a key are chance.
  const bool is_placement_random = page.find("--nodes 3") == std::string::npos;
  std::vector<Mismatch> out;
  auto step = steps.begin();
  PageLines printed;
  for (const std::string& line : ran.screen) {
    if (!line.starts_with(kStepEnd)) {
      printed.push_back(line);
      continue;
    }
    REQUIRE(step != steps.end());
    if (const std::string code = line.substr(kStepEnd.size()); code != "0") {
      out.push_back({step->command, "exits with " + code + ":\n" + lines_as_text(printed)});
    } else if (step->is_compared && !lines_match(comparable_lines(step->shown, is_placement_random),
                                                 comparable_lines(printed, is_placement_random))) {
      out.push_back({step->command, "prints:\n" + lines_as_text(printed)});
    }
    printed.clear();
    ++step;
  }
  if (step != steps.end()) out.push_back({step->command, "never ends:\n" + lines_as_text(printed)});
  return out;
}

}  // namespace parley::process_test
