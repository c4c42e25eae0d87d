// What operators see and do while a data centre is cut off or lost.
#include "tests/process/dc_operator.h"
#include "tests/process/doctor.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

TEST_CASE("dc trouble: both sides report a cut, and the lag ends when it heals") {
  DcOperator cluster({.dcs = {{"east", 3}, {"west", 3}}, .wan = 100ms});
  REQUIRE(cluster.start(120s));
  await_verdict(cluster, 0, "ok dc_majority");
  cluster.type(0, "fault partition east / west");
  cluster.type(0, "put k v");
  const auto written = std::chrono::steady_clock::now();
  const auto age_ms = [&] { return to_millis(std::chrono::steady_clock::now() - written); };
  cluster.await_state(0, 1, "unreachable");
  cluster.await_state(3, 0, "unreachable");
  const std::int64_t cut_ms = age_ms();
  CHECK(cluster.centre(3, 1).at("behind").at(0).at("ms") >= cut_ms);
  CHECK(cluster.centre(0, 1).at("behind").at(0).at("is_known") == false);
  const std::string served = http_get(cluster.address(3), 7402, "/metrics").body;
  CHECK(metric(served, "parley_dc_behind_seconds{peer_dc=\"east\"}") * 1000 >=
        static_cast<double>(cut_ms));
  CHECK(metric(served, "parley_dc_members{") == 6);
  CHECK(metric(served, "parley_dc_members_up{") == 3);
  cluster.type(0, "doctor", 1, {"warning: cluster", "west is cut off or down"});
  cluster.type(3, "doctor", 1, {"critical keys_unavailable", "east is cut off or down"});
  cluster.type(3, "dc remove east --home west --yes", 1, {"no majority", "parley recover"});

  cluster.type(0, "fault heal");
  cluster.await_state(0, 1, "up");
  REQUIRE(eventually(90s, [&] {
    const std::int64_t before_ms = age_ms();
    const Json lag = cluster.centre(0, 1).at("behind").at(0);
    return lag.at("is_known") == true && lag.at("ms") < before_ms;
  }));
  cluster.type(3, "inspect k", 0, {"all replicas are equal"});
}

TEST_CASE("dc trouble: changes are aborted, and a lost home is removed with a warning") {
  DcOperator cluster({.dcs = {{"east", 1}, {"west", 1}, {"north", 1}}});
  REQUIRE(cluster.start(120s));
  cluster.type(0, "keyspace create only --rf east=1");
  cluster.type(0, "put k v -c all");
  cluster.kill9(0);
  cluster.await_state(1, 0, "unreachable");

  // Neither change can end without east.
  cluster.type(1, "keyspace alter only --rf east=1,west=1 --home west --no-wait", 0,
               {"east=1->east=1,west=1", "east->west"});
  cluster.type(1, "dc status", 0, {"filling", "to east=1,west=1 (home west)"});
  cluster.type(1, "topology abort", 0, {"keeps east=1 (home east)"});
  for (const char* abort : {"topology abort", "dc remove north --abort"}) {
    cluster.type(1, "dc remove north --yes --no-wait");
    CHECK(cluster.centre(1, 2).at("state") == "leaving");
    cluster.type(1, abort, 0, {"north stays"});
    CHECK(cluster.centre(1, 2).at("state") == "up");
  }

  const std::string removal = "dc remove east --home west";
  cluster.type(1, removal, 0,
               {"behind it", "in 'only': no other centre", "in 'default': it is the only home",
                "must be stopped", "--accept-loss"});
  cluster.type(1, removal + " --yes", 1, {"--accept-loss"});
  cluster.type(1, removal + " --yes --accept-loss --if-up", 1, {"is down"});
  cluster.type(1, removal + " --yes --accept-loss", 0, {"all keys are lost", "east is removed"});
  CHECK(values_of(cluster.ask(1, "get k")) == std::set<std::string>{"v"});
}

}  // namespace
}  // namespace parley::process_test
