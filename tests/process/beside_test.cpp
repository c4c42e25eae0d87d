// Programs of a released version beside those of this one. `./dev test --beside COMMIT` builds the
// former (tools/dev/released.sh), and says where they are.
#include <cstdlib>
#include <filesystem>

#include "tests/process/chat_site.h"
#include "tests/process/deploy.h"
#include "tests/process/doctor.h"
#include "tests/process/load.h"
#include "tests/process/operated_cluster.h"
#include "tests/process/shrinking.h"
#include "tests/process/upgrading.h"

using namespace parley;
using namespace parley::process_test;

namespace {

void await_work(const Load& load) {
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
}

Expected stop_unharmed(Load& load, const std::set<std::string>& lost_disks = {}) {
  await_work(load);
  Expected acked = load.stop(lost_disks);
  INFO(load.why());
  CHECK(load.failed() == 0);
  return acked;
}

// Only the node `old` still runs the release.
void check_keyspaces_are_refused(LocalCluster& cluster, std::size_t old) {
  for (const std::size_t ask : {std::size_t{0}, old}) {
    const auto create = cluster.cli(ask, {"keyspace", "create", "carts"});
    CAPTURE(ask, create.err);
    CHECK(create.exit_code == 2);
    CHECK(says(create.err, cluster.address(old)));
  }
}

// It is possible as soon as the cluster has its first layout.
void create_carts(LocalCluster& cluster) {
  RunResult create;
  eventually(20s, [&] {
    create = cluster.cli(0, {"keyspace", "create", "carts"});
    return create.exit_code == 0;
  });
  INFO(create.err);
  REQUIRE(create.exit_code == 0);
}

// The nodes after this one, up to the third, still run the release.
void check_expiry_is_refused(LocalCluster& cluster, std::size_t upgraded) {
  const auto put = cluster.cli(upgraded, {"put", "session", "x", "--ttl", "1h"});
  INFO(put.err);
  CHECK(put.exit_code != 0);
  CHECK((says(put.err, cluster.address(2)) || says(put.err, cluster.address(upgraded + 1))));
  const auto old = cluster.cli(2, {"put", "session", "x", "--ttl", "1h"});
  INFO(old.err);
  CHECK(old.exit_code == put.exit_code);
  CHECK(cluster.cli(2, {"get", "session"}).exit_code == 1);
}

void check_purge_is_refused(LocalCluster& cluster, std::size_t upgraded) {
  const auto purge = cluster.cli(upgraded, {"purge", "--wait"});
  INFO(purge.err);
  CHECK(purge.exit_code != 0);
  CHECK(says(purge.err, "it runs a version that cannot purge"));
  CHECK((says(purge.err, cluster.address(2)) || says(purge.err, cluster.address(upgraded + 1))));
  CHECK(cluster.cli(2, {"purge"}).exit_code != 0);
}

// Each of the first three nodes coordinates one of everything, and the next one reads it.
void check_features_work(LocalCluster& cluster) {
  const auto run = [&](std::size_t i, std::vector<std::string> words, const std::string& in = "") {
    words.insert(words.end(), {"--timeout", "20s"});
    const auto result = cluster.cli(i % 3, words, in);
    CAPTURE(i, words, result.err);
    REQUIRE(result.exit_code == 0);
    return result.out;
  };
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string id = run(i, {"id"}), key = "feature-" + id.substr(0, id.size() - 1);
    run(i, {"put", key, "x", "--ttl", "1h", "--if-absent"});
    CHECK(std::stol(run(i + 1, {"apply", key, "TTL"})) > 0);
    run(i + 1, {"del", key});
    run(i, {"incr", key, "2"});
    CHECK(run(i + 1, {"incr", key, "3"}) == "5\n");
    run(i, {"counter", "add", key + "-counter", "2"});
    CHECK(run(i + 1, {"counter", "add", key + "-counter", "3"}) == "5\n");
    run(i, {"batch", "-"}, Json{{"key", key + "-batch"}, {"value", "y"}}.dump());
    CHECK(says(run(i + 1, {"watch", key + "-batch", "--from", "start", "--limit", "2"}), "\ty"));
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
  const std::string unchecked = is_before_runs(released) ? " not_checked" : "";
  await_verdict(cluster, 0, "ok" + unchecked);
  cluster.upgrade(2);
  for (const std::size_t ask : {0U, 2U}) {
    const std::string notice = unchecked.empty() && ask == 2 ? " can_go_back" : unchecked;
    CHECK(await_verdict(cluster, ask, "warning versions_differ" + notice).at(0).at("nodes") ==
          Json::array({cluster.address(0), cluster.address(1)}));
  }
  for (const std::size_t i : {1U, 2U}) cluster.kill9(i);
  // From 0.4.0 on a node remembers the version of a member that is down.
  await_verdict(cluster, 0,
                "critical majority_down keys_unavailable member_down" +
                    (unchecked.empty() ? " versions_differ" : unchecked));
}

TEST_CASE("beside: a released cluster is upgraded, grows, loses a disk and shrinks unnoticed",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 6, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 1000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  int released_format = 0;
  for (const std::size_t i : {0U, 1U, 2U}) {
    await_work(load);
    released_format = cluster.upgrade(i);
    if (i == 2) break;
    if (is_before_layouts(released)) {
      check_expiry_is_refused(cluster, i);
      check_purge_is_refused(cluster, i);
    } else {
      check_features_work(cluster);
    }
    if (released_format > 1) {  // the cluster grows while it has both versions
      cluster.add(cluster.members.size());
      continue;
    }
    // A member of the first release lets nobody in where there is data.
    cluster.launch(3);
    CHECK(cluster.process(3)->wait(20s) == 1);
    CHECK(says(cluster.log(3), "joining a cluster with data is not supported yet"));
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

  CHECK(cluster.cli(3, {"put", "session", "x", "--ttl", "1h"}).exit_code == 0);

  // Whoever has not upgraded yet works with the new nodes.
  const std::string node = cluster.client_endpoint(3);
  const auto put = local::run({released + "/parley", "put", "old", "value", "-e", node});
  INFO(put.err);
  CHECK(put.exit_code == 0);
  CHECK(local::run({released + "/parley", "get", "old", "-e", node}).out ==
        (released_format == 1 ? "value\n" : "value"));
  const auto status = local::run({released + "/parley", "status", "-o", "json", "-e", node});
  CHECK(Json::parse(status.out).at("nodes").size() == 3);
  CHECK(local::run({released + "/app", node, "older"}).out == "from a program\n");

  cluster.await_formats();
  REQUIRE(cluster.terminate(3) == 0);
  if (format_of(cluster.data_dir(3)) == released_format) {
    // The release opens this file, but refuses the state of an upgraded cluster and harms nothing.
    cluster.use_program(3, released + "/parleyd");
    cluster.launch(3);
    CHECK(cluster.process(3)->wait(20s) == 1);
    CHECK(says(cluster.log(3), "a format that this version does not know"));
    cluster.use_program(3, "");
    cluster.take_part(3);
    CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
    return;
  }
  // The released node refuses a newer format in one line, and leaves the database as it is.
  const std::string database = cluster.data_dir(3) + "/parley.db";
  const std::string before = local::read_file(database);
  REQUIRE(!before.empty());
  const auto refusal = local::run(
      {released + "/parleyd", "--data-dir", cluster.data_dir(3), "--listen", cluster.address(3)});
  INFO(refusal.err);
  CHECK(refusal.exit_code == 1);
  CHECK(says(refusal.err, "written by a newer version"));
  CHECK(refusal.err.find('\n') + 1 == refusal.err.size());
  CHECK((local::read_file(database) == before));
}

TEST_CASE("beside: a node goes back with a copy of its disk (a member is not upgraded yet)",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || is_before_layouts(released)) return;
  Upgrading cluster(released, 3, 3);
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "before-", 300, "value ", expected);
  for (const std::size_t i : {0U, 1U}) {
    REQUIRE(cluster.terminate(i) == 0);
    copy_directory(cluster.data_dir(i), cluster.data_dir(i) + ".copy");
    cluster.use_program(i, "");
    cluster.take_part(i);
  }
  write_all(*cluster.client({0}, 20s, false), "mixed-", 300, "value ", expected);
  for (const std::size_t i : {0U, 1U}) {
    REQUIRE(cluster.terminate(i) == 0);
    std::filesystem::remove_all(cluster.data_dir(i));
    std::filesystem::rename(cluster.data_dir(i) + ".copy", cluster.data_dir(i));
    cluster.use_program(i, released + "/parleyd");
    cluster.take_part(i);
  }
  CHECK(count_wrong(*cluster.client({0}, 20s, false), expected) == 0);
}

TEST_CASE("beside: a separator waits for the last upgrade, and then keeps the release out",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || is_before_layouts(released) || !is_before_runs(released)) return;
  Upgrading cluster(released, 4, 3);
  const std::vector<std::string> create = {"keyspace", "create", "chat", "--separator", "/"};
  for (const std::size_t i : {0U, 1U}) cluster.upgrade(i);
  for (const std::size_t ask : {0U, 2U}) {
    const auto refusal = cluster.cli(ask, create);
    CAPTURE(ask, refusal.err);
    CHECK(refusal.exit_code == 2);
    CHECK(says(refusal.err, cluster.address(2)));
    CHECK(cluster.cli(ask, {"keyspace", "alter", "default", "--separator", "/"}).exit_code == 2);
    CHECK(cluster.cli(ask, {"keyspace", "list", "-o", "raw"}).out == "default\n");
  }
  const std::string copy = cluster.data_dir(2) + ".copy";
  REQUIRE(cluster.terminate(2) == 0);
  copy_directory(cluster.data_dir(2), copy);
  cluster.use_program(2, "");
  cluster.take_part(2);
  cluster.order(0, create);

  REQUIRE(cluster.terminate(2) == 0);
  for (const std::size_t i : {2U, 3U}) {
    cluster.use_program(i, released + "/parleyd");
    cluster.launch(i);
    CHECK(cluster.process(i)->wait(20s).value_or(0) != 0);
    CHECK(says(cluster.log(i), "newer version"));
  }
  std::filesystem::remove_all(cluster.data_dir(2));
  std::filesystem::rename(copy, cluster.data_dir(2));
  cluster.add_flags(2, {"--set", "membership.takeover_timeout=1s"});
  cluster.launch(2);
  REQUIRE(
      eventually(30s, [&] { return says(cluster.cli(0, {"doctor"}).out, "upgrade it again"); }));
  const auto put = local::run(
      {released + "/parley", "put", "ann/1", "v", "-k", "chat", "-e", cluster.client_endpoint(0)});
  CHECK(put.exit_code == 0);
  CHECK(cluster.cli(0, {"put", "ann/2", "v", "-k", "chat", "-c", "all"}).exit_code != 0);
  CHECK(cluster.cli(1, {"range", "ann/1", "-k", "chat"}).out == "ann/1\tv\n");
  cluster.kill9(2);
  cluster.use_program(2, "");
  cluster.take_part(2);
  CHECK(cluster.cli(2, {"range", "ann/1", "-k", "chat", "-c", "all"}).out == "ann/1\tv\n");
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
  for (const std::size_t i : {0U, 1U, 2U}) cluster.upgrade(i);
  if (is_before_layouts(released)) check_keyspaces_are_refused(cluster, 3);
  cluster.upgrade(3);
  create_carts(cluster);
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
  if (cluster.upgrade(0) == 1) return;  // the first release consents to no change
  cluster.upgrade(1);
  cluster.upgrade(2);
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
  if (is_before_layouts(released)) check_keyspaces_are_refused(cluster, 3);
  cluster.kill9(3);
  std::erase(cluster.members, 3U);
  for (const std::size_t i : cluster.members) {
    REQUIRE(eventually(20s, [&] { return cluster.status_of(i, 3) == "DN"; }));
  }
  cluster.order(0, {"remove", cluster.address(3), "--yes"});
  create_carts(cluster);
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
  if (!released.empty() && !is_before_layouts(released)) check_deployment("actions.py", "upgrade");
}

TEST_CASE("beside: a secured cluster is upgraded node by node, and keeps its users", "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || is_before_layouts(released)) return;
  OperatedCluster cluster(3);
  for (const std::size_t i : cluster.members) cluster.use_program(i, released + "/parleyd");
  cluster.start_members(Security::Secured);
  cluster.run_load_as(cluster.add_user("app"));
  for (const std::size_t i : cluster.members) {
    cluster.use_program(i, "");
    cluster.restart(i, Security::Secured);
    check_features_work(cluster);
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
  for (const std::size_t i : {2U, 3U}) cluster.add_flags(i, {"--name", "db"});
  cluster.add_flags(3, {"--set", "membership.takeover_timeout=1s"});
  cluster.upgrade(2);
  if (is_before_layouts(released)) {
    for (const std::size_t i : {0U, 1U}) cluster.upgrade(i);
  }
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

TEST_CASE("beside: a released parley lists no keyspace with a separator, and says so", "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || is_before_layouts(released) || !is_before_runs(released)) return;
  const ChatSite at({.nodes = 3}, "--rf 1");
  at.add("ann/", 1, 50);
  const std::string old = "'" + released + "/parley' --timeout 50s ";
  at.ok(old + "put -k chat bob/1 hello");
  CHECK(at.range("bob/") == "bob/1 hello");
  CHECK(at.ok(old + "get -k chat ann/0007 -o raw") == "v");
  for (const char* words : {"scan -k chat", "scan -k chat --prefix ann/", "count -k chat",
                            "export -k chat all.jsonl", "backup one -k chat", "backup all"})
    CHECK(at.ends(old + words, 2, "separator").empty());
  CHECK_FALSE(at.has_file("all.jsonl"));
  for (const std::string words : {"backup verify one", "backup verify all"}) {
    at.ends(old + words, 2, "unfinished");
    at.ends("parley " + words, 2, "unfinished");
  }
  CHECK(at.json("backup all").at("keys") == 51);
  for (const char* words : {"backup verify all", "restore all -k chat --as copy", "backup all"})
    at.ends(old + words, 2, "later version");
}

TEST_CASE("beside: a released node is sent quorum for the levels of centres", "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || !is_before_runs(released)) return;
  Upgrading cluster(released, 1, 1);
  for (const char* level : {"local_quorum", "each_quorum"}) {
    cluster.order(0, {"put", "k", "v", "-c", level, "--dc", "west"});
    CHECK(cluster.client({0}, 20s)->get("k", read_at(level)).level == "quorum");
    CHECK_FALSE(cluster.client({0}, 20s)->del("k", write_at(level)).error);
  }
}

TEST_CASE("beside: a released parley works in a cut-off centre (local defaults)", "[beside]") {
  const std::string released = released_programs();
  if (released.empty() || is_before_layouts(released)) return;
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
