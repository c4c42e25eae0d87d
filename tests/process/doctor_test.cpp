// `parley doctor` before real faults. Its cures are typed as it prints them.
#include "tests/process/doctor.h"

#include "tests/process/cures.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

void type_line(LocalCluster& cluster, const std::string& line) {
  run_line(cluster, 0, "parley " + line);
}

TEST_CASE("doctor: a node that waits for its seed says so, and one node alone is all right") {
  LocalCluster cluster({.nodes = 2});
  CHECK(cluster.cli(1, {"doctor"}).exit_code == 3);
  CHECK(cluster.cli(1, {"doctor", "--ignore", "disk_low,no_such_id"}).exit_code == 2);
  cluster.launch(1);
  await_verdict(cluster, 1, "critical no_cluster");
  CHECK(eventually(20s, [&] {
    return cluster.cli(1, {"doctor"}).out.find(cluster.address(0)) != std::string::npos;
  }));

  LocalCluster alone({.nodes = 1});
  REQUIRE(alone.start());
  await_verdict(alone, 0, "ok single_node");
  const RunResult both = local::run({local::program_folder() + "/parley", "doctor", "-e",
                                     cluster.address(1) + "," + alone.address(0)});
  CHECK(both.exit_code == 0);
  CHECK(both.out.find("as " + alone.address(0) + " sees it") != std::string::npos);
}

TEST_CASE("doctor: it finds weak levels and a wrong clock, and its cures work") {
  LocalCluster cluster({.nodes = 3, .flags = {"--allow-faults"}});
  REQUIRE(cluster.start());
  await_verdict(cluster, 0, "ok");

  type_line(cluster, "keyspace create carts --rf 2 --write all");
  const Json weak = await_verdict(cluster, 0, "warning node_loss").at(0);
  CHECK(weak.at("keyspaces") == Json::array({"carts"}));
  CHECK(cluster.cli(0, {"doctor", "--ignore", "node_loss,member_silent"}).exit_code == 0);
  Cure levels(cluster, 0, "node_loss");
  levels.run("consistency set");
  levels.run("keyspace alter");
  levels.await_gone();
  await_verdict(cluster, 0, "ok");

  type_line(cluster, "fault skew " + cluster.address(1) + " 30s");
  for (const std::size_t ask : {0U, 1U}) {
    const Json skewed = await_verdict(cluster, ask, "warning faults_injected clock_off");
    CHECK(skewed.at(1).at("nodes") == Json::array({cluster.address(1)}));
  }
  Cure faults(cluster, 0, "faults_injected");
  CHECK(faults.run("fault list").find(cluster.address(1)) != std::string::npos);
  faults.run("fault heal");
  faults.await_gone();
  await_verdict(cluster, 0, "ok");
}

TEST_CASE("doctor: it follows members that hang, die and come back") {
  // A member that hangs stays a suspect for long. One that is killed is known by its closed port.
  LocalCluster cluster(
      {.nodes = 3,
       .flags = {"--set", "purge.after=1s", "--set", "membership.suspicion_factor=32"}});
  REQUIRE(cluster.start());
  cluster.stop(2);
  await_verdict(cluster, 0, "warning member_silent");
  cluster.kill9(2);
  await_verdict(cluster, 0, "warning member_down");
  type_line(cluster, "put k v");
  type_line(cluster, "del k");
  CHECK(cluster.cli(0, {"purge"}).exit_code == 4);
  for (const Json& one : await_verdict(cluster, 0, "warning member_down purge_waits hints_waiting"))
    CHECK(one.at("nodes") == Json::array({cluster.address(2)}));

  cluster.kill9(1);
  await_verdict(cluster, 0,
                "critical majority_down keys_unavailable member_down purge_waits hints_waiting");
  CHECK(cluster.cli(0, {"get", "k"}).exit_code == 4);
  for (const std::size_t i : {1U, 2U}) cluster.launch(i);
  await_verdict(cluster, 0, "ok");
}

TEST_CASE("doctor: it tells how to turn racks on, and for whom a change waits (named nodes)") {
  LocalCluster cluster({.nodes = 4,
                        .node_flags = {{"--name", "ann"},
                                       {"--name", "bob", "--rack", "b"},
                                       {"--name", "cat", "--rack", "c"},
                                       {"--name", "dan", "--rack", "c"}}});
  REQUIRE(cluster.start());
  await_verdict(cluster, 0, "warning rack_loss racks_off");
  Cure racks(cluster, 0, "rack_loss", "ann=RACK");
  racks.run("enable-racks", {.fill = {{"RACK", "a"}}});
  racks.run("enable-racks", {.fill = {{"RACK", "a"}}, .options = "--yes"});
  racks.await_gone();
  await_verdict(cluster, 0, "ok");

  type_line(cluster, "keyspace create cache --rf 1");
  cluster.kill9(3);
  type_line(cluster, "keyspace alter cache --rf 3 --no-wait");
  const Json findings =
      await_verdict(cluster, 0, "critical keys_unavailable member_down change_waits node_loss");
  CHECK(findings.at(2).at("nodes") == Json::array({"dan"}));
  CHECK(findings.dump().find(cluster.address(3)) == std::string::npos);
}

TEST_CASE("doctor: an observer learns of a peer's certificate, and of a wrong secret") {
  if (!has_tool("openssl version")) return;
  SecuredCluster cluster(3);
  cluster.ok(
      "parley secret new >other; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 "
      "-nodes -subj /CN=own -days 3 -keyout own.key -out own.pem");
  LocalCluster& nodes = cluster.nodes();
  nodes.add_flags(1, {"--tls-cert", "own.pem", "--tls-key", "own.key"});
  cluster.start();
  cluster.add_user("monitor", "--observe");
  cluster.add_user("app", "--write default");
  nodes.log_in_with(cluster.path("secret"));
  await_verdict(nodes, 0, "warning certificate_expiring");
  cluster.check_fails("as monitor doctor", 1, "the certificate of " + nodes.address(1));
  cluster.check_fails("as app doctor", 8, "observe");

  nodes.kill9(2);
  cluster.before_launch(2, "secret=other");
  nodes.launch(2);
  CHECK(await_verdict(nodes, 0, "warning member_refused certificate_expiring").at(0).at("nodes") ==
        Json::array({nodes.address(2)}));
  nodes.log_in_with(cluster.path("other"));
  await_verdict(nodes, 2,
                "critical majority_down keys_unavailable member_refused member_not_ready");
}

}  // namespace
}  // namespace parley::process_test
