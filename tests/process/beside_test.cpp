// Programs of a released version beside those of this one. `./dev test --beside COMMIT` builds the
// former (tools/dev/released.sh), and says where they are.
#include <cstdlib>
#include <filesystem>

#include "tests/process/load.h"
#include "tests/process/operated_cluster.h"
#include "tests/process/shrinking.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// Of a stopped node: the lowest byte of SQLite's `user_version`.
int format_of(const std::string& data_dir) {
  return static_cast<unsigned char>(local::read_file(data_dir + "/parley.db").at(63));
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

}  // namespace

TEST_CASE("beside: a released cluster is upgraded, grows, loses a disk and shrinks unnoticed",
          "[beside]") {
  const char* const folder = std::getenv("PARLEY_RELEASED");
  if (folder == nullptr) {
    report_skip("./dev test --beside COMMIT runs it");
    return;
  }
  const std::string released = folder;
  Shrinking cluster(6, 0);
  for (const std::size_t i : {0U, 1U, 2U}) {
    cluster.use_program(i, released + "/parleyd");
    cluster.launch(i);
  }
  for (const std::size_t i : {0U, 1U, 2U}) REQUIRE(cluster.wait_ready(i));
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0, 1, 2}); }));
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 1000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  std::vector<std::size_t> members = {0, 1, 2};
  int released_format = 0;
  for (const std::size_t i : {0U, 1U, 2U}) {
    const std::size_t then = load.done();
    REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
    CHECK(cluster.terminate(i) == 0);
    released_format = format_of(cluster.data_dir(i));
    cluster.use_program(i, "");
    cluster.launch(i);
    REQUIRE(cluster.wait_ready(i));
    REQUIRE(eventually(20s, [&] { return cluster.consists_of(members); }));
    if (i == 2) break;
    check_expiry_is_refused(cluster, i);
    check_purge_is_refused(cluster, i);
    if (released_format > 1) {  // the cluster grows while it has both versions
      members.push_back(members.size());
      cluster.launch(members.back());
      REQUIRE(cluster.wait_ready(members.back(), 60s));
      REQUIRE(eventually(20s, [&] { return cluster.consists_of(members); }));
      continue;
    }
    // A member of the first release lets nobody in where there is data.
    cluster.launch(3);
    CHECK(cluster.process(3)->wait(20s) == 1);
    CHECK(says(cluster.log(3), "joining a cluster with data is not supported yet"));
  }
  for (std::size_t i = members.size(); i < 6; ++i) {
    members.push_back(i);
    cluster.launch(i);
    REQUIRE(cluster.wait_ready(i, 60s));
  }
  REQUIRE(eventually(20s, [&] { return cluster.consists_of({0, 1, 2, 3, 4, 5}); }));
  cluster.kill9(1);
  std::filesystem::remove_all(cluster.data_dir(1));
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1, 60s));
  for (const std::size_t i : {0U, 2U, 5U}) {
    REQUIRE(eventually(20s, [&] { return cluster.consists_of(members); }));
    REQUIRE(cluster.decommission(3, i, {"--yes"}).exit_code == 0);
    std::erase(members, i);
  }
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop({cluster.address(1)}));
  INFO(load.why());
  CHECK(load.failed() == 0);
  REQUIRE(eventually(10s, [&] { return cluster.consists_of(members); }));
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

  REQUIRE(cluster.terminate(3) == 0);
  if (format_of(cluster.data_dir(3)) == released_format) {  // the upgrade can be taken back
    cluster.use_program(3, released + "/parleyd");
    cluster.launch(3);
    REQUIRE(cluster.wait_ready(3));
    REQUIRE(eventually(20s, [&] { return cluster.consists_of(members); }));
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

TEST_CASE("beside: a released cluster is secured in the restart that upgrades it", "[beside]") {
  const char* const folder = std::getenv("PARLEY_RELEASED");
  if (folder == nullptr) {
    report_skip("./dev test --beside COMMIT runs it");
    return;
  }
  const std::string released = folder;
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
