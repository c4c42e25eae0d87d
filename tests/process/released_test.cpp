// What the first two releases have written opens whole. `tests/released/COMMIT/parley.db` is the
// database of a single node of that version, with the keys below. In that of ab116ede the table
// has `large` and older states of the other keys, whose last changes are only in the journal.
#include <filesystem>

#include "tests/paths.h"
#include "tests/process/harness.h"

using namespace parley;
using namespace parley::process_test;

namespace {

TEST_CASE("released: data written by each release opens whole, and takes new writes",
          "[released]") {
  const std::string release = GENERATE(as<std::string>{}, "884505f", "ab116ede");
  INFO(release);
  LocalClusterOptions options;
  options.nodes = 1;
  LocalCluster cluster(options);
  std::filesystem::create_directory(cluster.data_dir(0));
  std::filesystem::copy(source_dir() + "/tests/released/" + release + "/parley.db",
                        cluster.data_dir(0));
  for (int life = 0; life < 2; ++life) {  // the second one runs on what this version has written
    INFO(cluster.log(0));
    cluster.launch(0);
    REQUIRE(cluster.wait_ready(0));
    CHECK(values_of(cli_json(cluster, 0, {"get", "plain"}).json) == std::set<std::string>{"one"});
    CHECK(values_of(cli_json(cluster, 0, {"get", "siblings"}).json) ==
          std::set<std::string>{"left", "right"});
    CHECK(values_of(cli_json(cluster, 0, {"get", "large"}).json) ==
          std::set<std::string>{std::string(5000, 'x')});
    CHECK(cluster.cli(0, {"get", "deleted"}).exit_code == 1);
    const std::string key = "new" + std::to_string(life);
    CHECK(cluster.cli(0, {"put", key, "two"}).exit_code == 0);
    CHECK(values_of(cli_json(cluster, 0, {"get", "new0"}).json) == std::set<std::string>{"two"});
    CHECK(comes_to_log(cluster, 0, "store.migrated"));
    REQUIRE(cluster.cli(0, {"keyspace", "create", key, "--timeout", "20s"}).exit_code == 0);
    CHECK(cluster.cli(0, {"get", "plain", "-k", key}).exit_code == 1);
    CHECK(cluster.cli(0, {"put", "plain", "apart", "-k", key}).exit_code == 0);
    CHECK(cluster.cli(0, {"get", "plain", "-k", "new0"}).out == "apart");
    CHECK(cluster.log(0).find("old_copy") == std::string::npos);
    REQUIRE(cluster.terminate(0) == 0);
  }
}

}  // namespace
