// `parley snapshot` and `parley compact` on running clusters.
#include <filesystem>

#include "tests/disk_use.h"
#include "tests/process/cured_cluster.h"
#include "tests/process/machines.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

bool has_snapshots(const LocalCluster& cluster, std::size_t i) {
  const std::string folder = cluster.data_dir(i) + "/snapshots";
  return std::filesystem::exists(folder) && !std::filesystem::is_empty(folder);
}

TEST_CASE("snapshot: a restored cluster has writes, deletes and users (taken under load)") {
  SecuredCluster cluster(4, {"--set=storage.memory_bytes=256KiB"});
  cluster.start();
  const client::Credentials shop = cluster.add_user("shop", "--write default");
  const auto db = cluster.client(0, shop, true);
  Expected acked, deleted;
  write_all(*db, "kept", 1500, incompressible(2000), acked);
  write_all(*db, "deleted", 200, "value", deleted);
  {
    Load load(cluster.client(1, shop, true), "load");
    let_work(load);
    for (const auto& [key, value] : deleted) REQUIRE_FALSE(db->del(key, write_at("quorum")).error);
    write_all(*db, "last", 200, "value", acked);
    cluster.ok("operator snapshot monday --timeout 60s");
    let_work(load);
    cluster.ok("operator compact --timeout 60s");  // none of its runs is a live one any more
    cluster.ok("for i in 0 1 2 3; do tar -C data$i/snapshots/monday -cf $i.tar .; done");
    finish(load);
  }
  for (std::size_t i = 0; i < 4; ++i) cluster.nodes().kill9(i);
  cluster.ok("for i in 0 1 2 3; do rm -r data$i; mkdir data$i; tar -C data$i -xf $i.tar; done");
  cluster.start();
  const auto restored = cluster.client(2, shop, true);
  CHECK(count_wrong(*restored, acked) == 0);
  for (const auto& [key, value] : deleted) {
    const auto read = restored->get(key, read_at("quorum"));
    REQUIRE((!read.error && !read.found));
  }
  write_all(*restored, "kept", 100, "newer", acked);
  CHECK(count_wrong(*restored, acked, "all") == 0);
  CHECK(eventually(60s, [&] { return cluster.sh("operator doctor").exit_code == 0; }));
}

TEST_CASE("snapshot: one folder has all nodes of a machine") {
  Machines machines(2);
  machines.boot_all({2, 1});
  Expected acked;
  write_all(*machines.patient(), "key", 300, "value", acked);
  machines.ok({"snapshot", "monday", "--timeout", "60s"});
  CHECK(cli_json(machines, 1, {"snapshot", "list"}).json.at("snapshots").size() == 2);
  for (const std::size_t i : {0U, 1U}) {
    machines.kill9(i);
    const std::string folder = machines.data_dir(i);
    std::filesystem::rename(folder, folder + ".lost");
    std::filesystem::rename(folder + ".lost/snapshots/monday", folder);
  }
  machines.boot_all({2, 1});
  CHECK(count_wrong(*machines.patient(), acked, "all") == 0);
}

TEST_CASE("snapshot: no restored node takes its disk for an old copy (one took its part late)") {
  CuredCluster cluster({.nodes = 3, .flags = {"--allow-faults", "--set=rpc.silence_timeout=30s"}});
  // Members save each other's counts of commits every ten seconds.
  cluster.type("fault delay " + cluster.address(0) + " " + cluster.address(2) +
               " 11s --one-way --traffic peer --for 12s");
  {
    Load load(cluster.client({1}, 10s, false), "load");
    let_work(load);
    cluster.type("snapshot monday --timeout 60s");
    finish(load);
  }
  for (std::size_t i = 0; i < 3; ++i) cluster.kill9(i);
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string& folder = cluster.data_dir(i);
    std::filesystem::rename(folder, folder + ".lost");
    std::filesystem::rename(folder + ".lost/snapshots/monday", folder);
  }
  REQUIRE(cluster.start(90s));
  for (std::size_t i = 0; i < 3; ++i) CHECK_FALSE(says(cluster.log(i), "node.old_copy"));
}

TEST_CASE("snapshot: a failure says why, and leaves nothing") {
  CuredCluster cluster({.nodes = 3});
  const auto check_refused = [&](const std::string& name, const std::string& why) {
    const RunResult result = cluster.cli(0, {"snapshot", name, "--timeout", "4s"});
    CAPTURE(result.err);
    CHECK(result.exit_code != 0);
    CHECK(says(result.err, why));
  };
  check_refused("../up", "name");
  cluster.type("snapshot monday");
  check_refused("monday", "already");
  cluster.type("snapshot remove monday");
  CHECK(cluster.cli(0, {"snapshot", "remove", "monday"}).exit_code == 1);

  cluster.stop(2);  // the others have not noticed yet
  check_refused("tuesday", cluster.address(2));
  cluster.lose({2});
  check_refused("tuesday", cluster.address(2) + " is down");
  for (std::size_t i = 0; i < 3; ++i) CHECK_FALSE(has_snapshots(cluster, i));
  const RunResult compacted = cluster.cli(0, {"compact"});
  CHECK(compacted.exit_code == 1);
  CHECK(says(compacted.err, "not compacted: " + cluster.address(2)));
}

TEST_CASE("compact: deleted values leave the files, and what may still have them is named") {
  CuredCluster cluster(
      {.nodes = 2, .flags = {"--set=purge.after=1s", "--set=storage.large_folder_bytes=1MiB"}});
  const auto db = cluster.client({0}, 30s);
  const auto some_file_has = [&](const std::string& text) {
    return local::run({"grep", "-rqaF", text, cluster.data_dir(0), cluster.data_dir(1)})
               .exit_code == 0;
  };
  Expected kept, secret;
  write_all(*db, "kept", 20, incompressible(100'000), kept);
  write_all(*db, "name-of-a-person", 1, incompressible(9000) + "0f3a9c77e1d25b48", secret);
  cluster.type("snapshot monday");
  REQUIRE_FALSE(db->del(secret.begin()->first, write_at("all")).error);
  REQUIRE(eventually(60s, [&] {
    cluster.type("purge");
    return metric_of_all(cluster, "parley_purged_records_total") == 2;
  }));
  CHECK(says(cluster.type("compact"), "snapshots/monday"));
  CHECK(some_file_has("0f3a9c77e1d25b48"));

  Cure snapshot(cluster, 0, "folder_large", "monday");
  snapshot.run("snapshot remove");
  snapshot.await_gone();
  CHECK_FALSE(some_file_has("0f3a9c77e1d25b48"));
  CHECK_FALSE(some_file_has("name-of-a-person"));
  CHECK(count_wrong(*db, kept, "all") == 0);

  std::filesystem::create_directories(cluster.data_dir(0) + "/nodes/2.left");
  std::filesystem::copy(cluster.data_dir(1) + "/runs", cluster.data_dir(0) + "/nodes/2.left/runs");
  Cure left(cluster, 0, "folder_large", "2.left");
  left.run("rm");
  left.await_gone();
}

}  // namespace
}  // namespace parley::process_test
