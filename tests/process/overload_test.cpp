// Each port keeps serving when more is asked of it than it can do.
#include <filesystem>
#include <sstream>

#include "tests/process/cured_cluster.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("overload: pipes of SETs are slowed, and have no errors") {
  if (!has_tool("redis-cli --version")) return;
  CuredCluster cluster({.nodes = 3,
                        .flags = {"--redis-port=7403", "--redis-compat", "--conflict-rule=lww",
                                  "--set=replication.max_in_flight=512"}});
  const std::string pipes =
      "for p in 1 2 3 4 5 6 7 8 9 10 11 12; do seq -f \"SET $p-%.0f v\" 5000 | "
      "redis-cli -h " +
      cluster.address(0) + " -p 7403 --pipe & done; wait";
  const RunResult result = local::run({"sh", "-c", pipes}, {}, 5min);
  std::istringstream lines(result.out);
  int clean_pipes = 0;
  for (std::string line; std::getline(lines, line);)
    clean_pipes += line == "errors: 0, replies: 5000" ? 1 : 0;
  CAPTURE(result.out.substr(0, 2000), result.err.substr(0, 2000));
  CHECK(clean_pipes == 12);
}

TEST_CASE("threads: each has a name") {
  CuredCluster cluster({.nodes = 1});
  cluster.type("put key value");
  cluster.type("compact");
  std::multiset<std::string> names;
  const std::string tasks = "/proc/" + std::to_string(cluster.process(0)->pid()) + "/task";
  for (const auto& task : std::filesystem::directory_iterator(tasks))
    names.insert(local::read_file(task.path().string() + "/comm"));
  CAPTURE(names);
  CHECK(names.count("parleyd\n") == 1);  // the loop, by which `pidof` finds the process
  CHECK(names.contains("parley-journal\n"));
}

}  // namespace
}  // namespace parley::process_test
