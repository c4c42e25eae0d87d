// `parleyd --name`, and the commands that take a name.
#include "tests/process/harness.h"

namespace parley::process_test {
namespace {

TEST_CASE("named nodes: commands take names, and an empty node the place of its name") {
  LocalCluster cluster({.nodes = 4,
                        .flags = {"--allow-faults"},
                        .node_flags = {{"--name", "n2"},
                                       {},
                                       {"--name", "db"},
                                       {"--set", "membership.takeover_timeout=1s"}},
                        .node_environment = {{}, {}, {}, {"PARLEYD_NAME=db"}}});
  for (std::size_t i = 0; i < 3; ++i) cluster.launch(i);
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster.wait_ready(i, 60s));
  const auto ok = [&cluster](const std::vector<std::string>& words) {
    const JsonResult result = cli_json(cluster, 0, words);
    INFO(words.front() << ": " << result.json << result.err);
    REQUIRE(result.exit_code == 0);
    return result.json;
  };
  ok({"put", "key", "value", "-c", "all"});
  const Json rows = ok({"status"}).at("nodes");
  CHECK(rows.at(1).at("name") == "");
  CHECK(rows.at(2).at("name") == "db");
  CHECK(cluster.cli(0, {"status"}).out.ends_with(" db\n"));
  CHECK(ok({"info"}).at("name") == "n2");
  const Json& id = rows.at(2).at("node");
  CHECK(ok({"weight", "DB", "32"}).at("node") == id);
  const auto plan = cluster.cli(0, {"weight", "db", "32"});
  CHECK((plan.out + plan.err).find("parley weight --yes db 32") != std::string::npos);
  CHECK(cluster.cli(0, {"decommission", "db2"}).exit_code == 2);
  ok({"fault", "slow-disk", "n2", "1ms"});  // not the second row
  CHECK(ok({"status"}).at("nodes").at(0).at("faults") == 1);

  cluster.launch(3);
  REQUIRE(eventually(30s, [&] { return !ok({"status"}).at("waiting").empty(); }));
  CHECK(ok({"status"}).at("waiting").at(0).at("name") == "db");
  REQUIRE(cluster.terminate(2) == 0);
  REQUIRE(cluster.wait_ready(3, 60s));
  CHECK(cli_json(cluster, 3, {"info"}).json.at("node") == id);
  CHECK(cluster.cli(3, {"get", "key", "-c", "one", "-o", "raw"}).out == "value");

  REQUIRE(eventually(30s, [&] { return ok({"status"}).at("views_agree") == true; }));
  ok({"hints", "drop", "--target", "db", "--yes"});
  // The second one finds that it has left.
  for (int i = 0; i < 2; ++i) CHECK(ok({"decommission", "db", "--yes"}).at("node") == id);
}

}  // namespace
}  // namespace parley::process_test
