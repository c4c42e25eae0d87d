// What a released cluster has written opens whole in this version: its data directories, snapshot,
// backup, export, contexts, session token and feed position. released_writes.sh tells what the
// archives hold. half_migrated is the cluster of 0.3.0, which 0.6.0 has begun to migrate.
#include <filesystem>
#include <string>
#include <vector>

#include "membership/releases.h"
#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/released_checks.h"

namespace parley::process_test::everything {
namespace {

constexpr const char* kWithoutNodes = "--exclude 'data[0-9]' --exclude secret --exclude ca.pem";

// The test runs once for each release that has one of these archives.
std::string any_released_archive(const std::vector<std::string>& names) {
  std::vector<std::string> archives;
  for (const auto& release :
       std::filesystem::directory_iterator(source_dir() + "/tests/released")) {
    for (const std::string& name : names) {
      if (std::filesystem::exists(release.path() / name)) archives.push_back(release.path() / name);
    }
  }
  REQUIRE_FALSE(archives.empty());
  return GENERATE_COPY(from_range(archives));
}

// Returns the path of the archive.
std::string unpack_release(const SecuredCluster& cluster, const std::vector<std::string>& names,
                           const std::string& flags = "") {
  std::string archive = any_released_archive(names);
  std::filesystem::copy_file(archive, cluster.path("archive"));
  cluster.ok("tar -xf archive " + flags);
  return archive;
}

TEST_CASE("released cluster: it opens whole at new addresses, and takes new writes") {
  SecuredCluster cluster(3);
  const std::string archive = unpack_release(cluster, {"cluster.tar.gz", "half_migrated.tar.xz"});
  CAPTURE(archive);
  const bool has_runs = minor_version(cluster) >= 4;
  for (std::size_t i = 0; i < 3; ++i) {
    if (has_runs) check_directory(cluster, i);
    cluster.nodes().add_flags(i, {"--rack", "rack" + std::to_string(i)});
  }
  cluster.start();
  if (minor_version(cluster) >= 6) check_session_goes_on(cluster);
  check_and_change(cluster);

  // The second start runs on what this version has written.
  for (std::size_t i = 0; i < 3; ++i) {
    if (!has_runs) cluster.check_logged(i, {"store.migrated"});
    REQUIRE(cluster.nodes().terminate(i) == 0);
  }
  cluster.start();
  check_changed(cluster);
  check_nothing_rebuilt(cluster);
}

TEST_CASE("released cluster: it opens whole at new addresses (centres, a machine of two nodes)") {
  SecuredCluster cluster(2);
  const std::string archive = unpack_release(cluster, {"centres.tar.gz"});
  CAPTURE(archive);
  // No flag tells the nodes their names, their centres or their number.
  for (std::size_t i = 0; i < 2; ++i) cluster.nodes().launch(i);
  check_centres(cluster);
  check_nothing_rebuilt(cluster);
}

TEST_CASE("released cluster: its snapshot restores, and can keep to the last release") {
  SecuredCluster cluster(3);
  const std::string archive = unpack_release(cluster, {"cluster.tar.gz"});
  CAPTURE(archive);
  if (minor_version(cluster) < 5) return;
  // No cluster can keep to formats that it does not have yet.
  const bool keeps = minor_version(cluster) >= 6;
  const std::string release(membership::kReleases.front().name);
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.nodes().add_flags(i, {"--rack", "rack" + std::to_string(i)});
    if (keeps) cluster.nodes().add_flags(i, {"--compatible-with", release});
  }
  cluster.ok("for i in 0 1 2; do parley snapshot verify data$i/snapshots/saved; done");
  check_snapshot_restores(cluster);
  if (keeps) CHECK(Json::parse(cluster.ok("operator status -o json")).at("formats") == release);
}

TEST_CASE("released cluster: its backup restores into a new cluster") {
  SecuredCluster cluster(1);
  const std::string archive = unpack_release(cluster, {"cluster.tar.gz"}, kWithoutNodes);
  CAPTURE(archive);
  cluster.start();
  check_backup_restores(cluster);
}

TEST_CASE("released cluster: its export is imported into a new cluster") {
  SecuredCluster cluster(1);
  const std::string archive = unpack_release(cluster, {"cluster.tar.gz"}, kWithoutNodes);
  CAPTURE(archive);
  cluster.start();
  cluster.ok("operator import export.jsonl");
  check_values_of_default(cluster);
  check_features(cluster, "exported");
}

}  // namespace
}  // namespace parley::process_test::everything
