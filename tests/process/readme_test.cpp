// README and the pages that it leads users to: the two commands come first, the C++ example
// compiles and runs as printed, and the command lines do what stands below them.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <regex>
#include <sstream>

#include "tests/paths.h"
#include "tests/process/client_program.h"
#include "tests/process/own_cluster.h"
#include "tests/process/terminal.h"

using namespace parley;
using namespace parley::process_test;

namespace {

std::string source_file(const std::string& path) {
  return local::read_file(source_dir() + "/" + path);
}

// The text of the first ```cpp block.
std::string example() {
  const std::string page = source_file("docs/use/client.md");
  const auto begin = page.find("```cpp\n");
  REQUIRE(begin != std::string::npos);
  const auto start = begin + 7;
  return page.substr(start, page.find("```", start) - start);
}

// The lines after "$ " of the section with this title.
std::vector<std::string> commands_under(const std::string& title, const std::string& path) {
  const std::string page = source_file(path);
  const auto begin = page.find("\n## " + title + "\n");
  REQUIRE(begin != std::string::npos);
  std::istringstream lines(page.substr(begin + 1, page.find("\n## ", begin + 1) - begin));
  std::vector<std::string> out;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("$ ")) out.push_back(line.substr(2));
  }
  return out;
}

// What a reader types, and what the page shows below it: lines of ```console blocks after "$ ", and
// ```sh blocks as a whole, of which only the exit code counts.
struct Step {
  std::string command;
  std::vector<std::string> printed = {};
  bool compared = true;
};

std::vector<Step> steps_of(const std::string& path) {
  std::istringstream page(source_file(path));
  std::vector<Step> steps;
  std::string block;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("```")) {
      block = block.empty() ? line : "";
      if (block == "```sh") steps.push_back({"", {}, false});
    } else if (block == "```sh" && !line.starts_with("./dev ")) {  // which builds and tests anew
      steps.back().command += line + "\n";
    } else if (block == "```console" && line.starts_with("$ ")) {
      steps.push_back({line.substr(2)});
    } else if (block == "```console") {
      REQUIRE_FALSE(steps.empty());
      steps.back().printed.push_back(line);
    }
  }
  return steps;
}

// Without what differs from run to run: numbers, ids, times, the order of replicas, and whether the
// last of them had answered.
std::vector<std::string> shapes_of(const std::vector<std::string>& lines) {
  static const std::vector<std::pair<std::regex, std::string>> kChance = {
      {std::regex("^context .*"), "context"},
      {std::regex("\\S*[0-9]\\S*( (ms|s|min|B|KiB|MiB)\\b)?"), "#"},
      {std::regex("\\bpending\\b"), "durable"},
      {std::regex(" +"), " "},
      {std::regex(" $"), ""},
  };
  std::vector<std::string> out;
  for (std::string line : lines) {
    for (const auto& [what, instead] : kChance) line = std::regex_replace(line, what, instead);
    if (!line.empty()) out.push_back(line);
  }
  std::sort(out.begin(), out.end());
  return out;
}

void replace_all(std::string& text, const std::string& what, const std::string& instead) {
  for (std::size_t at = 0; (at = text.find(what, at)) != std::string::npos; at += instead.size())
    text.replace(at, what.size(), instead);
}

constexpr const char* kMark = "@@ next";

// One script, as later lines build on earlier ones. Nodes that a page starts by itself get
// addresses and directories of ours.
std::string script_of(const std::vector<Step>& steps, const std::string& folder) {
  const std::string first = LocalCluster().address(0);
  std::string script;
  for (const Step& step : steps) {
    script += "echo '" + std::string(kMark) + "'\n" + step.command + "\n";
    if (!step.compared) script += "[ $? = 0 ] || exit 1\n";
  }
  script += "exit 0\n";  // whatever the last line says of what it printed
  replace_all(script, "127.0.0.", first.substr(0, first.rfind('.') + 1));
  replace_all(script, "/tmp/parley-", folder + "/parley-");
  replace_all(script, "unset PARLEY_ENDPOINTS", "export PARLEY_ENDPOINTS=" + first);
  return "PATH='" + local::program_folder() +
         "':$PATH\nunset PARLEY_CLUSTER_DIR PARLEY_ENDPOINTS\ncd '" + folder + "' || exit 1\n" +
         script;
}

}  // namespace

TEST_CASE("readme: shows the two commands first", "[readme]") {
  const std::string readme = source_file("README.md");
  const auto block = readme.find("```");
  REQUIRE(block != std::string::npos);
  const std::string first = readme.substr(block, readme.find("```", block + 3) - block);
  CHECK(first.find("./dev demo") != std::string::npos);
  CHECK(first.find("./dev test") != std::string::npos);
}

TEST_CASE("readme: what stands below a command line is what it prints", "[readme]") {
  const std::string page = GENERATE(
      "README.md", "docs/start/local-cluster.md", "docs/use/cli.md", "docs/use/shell.md",
      "docs/use/staleness.md", "docs/start/faults.md", "docs/start/demos.md",
      "docs/use/http-api.md", "docs/use/keyspaces.md", "docs/use/conditions.md",
      "docs/use/locks.md", "docs/use/batches.md", "docs/use/watch.md", "docs/use/crdts.md");
  INFO(page);
  const OwnCluster cluster;  // for what it leaves behind
  const auto steps = steps_of(page);
  REQUIRE_FALSE(steps.empty());
  constexpr unsigned short kColumns = 2000;  // contexts are long
  const TerminalRun ran =
      run_on_terminal({"bash", "-c", script_of(steps, cluster.scratch())}, {}, kColumns, 50, 120s);
  INFO(ran.sent);
  CHECK(ran.exit_code == 0);
  std::vector<std::vector<std::string>> printed;
  for (const std::string& line : ran.screen) {
    if (line == kMark) {
      printed.emplace_back();
    } else if (!printed.empty()) {
      printed.back().push_back(line);
    }
  }
  REQUIRE(printed.size() == steps.size());
  for (std::size_t i = 0; i < steps.size(); ++i) {
    INFO(steps[i].command);
    if (steps[i].compared) CHECK(shapes_of(printed[i]) == shapes_of(steps[i].printed));
  }
}

TEST_CASE("readme: ./dev knows the commands that are shown", "[readme]") {
  const std::string help = local::run({source_dir() + "/dev", "help"}).out;
  REQUIRE(help.find("usage: ./dev COMMAND") != std::string::npos);
  const std::regex command("\\./dev ([a-z]+)");
  std::size_t count = 0;
  for (const char* path :
       {"README.md", "docs/start/tour.md", "docs/develop/development.md", "docs/start/demos.md",
        "docs/evaluate/performance.md", "docs/develop/simulation.md"}) {
    const std::string page = source_file(path);
    for (std::sregex_iterator at(page.begin(), page.end(), command), end; at != end; ++at) {
      INFO(path << ": " << at->str());
      CHECK(help.find("\n  " + at->str(1) + " ") != std::string::npos);
      ++count;
    }
  }
  CHECK(count > 10);
}

TEST_CASE("readme: the C++ example compiles and runs", "[readme]") {
  LocalClusterOptions options;
  options.nodes = 3;
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  std::string program = example();
  CHECK(std::count(program.begin(), program.end(), '\n') <= 20);
  // The printed example talks to the default endpoint; here the cluster has an address of its own.
  const std::string endpoint = "127.0.0.1:7400";
  const auto at = program.find(endpoint);
  REQUIRE(at != std::string::npos);
  program.replace(at, endpoint.size(), cluster.client_endpoint(0));
  local::ScratchDirectory scratch;
  const RunResult compiled = build_client_program(program, scratch.path());
  INFO(compiled.err);
  REQUIRE(compiled.exit_code == 0);
  const RunResult ran = local::run({scratch.path() + "/program"});
  INFO(ran.out << ran.err);
  CHECK(ran.exit_code == 0);
  CHECK(ran.out.find("hello") != std::string::npos);
}

TEST_CASE("readme: the cluster to try things on does what is printed", "[readme]") {
  const OwnCluster cluster;  // for what it leaves behind
  const auto commands = commands_under("parley cluster", "docs/start/local-cluster.md");
  REQUIRE(commands.size() > 10);
  std::string script = "set -e\ncd '" + cluster.scratch() + "'\nPATH='" + local::program_folder() +
                       "':$PATH\nunset PARLEY_CLUSTER_DIR PARLEY_ENDPOINTS\n";
  for (const std::string& command : commands) script += "echo '$ '\n" + command + "\n";
  const RunResult ran = local::run({"sh", "-c", script}, {}, 120s);
  INFO(ran.out << ran.err);
  CHECK(ran.exit_code == 0);
  for (const std::string text :
       {"started n1 to n5: 5 of 5 nodes up and ready\n", "STATUS as n1 sees it\n",
        "started n2: 5 of 5 nodes up and ready\n"}) {
    CHECK(ran.err.find(text) != std::string::npos);
  }
  for (const std::string text :
       {"$ \nok\n", "$ \nn2 killed (pid ", "$ \nn3 paused\n", "$ \nn3 resumed\n",
        "\nn5 is ready (pid ", "$ \nstopped n1 to n5\n",
        "$ \nnothing was running\ndata removed\n"}) {
    INFO(text);
    CHECK(ran.out.find(text) != std::string::npos);
  }
  CHECK_FALSE(std::filesystem::exists(cluster.scratch() + "/parley-cluster"));
}

TEST_CASE("readme: another project may add the folder and link parley_client", "[readme]") {
  local::ScratchDirectory scratch;
  const std::string from = scratch.path() + "/app", into = scratch.path() + "/built";
  std::filesystem::create_directory(from);
  std::ofstream(from + "/CMakeLists.txt") << "cmake_minimum_required(VERSION 3.25)\n"
                                             "project(app LANGUAGES C CXX)\n"
                                             "add_subdirectory("
                                          << source_dir()
                                          << " parley)\n"
                                             "add_executable(app app.cpp)\n"
                                             "target_link_libraries(app parley_client)\n"
                                             "add_executable(part part.cpp)\n"
                                             "target_link_libraries(part parley_base)\n";
  std::ofstream(from + "/app.cpp") << example();
  std::ofstream(from + "/part.cpp")
      << "#include \"base/bytes.h\"\n"
         "int main() { return parley::to_hex(\"a\") == \"61\" ? 0 : 1; }\n";
  const RunResult configured = local::run({"cmake", "-S", from, "-B", into, "-G", "Ninja"});
  INFO(configured.out << configured.err);
  REQUIRE(configured.exit_code == 0);
  // Not all of it, which takes as long as a build: what is linked, and what is generated.
  const RunResult built = local::run(
      {"cmake", "--build", into, "--target", "part", "parley/generated/membership/gossip.capnp.h"},
      {}, 720s);
  INFO(built.out << built.err);
  REQUIRE(built.exit_code == 0);
  CHECK(local::run({into + "/part"}).exit_code == 0);
}

TEST_CASE("readme: docs/operate/options.md lists what parleyd declares", "[readme]") {
  const RunResult printed = local::run({local::program_folder() + "/parleyd", "--print-options"});
  REQUIRE(printed.exit_code == 0);
  CHECK(source_file("docs/operate/options.md").find(printed.out) != std::string::npos);
}
