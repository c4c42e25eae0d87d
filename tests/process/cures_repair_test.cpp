// The cures of hints, repair and purges, run as the doctor prints them.
#include <fstream>

#include "tests/paths.h"
#include "tests/process/cured_cluster.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: hints and a purge wait for a member") {
  CuredCluster cluster({.nodes = 3, .flags = {"--set=purge.after=1s"}});
  cluster.type("keyspace create cache --rf 1");
  const auto db = cluster.client({0}, 30s, false);
  std::string key = "k";
  while (db->endpoints(key, "cache").value().at(0).address != cluster.address(2)) key += 'k';
  cluster.lose({2});
  cluster.type("put -k cache -c any " + key + " v; parley put gone v; parley del gone");
  Cure hints(cluster, 0, "hints_only_copy");
  CHECK(says(hints.run("hints"), cluster.address(2)));
  Cure purge(cluster, 0, "purge_waits");
  cluster.launch(2);
  hints.await_gone();
  purge.run("purge");
  purge.await_gone();
  cluster.type("get -k cache " + key);
}

TEST_CASE("cures: hints are stuck behind a broken link") {
  CuredCluster cluster({.nodes = 3, .flags = {"--allow-faults"}});
  cluster.cut_streams(0, 2);
  REQUIRE_FALSE(cluster.client({0}, 30s, false)->put("k", "v").error);
  const auto between = cluster.client({1}, 10s, false);
  REQUIRE(eventually(60s, [&] { return hints_left(*between) > 0; }));
  cluster.type("fault skew all 11m", 1);
  Cure cure(cluster, 1, "hints_stuck");
  CHECK(says(cure.run("hints"), cluster.address(2)));
  REQUIRE(cluster.client({0}, 10s, false)->heal_faults(0, cluster.address(2)).ok());
  cure.await_gone();
  CHECK(hints_left(*between) == 0);
}

// The steady clock of the nodes that were started with its environment.
class LeapingClock {
 public:
  LeapingClock() { std::ofstream(file_).put(0); }
  std::vector<std::vector<std::string>> environment(std::size_t nodes) const {
    const std::vector<std::string> one = {"LD_PRELOAD=" + binary_dir() + "/libclock_leap.so",
                                          "CLOCK_LEAP_FILE=" + file_};
    return {nodes, one};
  }
  void leap(std::chrono::minutes by) const {
    std::fstream(file_).put(static_cast<char>(by.count()));
  }

 private:
  const local::ScratchDirectory folder_;
  const std::string file_ = folder_.path() + "/minutes";
};

TEST_CASE("cures: replicas have not compared their copies for an hour") {
#ifdef PARLEY_SANITIZED
  return report_skip("a sanitizer's runtime wants to be loaded first");
#endif
  const LeapingClock clock;
  CuredCluster cluster({.nodes = 3,
                        .flags = {"--allow-faults", "--set=repair.sync_interval=1h"},
                        .node_environment = clock.environment(3)});
  cluster.type("put k v -c all");
  cluster.cut_streams(1, 2);
  clock.leap(61min);
  Cure cure(cluster, 0, "repair_behind");
  cluster.type("fault heal");
  REQUIRE(eventually(60s, [&] {
    return !cluster.client({1}, 5s, false)->get("k", read_at("all")).error &&
           !cluster.client({2}, 5s, false)->get("k", read_at("all")).error;
  }));
  cure.run("repair");
  check_omits(cluster.diagnosis(), {"repair_behind"});
  cure.await_gone();
}

TEST_CASE("cures: a centre falls behind another") {
#ifdef PARLEY_SANITIZED
  return report_skip("a sanitizer's runtime wants to be loaded first");
#endif
  const LeapingClock clock;
  CuredCluster cluster(
      {.node_environment = clock.environment(3), .dcs = {{"east", 2}, {"west", 1}}});
  cluster.type("put k v -c all");
  cluster.cut_streams(1, 2);
  clock.leap(16min);
  Cure cure(cluster, 0, "dc_behind");
  CHECK(says(cure.run("dc status"), " min"));
  CHECK(says(cure.run("repair status"), cluster.address(2)));
  cluster.type("fault heal");
  cure.await_gone();
}

}  // namespace
}  // namespace parley::process_test
