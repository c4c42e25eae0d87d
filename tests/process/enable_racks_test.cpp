// A cluster that was founded without racks gets them, and what its commands say on the way.
#include "base/text.h"
#include "tests/process/expected.h"
#include "tests/process/shrinking.h"

namespace parley::process_test {
namespace {

struct TalkingCluster : Shrinking {
  using Shrinking::Shrinking;

  // Returns all that was printed.
  std::string says(const std::string& line, int exit_code, const std::string& part = "") {
    const bool has_timeout = line.find("--timeout") != std::string::npos;
    const RunResult result = cli(0, split_list(line + (has_timeout ? "" : " --timeout 60s")));
    std::string text = result.out + result.err;
    INFO(line << "\n" << text);
    REQUIRE(result.exit_code == exit_code);
    CHECK(text.find(part) != std::string::npos);
    return text;
  }
  void await_agreement(const std::vector<std::size_t>& nodes) {
    REQUIRE(eventually(30s, [&] { return consists_of(nodes); }));
  }
};

TEST_CASE("enable-racks: it is planned, aborted and made, and then a whole rack may fail") {
  TalkingCluster cluster(4, 4);
  cluster.await_agreement({0, 1, 2, 3});
  Expected expected;
  const auto application = cluster.client({0, 1}, 20s);
  write_all(*application, "key-", 200, "before ", expected);
  const std::string last = cluster.address(3);
  const std::string enable = "enable-racks " + cluster.address(0) + "=r1 " + cluster.address(1) +
                             "=r2 " + cluster.address(2) + "=r3";
  cluster.says("enable-racks r1", 2, "NODE=RACK");
  cluster.says("enable-racks nobody=r1", 2, "nobody");
  cluster.says(enable, 0, "it cannot begin: no rack is known for " + last + ":");
  cluster.says(enable + " --yes", 1, "no rack is known for " + last + ":");
  const std::string with_last = enable + " " + last + "=r3";
  cluster.says(with_last, 0, "to begin: parley enable-racks --yes " + cluster.address(0) + "=r1");
  cluster.says(with_last + " --yes --ring 0123456789abcdef", 1, "the ring has changed");

  cluster.hold_changes(3);
  cluster.says(with_last + " --yes --no-wait", 0, "racks are being turned on");
  cluster.says("enable-racks --yes --timeout 2s", 5, "'pairs' waits for " + last);
  const Json change = cli_json(cluster, 0, {"topology", "status"}).json;
  CHECK(change.at("kind") == "racks");
  CHECK(change.at("waits_for") == Json::array({last}));
  cluster.says("topology abort", 0, "racks stay off");

  cluster.add_flags(3, {"--rack", "r3"});
  cluster.launch(3);
  cluster.await_agreement({0, 1, 2, 3});
  cluster.says(enable + " --yes", 0, "racks are on");
  cluster.says("enable-racks --yes", 0, "racks are on");
  cluster.says("enable-racks --yes " + last + "=r4", 1, "parley rack");
  cluster.says("topology history", 0, "shifted");
  // A node keeps the rack that the command gave it.
  REQUIRE(cluster.terminate(1) == 0);
  cluster.launch(1);
  cluster.await_agreement({0, 1, 2, 3});
  CHECK(cli_json(cluster, 1, {"info"}).json.at("rack") == "r2");
  cluster.kill9(2);
  cluster.kill9(3);
  CHECK(count_wrong(*application, expected) == 0);
  write_all(*application, "key-", 200, "after ", expected);
}

TEST_CASE("warnings: commands name erased trash, failing levels, and whom they wait for") {
  TalkingCluster cluster(3, 3);
  cluster.await_agreement({0, 1, 2});
  // The only copy of the key is on another node than the one that is asked.
  cluster.says("keyspace create carts --rf 1", 0);
  std::string key = "k";
  while (cluster.says("endpoints -k carts " + key, 0).find(cluster.address(0)) != std::string::npos)
    key += "k";
  const auto truncate = [&](const std::string& value) {
    if (!value.empty()) cluster.says("put -k carts " + key + " " + value, 0);
    return cluster.says("keyspace truncate carts", 0).find("erased") != std::string::npos;
  };
  for (const char* value : {"first", "", "", "", "second", "third"}) CHECK_FALSE(truncate(value));
  CHECK(truncate("fourth"));
  CHECK_FALSE(truncate(""));
  for (const std::string value : {"fourth", "third", "first"}) {
    cluster.says("keyspace undrop carts --as " + value, 0, "the trash has more");
    cluster.says("get " + key + " -k " + value, 0, value);
  }

  cluster.says("keyspace create wide --rf 5 --read 4", 0,
               "reads at the default level 4 fail until");
  cluster.says("keyspace create orders --write 3", 0);
  const std::string plan = cluster.says("decommission " + cluster.address(2), 0,
                                        "in 'orders': writes at the default level 3 will fail");
  CHECK(plan.find("all levels are served") == std::string::npos);

  for (const std::size_t node : {1U, 2U}) REQUIRE(cluster.terminate(node) == 0);
  REQUIRE(
      eventually(30s, [&] { return cluster.status_of(0, 1) + cluster.status_of(0, 2) == "DNDN"; }));
  cluster.says("lock job --wait --timeout 2s -e " + cluster.address(0) + " -- true", 4,
               cluster.address(2) + " are down");
}

}  // namespace
}  // namespace parley::process_test
