// The ways to restore of docs/operate/recover.md, with backups from before a purge.
#include <filesystem>
#include <sstream>

#include "tests/process/metrics.h"
#include "tests/process/purge_cluster.h"

namespace parley::process_test {
namespace {

constexpr const char* kQuickTakeover = "--set=membership.takeover_timeout=1s";

class DiskBackup {
 public:
  enum class Of : std::uint8_t { StoppedNode, RunningNode };

  DiskBackup(LocalCluster& cluster, std::size_t node, Of of = Of::RunningNode) {
    if (of == Of::RunningNode) {
      const std::string stat = "/proc/" + std::to_string(cluster.process(node)->pid()) + "/stat";
      cluster.stop(node);
      REQUIRE(eventually(20s, [&] { return says(local::read_file(stat), ") T "); }));
      copy(cluster.data_dir(node), path());
      cluster.resume(node);
    } else {
      REQUIRE(cluster.terminate(node) == 0);
      copy(cluster.data_dir(node), path());
      cluster.launch(node);
      REQUIRE(cluster.wait_ready(node));
    }
    REQUIRE(cluster.wait_settled());
  }
  // That node does not run yet.
  void launch_as(LocalCluster& cluster, std::size_t node) const {
    copy(path(), cluster.data_dir(node));
    cluster.launch(node);
  }

 private:
  static void copy(const std::string& from, const std::string& to) {
    std::filesystem::remove_all(to);
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
  }
  std::string path() const { return scratch_.path() + "/backup"; }

  local::ScratchDirectory scratch_;
};

std::string set_aside_folder(const LocalCluster& cluster, std::size_t node) {
  return cluster.data_dir(node) + "/before-purge-1";
}

Expected export_set_aside(LocalCluster& cluster, std::size_t node) {
  std::istringstream lines(
      cluster.cli(node, {"export", "-", "--data-dir", set_aside_folder(cluster, node)}).out);
  Expected rows;
  for (std::string line; std::getline(lines, line);) {
    const Json row = Json::parse(line);
    rows[row.at("key").get<std::string>()] = row.at("value").get<std::string>();
  }
  return rows;
}

// A restored node may serve before it hears of the purge, so its first ready line proves nothing.
void require_all_serve(LocalCluster& cluster, const Expected& expected) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    const bool serves = eventually(
        60s, [&] { return count_wrong(*cluster.client({node}, 2s, false), expected, "all") == 0; });
    INFO(cluster.log(node));
    REQUIRE(serves);
  }
}

void check_old_disk_warning(LocalCluster& cluster) {
  CHECK(says(cluster.cli(0, {"status"}).err,
             "has kept a disk from before a purge: deleted keys may return"));
  CHECK(metric_of_all(cluster, "parley_purge_old_disk_kept ") > 0);
  std::string logs;
  for (std::size_t node = 0; node < cluster.size(); ++node) logs += cluster.log(node);
  for (const char* field : {"not_whole", "has_room", "only_copy_of"}) CHECK(says(logs, field));
}

TEST_CASE("purge: an older disk is set aside and can be exported, and deletes stay deleted") {
  PurgeCluster cluster;
  const DiskBackup backup(cluster, 2, DiskBackup::Of::StoppedNode);
  Expected saved = cluster.live;
  saved.insert(cluster.doomed.begin(), cluster.doomed.end());
  cluster.purge_doomed();
  cluster.write("late-", cluster.live);
  cluster.kill9(2);

  backup.launch_as(cluster, 2);
  REQUIRE(cluster.wait_ready(2, 60s));
  CHECK(cluster.cli(2, {"get", "doomed-0", "-c", "one"}).exit_code == 1);
  require_all_serve(cluster, cluster.live);
  CHECK(cluster.has_erased_doomed());
  CHECK(cluster.purge_status().at("old_disks").empty());
  CHECK(says(cluster.log(2), set_aside_folder(cluster, 2)));
  CHECK(export_set_aside(cluster, 2) == saved);
}

TEST_CASE("purge: an older disk serves alone, and is set aside once all its co-owners are back") {
  PurgeCluster cluster;
  const DiskBackup backup(cluster, 2);
  cluster.purge_doomed();
  for (std::size_t node = 0; node < 3; ++node) cluster.kill9(node);
  backup.launch_as(cluster, 2);
  REQUIRE(cluster.wait_ready(2, 60s));
  CHECK(count_wrong(*cluster.at(2), cluster.live, "one") == 0);
  REQUIRE(cluster.cli(2, {"put", "alone", "v", "-c", "one"}).exit_code == 0);

  cluster.launch(0);
  REQUIRE(eventually(30s, [&] {
    return says(info_of(cluster, 2).ready, "before a purge; missing: " + cluster.address(1));
  }));
  CHECK(http_get(cluster.address(2), 7402, "/readyz").status == 503);
  CHECK_FALSE(std::filesystem::exists(set_aside_folder(cluster, 2)));

  cluster.launch(1);
  require_all_serve(cluster, cluster.live);
  CHECK(cluster.has_erased_doomed());
  CHECK(export_set_aside(cluster, 2).contains("alone"));
}

TEST_CASE("purge: an older copy ends beside its original, and takes its place when that stops") {
  PurgeCluster cluster;
  const DiskBackup backup(cluster, 2, DiskBackup::Of::StoppedNode);
  cluster.purge_doomed();
  LocalCluster copy({.nodes = 1, .seeds = 0, .flags = {kQuickPurge, kQuickTakeover}});
  backup.launch_as(copy, 0);
  REQUIRE(copy.process(0)->wait(30s) == 1);
  CHECK(says(copy.log(0), "another process runs with this node's id"));
  CHECK_FALSE(std::filesystem::exists(set_aside_folder(copy, 0)));
  cluster.write("late-", cluster.live);

  REQUIRE(cluster.terminate(2) == 0);
  copy.launch(0);
  require_all_serve(copy, cluster.live);
  CHECK(eventually(20s, [&] { return cluster.has_erased_doomed(); }));
  CHECK(std::filesystem::exists(set_aside_folder(copy, 0)));
}

TEST_CASE("purge: an empty disk replaces a lost one, and takes part in the next purge") {
  PurgeCluster cluster;
  run_purge(cluster);
  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  std::filesystem::remove_all(cluster.data_dir(2));
  cluster.launch(2);
  require_all_serve(cluster, cluster.live);
  cluster.purge_doomed();
  CHECK_FALSE(says(cluster.log(2), "purge.old_disk"));
}

TEST_CASE("purge: older disks are kept with a warning (two of three, which have only copies)") {
  PurgeCluster cluster;
  REQUIRE(cluster.cli(0, {"keyspace", "create", "single", "--rf", "1"}).exit_code == 0);
  Expected single;
  write_all(*cluster.at(0), "only-", 60, "value ", single, "single");
  const DiskBackup second(cluster, 1), third(cluster, 2);
  run_purge(cluster);
  cluster.write("late-", cluster.live);
  cluster.kill9(1);
  cluster.kill9(2);
  second.launch_as(cluster, 1);
  third.launch_as(cluster, 2);
  require_all_serve(cluster, cluster.live);
  check_old_disk_warning(cluster);
  CHECK(count_wrong(*cluster.at(0), single, "all", "single") == 0);
}

TEST_CASE("purge: a cluster from snapshots of different ages has all that the newest one has") {
  const bool is_test_system = GENERATE(false, true);
  CAPTURE(is_test_system);
  PurgeCluster original;
  const DiskBackup oldest(original, 0);
  original.purge_doomed();
  original.write("middle-", original.live);
  const DiskBackup middle(original, 1);
  run_purge(original);
  original.write("late-", original.live);
  const DiskBackup newest(original, 2);
  for (std::size_t node = 0; node < 3; ++node) original.kill9(node);

  LocalCluster elsewhere({.nodes = 3, .seeds = 3, .flags = {kQuickPurge, kQuickTakeover}});
  LocalCluster& cluster = is_test_system ? elsewhere : original;
  oldest.launch_as(cluster, 0);
  middle.launch_as(cluster, 1);
  newest.launch_as(cluster, 2);
  require_all_serve(cluster, original.live);
  // A purge has given the newest disk all that the others have.
  CHECK(are_erased(*cluster.client({0}, 20s, false), keys_of(original.doomed)));
  CHECK(metric_of_all(cluster, "parley_purge_old_disk_kept ") == 0);
  run_purge(cluster);
}

}  // namespace
}  // namespace parley::process_test
