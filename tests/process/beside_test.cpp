// Programs of the last release beside those of this one. `./dev test --beside` builds the former
// (tools/dev/released.sh), and says where they are.
#include <filesystem>

#include "tests/process/deploy.h"
#include "tests/process/doctor.h"
#include "tests/process/operated_cluster.h"
#include "tests/process/upgrading.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// Runs functions of released_features.sh at node i, with the `parley` of that folder.
void run_features(LocalCluster& cluster, std::size_t i, const std::string& programs,
                  const std::string& commands) {
  const std::string prelude = R"sh(
    . "$1/released_writes.sh"; . "$1/released_features.sh"
    programs=$2 secret=$3
    operator() { "$programs/parley" --timeout 20s ${secret:+--secret-file "$secret"} "$@"; }
  )sh";
  const RunResult result =
      local::run({"sh", "-ec", prelude + commands, "sh", source_dir() + "/tests/process", programs,
                  cluster.login_file()},
                 {}, 120s, {"PARLEY_ENDPOINTS=" + cluster.client_endpoint(i)});
  CAPTURE(i, programs, commands, result.err);
  REQUIRE(result.exit_code == 0);
}

// Each of the first three nodes coordinates the features of `release`, and the next one reads them.
// The programs of the two folders take turns.
void check_features_work(LocalCluster& cluster, const std::string& release,
                         const std::array<std::string, 2>& programs) {
  static int rounds = 0;
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string name = "round" + std::to_string(++rounds);
    const std::string which = release.substr(release.find('.') + 1) + " " + name;
    run_features(cluster, i, programs.at(i % 2),
                 "each_feature write " + which + "; call_cluster " + name);
    run_features(cluster, (i + 1) % 3, programs.at((i + 1) % 2), "each_feature check " + which);
  }
  // After a join, a purge first waits until the former owners have handed their keys over.
  RunResult purge;
  eventually(90s, [&] {
    purge = cluster.cli(0, {"purge", "--wait", "--timeout", "25s"});
    return !says(purge.err, "has not ended in time");
  });
  INFO(purge.err);
  REQUIRE(purge.exit_code == 0);
}

}  // namespace

TEST_CASE("beside a release: the doctor works through nodes of either version", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  await_verdict(cluster, 0, "ok");
  cluster.upgrade(2);
  for (const std::size_t ask : {0U, 2U}) {
    const std::string notice = ask == 2 ? " can_go_back" : "";
    CHECK(await_verdict(cluster, ask, "warning versions_differ" + notice).at(0).at("nodes") ==
          Json::array({cluster.address(0), cluster.address(1)}));
  }
  for (const std::size_t i : {1U, 2U}) cluster.kill9(i);
  // A node remembers the version of a member that is down.
  await_verdict(cluster, 0, "critical majority_down keys_unavailable member_down versions_differ");
}

TEST_CASE("beside: the clients of each version work with the nodes of the other", "[beside]") {
  const std::string released = released_programs(), own = local::program_folder();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  check_features_work(cluster, last_release(), {own, own});
  for (const std::size_t i : cluster.members) cluster.upgrade(i);
  cluster.await_formats();
  check_features_work(cluster, last_release(), {released, released});
  check_features_work(cluster, this_release(), {own, own});

  const std::string node = cluster.client_endpoint(0);
  const auto status = local::run({released + "/parley", "status", "-o", "json", "-e", node});
  CHECK(Json::parse(status.out).at("nodes").size() == 3);
  CHECK(local::run({released + "/app", node, "older"}).out == "from a program\n");
}

TEST_CASE("beside: a released cluster is upgraded, grows, loses a disk and shrinks unnoticed",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 6, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 1000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  for (const std::size_t i : {0U, 1U, 2U}) {
    await_work(load);
    cluster.upgrade(i);
    CHECK_FALSE(says(cluster.log(i), "upgrade.waiting"));
    if (i == 2) break;
    check_features_work(cluster, last_release(), {local::program_folder(), released});
    cluster.add(cluster.members.size());  // The cluster grows while it has both versions.
  }
  while (cluster.members.size() < 6) cluster.add(cluster.members.size());
  cluster.kill9(1);
  std::filesystem::remove_all(cluster.data_dir(1));
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1, 60s));
  for (const std::size_t i : {0U, 2U, 5U}) {
    cluster.await_members();
    REQUIRE(cluster.decommission(3, i, {"--yes"}).exit_code == 0);
    std::erase(cluster.members, i);
  }
  expected.merge(stop_unharmed(load, {cluster.address(1)}));
  cluster.await_members();
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);

  // The release refuses the directory of an upgraded cluster, and harms nothing.
  cluster.await_formats();
  cluster.relaunch(3, cluster.released_parleyd);
  CHECK(cluster.process(3)->wait(20s) == 1);
  CHECK(says(cluster.log(3), "a format that this version does not know"));
  cluster.upgrade(3);
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}

TEST_CASE("beside: a node goes back with a copy of its disk (a member is not upgraded yet)",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "before-", 300, "value ", expected);
  for (const std::size_t i : {0U, 1U}) {
    REQUIRE(cluster.terminate(i) == 0);
    copy_directory(cluster.data_dir(i), cluster.data_dir(i) + ".copy");
    cluster.upgrade(i);
  }
  write_all(*cluster.client({0}, 20s, false), "mixed-", 300, "value ", expected);
  for (const std::size_t i : {0U, 1U}) {
    REQUIRE(cluster.terminate(i) == 0);
    std::filesystem::remove_all(cluster.data_dir(i));
    std::filesystem::rename(cluster.data_dir(i) + ".copy", cluster.data_dir(i));
    cluster.go_back(i);
  }
  CHECK(count_wrong(*cluster.client({0}, 20s, false), expected) == 0);
}

TEST_CASE("beside: an upgraded cluster gets keyspaces, and changes with a member down",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 6, 4);
  Expected expected, carts;
  write_all(*cluster.client({0}, 20s), "before-", 300, "value ", expected);
  REQUIRE(cluster.client({0}, 20s)->set_consistency("default", "one", "").ok());
  Load load(cluster, {0, 1, 2});
  for (const std::size_t i : cluster.members) cluster.upgrade(i);
  cluster.order(0, {"keyspace", "create", "carts", "--timeout", "20s"});
  const auto kept = cluster.client({3}, 20s)->keyspace("default");
  REQUIRE(kept.ok());
  CHECK(kept->read_level == "one");

  write_all(*cluster.client({0}, 20s), "before-", 300, "cart ", carts, "carts");
  Load carts_load(cluster.client({0, 1, 2}, 20s), "", "carts");
  cluster.order(1, {"keyspace", "alter", "carts", "--rf", "4"});
  cluster.add(4);
  cluster.kill9(2);
  REQUIRE(eventually(20s, [&] { return cluster.status_of(0, 2) == "DN"; }));
  cluster.order(0, {"decommission", cluster.address(3), "--yes"});
  CHECK(cluster.process(3)->wait(20s) == 0);
  std::erase(cluster.members, 3U);
  await_work(carts_load);
  cluster.take_part(2);
  carts.merge(stop_unharmed(carts_load));
  expected.merge(stop_unharmed(load));
  CHECK(count_wrong(*cluster.client({2}, 20s, false), expected) == 0);
  CHECK(count_wrong(*cluster.client({2}, 20s, false), carts, "quorum", "carts") == 0);

  cluster.await_formats();
  cluster.use_program(5, released + "/parleyd");
  cluster.launch(5);
  CHECK(cluster.process(5)->wait(20s) == 1);
  INFO(cluster.log(5));
  CHECK(says(cluster.log(5), "version at " + cluster.address(5)));
  CHECK(says(cluster.log(5), "start a newer version"));
  cluster.await_members();
}

TEST_CASE("beside: a cluster of both versions changes, until its last old member is gone",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 6, 4);
  for (const std::size_t i : {0U, 1U, 2U}) cluster.upgrade(i);
  Expected expected;
  write_all(*cluster.client({0}, 20s), "before-", 300, "value ", expected);
  Load load(cluster, {0, 1, 2});
  REQUIRE(cluster.client({0}, 20s, false)->set_consistency("default", "one", "").ok());
  CHECK(eventually(10s, [&] {
    const auto keyspace = cluster.client({3}, 2s, false)->keyspace("default");
    return keyspace.ok() && keyspace->read_level == "one";
  }));
  cluster.use_program(4, released + "/parleyd");
  cluster.add(4);
  cluster.add(5);
  cluster.order(3, {"weight", cluster.address(0), "128", "--yes"});
  for (const std::size_t i : {5U, 4U}) {
    cluster.await_members();
    cluster.order(i == 5 ? 3 : 0, {"decommission", cluster.address(i), "--yes"});
    std::erase(cluster.members, i);
  }
  cluster.await_members();
  cluster.kill9(3);
  std::erase(cluster.members, 3U);
  for (const std::size_t i : cluster.members) {
    REQUIRE(eventually(20s, [&] { return cluster.status_of(i, 3) == "DN"; }));
  }
  cluster.order(0, {"remove", cluster.address(3), "--yes"});
  cluster.await_formats();
  expected.merge(stop_unharmed(load, {cluster.address(3)}));
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
}

TEST_CASE("beside: a released cluster is secured in the restart that upgrades it", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  OperatedCluster cluster(3);
  for (const std::size_t i : cluster.members) cluster.use_program(i, released + "/parleyd");
  cluster.start_members(Security::Plain);
  for (const std::size_t i : cluster.members) cluster.use_program(i, "");
  cluster.become_secured();
  cluster.stop_load();

  const auto get =
      local::run({released + "/parley", "get", "before-0", "-e", cluster.client_endpoint(0)});
  INFO(get.err);
  CHECK(get.exit_code > 1);
  CHECK(get.out.empty());
  CHECK(says(get.err, "needs TLS and a login"));
}

TEST_CASE("beside: the pods of a released manifest take the present one under load", "[beside]") {
  const std::string released = released_programs();
  if (!released.empty()) check_deployment("actions.py", "upgrade");
}

TEST_CASE("beside: a secured cluster is upgraded node by node, and keeps its users", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  OperatedCluster cluster(3);
  for (const std::size_t i : cluster.members) cluster.use_program(i, released + "/parleyd");
  cluster.start_members(Security::Secured);
  cluster.run_load_as(cluster.add_user("app"));
  for (const std::size_t i : cluster.members) {
    cluster.use_program(i, "");
    cluster.restart(i, Security::Secured);
    check_features_work(cluster, last_release(), {local::program_folder(), released});
    const std::string password = cluster.add_user("user" + std::to_string(i));
    for (const std::size_t ask : cluster.members) CHECK(cluster.answer_to(password, ask) == "ok");
  }
  cluster.stop_load();
  const auto status = local::run({released + "/parley", "status", "--secret-file",
                                  cluster.secret_file(0), "-e", cluster.client_endpoint(0)});
  INFO(status.err);
  CHECK(status.exit_code == 0);
}

TEST_CASE("beside: a member takes a name in its upgrade, and is replaced by it", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 4, 3);
  cluster.order(0, {"put", "key", "value", "-c", "all"});
  const auto has_name = [&cluster](std::size_t i, const std::string& name) {
    return eventually(30s, [&] { return info_of(cluster, i).name == name; });
  };
  cluster.add_flags(3, {"--name", "db", "--set", "membership.takeover_timeout=1s"});
  cluster.upgrade(2, {"--name", "db"});
  REQUIRE(has_name(2, "db"));
  const std::string id = info_of(cluster, 2).node;
  cluster.kill9(2);
  std::filesystem::remove_all(cluster.data_dir(2));
  cluster.set_flags(2, {"--name", "other"});
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2, 60s));
  CHECK(info_of(cluster, 2).node != id);
  CHECK(has_name(2, "other"));
  cluster.add(3);
  CHECK(info_of(cluster, 3).node == id);
  cluster.order(3, {"get", "key", "-c", "all"});
}

TEST_CASE("beside: a released parley works in a cut-off centre (local defaults)", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  LocalCluster cluster({.dcs = {{"east", 1}, {"west", 2}}});
  REQUIRE(cluster.start(60s));
  REQUIRE(cluster
              .cli(1, {"keyspace", "create", "carts", "--rf", "1", "--read", "local_quorum",
                       "--write", "local_quorum", "--timeout", "20s"})
              .exit_code == 0);
  REQUIRE(eventually(20s, [&] { return cluster.client({2})->keyspace("carts").ok(); }));
  REQUIRE(cluster.cli(1, {"fault", "partition", "east", "/", "west"}).exit_code == 0);
  const auto old = [&](std::vector<std::string> words) {
    words.insert(words.begin(), released + "/parley");
    words.insert(words.end(),
                 {"-e", cluster.client_endpoint(1), "-k", "carts", "--timeout", "20s"});
    const auto result = local::run(words);
    CAPTURE(words, result.err);
    CHECK(result.exit_code == 0);
    return result.out;
  };
  for (const char* key : {"a", "b", "c", "a"}) old({"put", key, "v", "--ttl", "1h"});
  old({"del", "b"});
  CHECK(old({"get", "a"}) == "v");
  CHECK(old({"count"}) == "2\n");
}
