// `parley cluster` and `parley fault` with data centres.
#include <fstream>

#include "tests/process/own_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// A busy machine can only make it longer.
Duration time_across(const OwnCluster& cluster) {
  const auto client = client::Client::make(
      {.endpoints = {cluster.node(1).at("endpoint").get<std::string>()}, .timeout = 20s});
  const auto crosses = [&] { return !(*client)->get("k", {.level = "each_quorum"}).error; };
  REQUIRE(eventually(30s, crosses));
  const auto begun = std::chrono::steady_clock::now();
  CHECK(crosses());
  return std::chrono::steady_clock::now() - begun;
}

Json parley_json(const OwnCluster& cluster, std::vector<std::string> words) {
  words.insert(words.end(), {"-o", "json", "--timeout", "30s"});
  const RunResult result = cluster.parley(words);
  CAPTURE(words, result.out, result.err);
  REQUIRE(result.exit_code == 0);
  return Json::parse(result.out);
}

}  // namespace

TEST_CASE("cluster up: wrong centres and delays are named", "[cluster_dcs]") {
  const OwnCluster cluster;
  for (const auto& [words, text] : std::vector<std::pair<std::vector<std::string>, std::string>>{
           {{"--dcs", "east,west"}, "as in east=3,west=3"},
           {{"--dcs", ""}, "2 to 5"},
           {{"--dcs", "east=3"}, "2 to 5"},
           {{"--dcs", "east=3,East=1"}, "twice"},
           {{"--dcs", "east=0,west=1"}, "east must have 1 to 64"},
           {{"--dcs", "east=40,west=40"}, "together"},
           {{"--dc", "east"}, "--dcs"},
           {{"--dcs", "a=1,b=1", "--nodes", "2"}, "leave out --nodes"},
           {{"--dcs", "a=1,b=1", "--wan", "40"}, "--wan: "},
           {{"--dcs", "a=1,b=1", "--wan", "2s"}, "up to 1s"},
           {{"--dcs", "a=1,b=1", "--", "--dc", "c"}, "by parley cluster itself"},
           {{"--wan", "40ms"}, "--wan needs"}})
    check_refused(cluster.run("up", words), 2, text);
}

TEST_CASE("cluster up: the delay outlasts healing, restarts and a new centre", "[cluster_dcs]") {
  OwnCluster cluster;
  // The first attempt fails halfway.
  cluster.use_own_programs(
      R"(case "$*" in *--dc=west*) [ -e "$SCRATCH/go" ] || exit 1;; esac; exec "$REAL" "$@")");
  CHECK(cluster.run("up", {"--dcs", "east=1, west=2", "--wan", "20ms"}).exit_code == 4);
  std::ofstream(cluster.scratch() + "/go").put('\n');
  CHECK(cluster.json("up").at("nodes").at(2).at("dc") == "west");
  CHECK(cluster.parley({"consistency", "show"}).out.find("east=1,west=2") != std::string::npos);
  CHECK(cluster.json("env", {"--dc", "east"}).at("PARLEY_ENDPOINTS") ==
        cluster.node(1).at("endpoint"));
  check_refused(cluster.run("env", {"--dc", "north"}), 2, "east=1,west=2");
  check_refused(cluster.run("up", {"--dcs", "east=2,west=2"}), 2, "east=1,west=2 already");
  check_refused(cluster.run("up", {"--wan", "5ms"}), 2, "other flags");

  CHECK(parley_json(cluster, {"fault", "partition", "east", "/", "west"}).at("injected").size() ==
        4);
  CHECK(parley_json(cluster, {"fault", "heal"}).at("healed") == 4);
  CHECK(time_across(cluster) >= 40ms);
  CHECK(cluster.json("kill", {"west"}).at("nodes").size() == 2);
  cluster.json("up");
  CHECK(time_across(cluster) >= 40ms);

  // The founder comes back empty, and must not found another cluster.
  parley_json(cluster, {"dc", "remove", "east", "--home", "west", "--yes"});
  REQUIRE(eventually(30s, [&] { return cluster.pids().front() == 0; }));
  cluster.json("up");
  CHECK(parley_json(cluster, {"status"}).at("nodes").size() == 3);
  CHECK(time_across(cluster) >= 40ms);
}
