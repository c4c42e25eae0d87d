// A copy from before a purge is restored onto a disk that has no room for its data twice.
#include "tests/disk_use.h"
#include "tests/process/firewall.h"
#include "tests/process/purge_cluster.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

namespace fs = std::filesystem;

TEST_CASE("purge: an old copy waits for room, or is erased if allowed (a nearly full disk)") {
  if (!Firewall::available()) return report_skip("needs root to mount a small file system");
  const bool may_erase = GENERATE(false, true);
  const SmallDisk disk("64m");
  PurgeCluster cluster(
      {.nodes = 2,
       .flags = {
           kQuickPurge, "--set=storage.min_free_bytes=8MiB", "--set=storage.memory_bytes=1MiB",
           may_erase ? "--set=purge.erase_old_disk=true" : "--set=purge.erase_old_disk=false"}});
  write_all(*cluster.at(0), "large-", 600, incompressible(20'000), cluster.live);
  REQUIRE(cluster.terminate(1) == 0);
  const std::string copy = disk.path() + "/data";
  fs::copy(cluster.data_dir(1), copy, fs::copy_options::recursive);
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  REQUIRE(cluster.wait_settled());
  cluster.purge_doomed();

  cluster.kill9(1);
  fs::remove_all(cluster.data_dir(1));
  fs::create_directory_symlink(copy, cluster.data_dir(1));
  disk.resize(std::to_string(bytes_under(copy) + 14_MiB));
  cluster.launch(1);
  if (!may_erase) {
    REQUIRE(eventually(60s, [&] { return says(cluster.log(1), "purge.old_disk_waits"); }));
    disk.resize("128m");
  }
  const bool is_rebuilt = eventually(60s, [&] { return says(cluster.log(1), "node.rebuilt"); });
  INFO(cluster.log(1));
  REQUIRE(is_rebuilt);
  REQUIRE(cluster.wait_settled());
  CHECK(says(cluster.log(1), may_erase ? "purge.old_disk_erased" : "purge.old_disk_set_aside"));
  CHECK(cluster.has_erased_doomed());
  CHECK(count_wrong(*cluster.at(1), cluster.live, "one") == 0);
}

}  // namespace
}  // namespace parley::process_test
