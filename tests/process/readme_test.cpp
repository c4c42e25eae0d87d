// The README and the pages that it leads to: the two commands come first, and the C++ example
// compiles and runs as printed. pages_test.cpp runs the command lines.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <regex>

#include "tests/paths.h"
#include "tests/process/client_program.h"
#include "tests/process/harness.h"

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

}  // namespace

TEST_CASE("readme: shows the two commands first", "[readme]") {
  const std::string readme = source_file("README.md");
  const auto block = readme.find("```");
  REQUIRE(block != std::string::npos);
  const std::string first = readme.substr(block, readme.find("```", block + 3) - block);
  CHECK(first.find("./dev demo") != std::string::npos);
  CHECK(first.find("./dev test") != std::string::npos);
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

TEST_CASE("readme: another project may add the folder and link parley_client", "[readme]") {
  local::ScratchDirectory scratch;
  const std::string from = scratch.path() + "/app", into = scratch.path() + "/built";
  std::filesystem::create_directory(from);
  std::ofstream(from + "/CMakeLists.txt") << "cmake_minimum_required(VERSION 4.4)\n"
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
