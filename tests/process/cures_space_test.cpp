// The cures of full disks and of partitions, run as the doctor prints them.
#include "tests/disk_use.h"
#include "tests/process/cured_cluster.h"
#include "tests/process/firewall.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: deletes and a purge make room on a disk") {
  if (!Firewall::available()) return report_skip("needs root to mount a small file system");
  const SmallDisk disk("64m");
  CuredCluster cluster(
      {.nodes = 1,
       .flags = {"--data-dir=" + disk.path() + "/data", "--set=purge.after=1s",
                 "--set=storage.min_free_bytes=8MiB", "--set=storage.memory_bytes=1MiB"},
       .replace_data_dir = true});
  const auto db = cluster.client({0}, 30s);
  Expected keys;
  write_all(*db, "k", 120, incompressible(100'000), keys);
  // A flush would free the room that is set aside for it.
  REQUIRE(cluster.terminate(0, 60s) == 0);
  cluster.type("compact --data-dir " + disk.path() + "/data");
  REQUIRE(cluster.start_nodes({0}, 60s));
  const auto delete_keys = [&] {
    for (const auto& [key, value] : keys) REQUIRE_FALSE(db->del(key, write_at("one")).error);
  };
  const std::uint64_t taken = 64_MiB - db->status().value().nodes.at(0).free_bytes;

  SECTION("little is left") {
    disk.resize(std::to_string(taken + 1_MiB));
    Cure cure(cluster, 0, "disk_low");
    delete_keys();
    cure.run("purge");
    cure.await_gone();
  }
  SECTION("nothing is left") {
    disk.resize(std::to_string(taken - 1_MiB));
    Cure cure(cluster, 0, "disk_full");
    CHECK(
        says(http_get(cluster.address(0), 7402, "/metrics").body, "\nparley_store_free_bytes 0\n"));
    delete_keys();
    cure.run("purge");
    cure.await_gone();
  }
  // One finding must not have merely turned into the other.
  CHECK(eventually(60s, [&] { return db->status().value().nodes.at(0).free_bytes > 4_MiB; }));
}

TEST_CASE("cures: a large partition is measured, and its old rows are deleted") {
  CuredCluster cluster({.nodes = 1,
                        .flags = {"--allow-faults", "--set=purge.after=1s",
                                  "--set=replication.large_partition_rows=1000"}});
  cluster.type("keyspace create --separator / -- --yes");
  Expected rows;
  for (const char* prefix : {"ann/old-", "ann/new-"})
    write_all(*cluster.client({0}, 60s), prefix, 500, "v", rows, "--yes");
  cluster.type("fault slow-disk all 300ms");
  Cure sizes(cluster, 0, "sizes_unknown");
  cluster.type("fault heal");
  sizes.await_gone();
  CHECK(says(sizes.run("doctor", {.exit_code = 1}), "partition_large"));

  Cure large(cluster, 0, "partition_large");
  large.run("range", {.exit_code = 2});  // the placeholder itself deletes nothing
  large.run("range", {.fill = {{"PREFIX", "ann/old-"}}});
  large.run("purge");
  large.await_gone();
  cluster.type("get -k --yes ann/new-1");
}

TEST_CASE("cures: an observer is told how to learn the name of a hot partition") {
  SecuredCluster cluster(1, {"--set=replication.hot_partition_rate=2"});
  cluster.start();
  cluster.ok("operator keyspace create chat --separator /");
  cluster.add_user("monitor", "--observe");
  cluster.nodes().log_in_with(cluster.path("secret"));
  Expected rows;
  write_all(*cluster.nodes().client({0}, 30s), "ann/", 80, "v", rows, "chat");
  cluster.check_fails("as monitor doctor", 1, "`parley doctor` shows the name");
  Cure(cluster.nodes(), 0, "partition_hot", "'ann'").await_gone();
}

}  // namespace
}  // namespace parley::process_test
