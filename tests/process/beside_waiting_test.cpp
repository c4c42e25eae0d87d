// A cluster of 0.6.0 whose formats are off meets this version, which must not serve beside it.
#include "tests/process/sockets.h"
#include "tests/process/upgrading.h"

namespace parley::process_test {
namespace {

const std::vector<std::string> kKeepsTo05 = {"--compatible-with", "0.5"};

// Node i gets this version. It then waits for these members, and the first of them sees it as down.
void check_upgrade_waits(Upgrading& cluster, std::size_t i, const std::vector<std::size_t>& older) {
  cluster.relaunch(i, "");
  HttpAnswer probe;
  const auto is_named = [&](std::size_t member) {
    return says(probe.body, cluster.peer_endpoint(member));
  };
  const bool names_all = eventually(30s, [&] {
    probe = http_get(cluster.address(i), 7402, "/readyz");
    return std::ranges::all_of(older, is_named);
  });
  CAPTURE(probe.body, cluster.log(i));
  REQUIRE(names_all);
  CHECK(probe.status == 503);
  CHECK(says(probe.body, "an earlier release"));
  CHECK(http_get(cluster.address(i), 7402, "/healthz").status == 200);
  CHECK(comes_to_log(cluster, i, "upgrade.waiting"));
  CHECK(eventually(20s, [&] { return cluster.status_of(older.front(), i) == "DN"; }));
}

bool doctor_blames_version(Upgrading& cluster, std::size_t i) {
  const Json findings = cli_json(cluster, 0, {"doctor"}).json.value("findings", Json::array());
  return std::ranges::any_of(findings, [&](const Json& finding) {
    return finding.at("id") == "versions_differ" &&
           finding.at("nodes") == Json::array({cluster.address(i)});
  });
}

TEST_CASE("beside: a node that waits goes back, and is upgraded once the formats are on") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3, kKeepsTo05);
  Load load(cluster, {0, 1, 2});
  await_work(load);
  check_upgrade_waits(cluster, 2, {0, 1});
  await_work(load);
  for (const std::size_t i : {2U, 1U, 0U}) cluster.go_back(i);
  cluster.await_formats(last_release());
  for (const std::size_t i : cluster.members) cluster.upgrade(i);
  for (const std::size_t i : {0U, 1U}) CHECK_FALSE(says(cluster.log(i), "upgrade.waiting"));
  cluster.await_formats();
  const Expected expected = stop_unharmed(load);
  CHECK(count_wrong(*cluster.client({2}, 20s, false), expected) == 0);
}

TEST_CASE("beside: a node that waits goes on when all others are upgraded too") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3, kKeepsTo05);
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "before-", 300, "value ", expected);
  check_upgrade_waits(cluster, 2, {0, 1});
  check_upgrade_waits(cluster, 1, {0});
  cluster.relaunch(0, "");
  for (const std::size_t i : cluster.members) cluster.await_ready(i);
  cluster.await_members();
  cluster.await_formats();
  CHECK(count_wrong(*cluster.client({2}, 20s, false), expected, "all") == 0);
  for (const std::size_t i : cluster.members) CHECK_FALSE(says(cluster.log(i), "rebuilding"));
}

TEST_CASE("beside: a member that was down returns with the flag, and counts once it is upgraded") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3, kKeepsTo05);
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "before-", 300, "value ", expected);
  cluster.order(2, {"keyspace", "create", "single", "--rf", "1"});
  Expected single;
  write_all(*cluster.client({2}, 20s, false), "only-", 60, "value ", single, "single");

  // Only the member that is down holds the formats back.
  REQUIRE(cluster.terminate(2) == 0);
  for (const std::size_t i : {0U, 1U}) {
    cluster.relaunch(i, cluster.released_parleyd);
    cluster.await_ready(i);
  }
  check_upgrade_waits(cluster, 1, {0});
  cluster.relaunch(0, "");
  REQUIRE(eventually(30s, [&] {
    return says(http_get(cluster.address(0), 7402, "/readyz").body, "--upgrade-without");
  }));
  cluster.relaunch(0, "", {"--upgrade-without", cluster.peer_endpoint(2)});
  for (const std::size_t i : {0U, 1U}) cluster.await_ready(i);
  REQUIRE(cluster.wait_settled());

  cluster.launch(2);
  REQUIRE(eventually(60s, [&] { return cluster.status_of(0, 2) == "UJ"; }));
  CHECK(eventually(30s, [&] { return doctor_blames_version(cluster, 2); }));
  CHECK(cluster.cli(0, {"put", "refused", "value", "-c", "all"}).exit_code != 0);
  write_all(*cluster.client({0}, 20s, false), "missed-", 300, "value ", expected);

  cluster.upgrade(2);
  cluster.await_formats();
  const auto db = cluster.client({2}, 20s, false);
  CHECK(eventually(30s, [&] { return count_diverged(*db, keys_of(expected)) == 0; }));
  CHECK(count_wrong(*db, expected, "all") == 0);
  CHECK(count_wrong(*db, single, "all", "single") == 0);
}

}  // namespace
}  // namespace parley::process_test
