// What the doctor tells before it does harm, and the ways around it.
#include <csignal>
#include <filesystem>
#include <fstream>

#include "tests/process/cured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: a founder with the advised seeds finds its cluster after the loss of its disk") {
  CuredCluster cluster({.nodes = 3});
  cluster.type("put k kept -c all");
  const std::string seeds = cluster.peer_endpoint(1) + "," + cluster.peer_endpoint(2);
  Cure alone(cluster, 1, "seeds_missing", "--seed " + seeds);
  CHECK(alone.finding().at("severity") == "notice");
  CHECK(alone.finding().at("nodes") == Json::array({cluster.address(0)}));
  CHECK(eventually(30s, [&] { return says(cluster.log(0), "seed.missing"); }));
  check_omits(cluster.log(1), {"seed.missing"});
  check_omits(cluster.type("status"), {"second cluster"});

  cluster.restart_with(0, {"--seed", seeds, "--found"});
  Cure found(cluster, 1, "seeds_missing", "without --found");
  cluster.restart_with(0, {"--seed", seeds});
  found.await_gone();
  alone.await_gone();

  cluster.lose({0}, 1);
  std::filesystem::remove_all(cluster.data_dir(0));
  cluster.launch(0);
  REQUIRE(cluster.wait_ready(0, 90s));
  CHECK(says(cluster.type("get k"), "kept"));
}

TEST_CASE(
    "cures: a standby's wrong clocks are foretold and named, and a third centre outvotes them") {
  CuredCluster cluster(
      {.nodes = 3, .flags = {"--allow-faults"}, .node_flags = {{}, {"--dc=west"}, {"--dc=north"}}},
      2);
  cluster.type("dc add west --first east");
  REQUIRE(cluster.start_nodes({1}, 60s));
  Cure cure(cluster, 0, "dc_majority", "wrong clocks in west would stop");
  cluster.type("put session v --ttl 1h");

  const std::vector<std::vector<std::string>> requests{{"get", "session"},
                                                       {"put", "k", "v", "--ttl", "1h"},
                                                       {"apply", "lock:a", "LOCK", "me", "30000"},
                                                       {"batch", "-"}};
  const auto await_answers = [&](bool is_refused) {
    for (const auto& words : requests) {
      RunResult last;
      const bool has_come = eventually(30s, [&] {
        last = cluster.cli(0, words, R"({"key":"b","value":"v"})");
        if (!is_refused) return last.exit_code == 0;
        return says(last.err, "the clocks of the data centre west are 60 s ahead of those of east");
      });
      CAPTURE(words, last.err);
      REQUIRE(has_come);
    }
  };
  const std::string skew = "fault skew " + cluster.address(1) + " 60s";
  cluster.type(skew);
  await_answers(true);
  cluster.type("put plain v");
  cluster.type("id");
  cluster.type("fault heal");
  await_answers(false);

  cure.run("dc add", {.fill = {{"NAME", "north"}}});
  REQUIRE(cluster.start_nodes({2}, 60s));
  cure.await_gone();
  cluster.type(skew);
  REQUIRE(eventually(30s, [&] { return says(cluster.log(1), "membership.clock_off"); }));
  await_answers(false);
}

TEST_CASE("cures: writers that expiry holds back go on once its rate is raised") {
  const local::ScratchDirectory folder;
  const std::string file = folder.path() + "/parley.toml";
  const auto set_rate = [&file](int rate) {
    std::ofstream(file) << "[replication]\nmax_sweep_rate = " << rate << "\n";
  };
  set_rate(100);
  CuredCluster cluster({.nodes = 1,
                        .flags = {"--config", file, "--set=replication.expiry_grace=1s",
                                  "--set=replication.doctor_window=10s"}});
  cluster.type("keyspace create cache --rf 1 --ttl 1s");
  const auto writer = cluster.client({0}, 10s);
  const auto delayed = [&cluster] {
    return metric(http_get(cluster.address(0), 7402, "/metrics").body,
                  "parley_expiry_delayed_writes_total");
  };
  int written = 0;
  const auto write_some = [&] {
    for (int i = 0; i < 100; ++i)
      writer->put(std::to_string(written++), "v", write_at("one", "cache"));
  };
  REQUIRE(eventually(120s, [&] {
    write_some();
    return delayed() > 0;
  }));
  Cure cure(cluster, 0, "expiry_behind", "held back");
  CHECK(cure.finding().at("severity") == "warning");
  CHECK(says(cure.text(), "replication.max_sweep_rate"));

  set_rate(1'000'000);
  cluster.process(0)->signal(SIGHUP);
  cure.await_gone();
  const double before = delayed();
  write_some();
  CHECK(delayed() == before);
}

}  // namespace
}  // namespace parley::process_test
