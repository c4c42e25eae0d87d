// Nodes that run with --compatible-with go back to the released program on their own directories,
// although all members were upgraded and have written one of everything (released_writes.sh).
#include <sstream>
#include <string>

#include "tests/process/released_checks.h"
#include "tests/process/upgrading.h"

namespace parley::process_test::everything {
namespace {

// The shell expands `flags`, in which $i is the node.
void set_own_flags(SecuredCluster& cluster, std::size_t i, const std::string& flags) {
  cluster.nodes().set_flags(i, {});
  std::istringstream words(run_script(cluster, "i=" + std::to_string(i) + "; echo " + flags));
  for (std::string word; words >> word;) cluster.nodes().add_flags(i, {word});
}

void restart_with(SecuredCluster& cluster, std::size_t i, const std::string& flags) {
  if (cluster.nodes().running(i)) REQUIRE(cluster.nodes().terminate(i, 30s) == 0);
  set_own_flags(cluster, i, flags);
  cluster.restart(i);
}

void restart_in_turn(SecuredCluster& cluster, const std::string& flags) {
  for (std::size_t i = 0; i < cluster.nodes().size(); ++i) {
    restart_with(cluster, i, flags);
    cluster.wait_all_up();
  }
}

void check_release_restores(const SecuredCluster& cluster, const std::string& released) {
  SecuredCluster fresh(1);
  fresh.use_programs(released);
  cluster.ok("cp -r backup release token *.pw '" + fresh.path("") + "'");
  fresh.start();
  check_backup_restores(fresh);
}

TEST_CASE("rollback: the release reads all that compatible nodes have written", "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  const std::string compatible = "--compatible-with " + last_release();
  SecuredCluster cluster(3);
  cluster.use_programs(released);
  for (std::size_t i = 0; i < 3; ++i) set_own_flags(cluster, i, "--rack rack$i");
  cluster.start();
  run_script(cluster, "write_beginning");

  cluster.use_programs(local::program_folder());
  restart_in_turn(cluster, "$(node_flags $i runs) " + compatible);
  run_script(cluster, "write_runs");
  restart_in_turn(cluster, "$(node_flags $i journal) " + compatible);
  // A snapshot shares its files with the node.
  run_script(cluster, "await 'operator snapshot kept'");
  cluster.ok("for i in 0 1 2; do sha256sum data$i/snapshots/kept/runs/* || exit; done >kept.sums");
  run_script(cluster, "write_journal");
  REQUIRE(cluster.nodes().terminate(2, 30s) == 0);
  run_script(cluster, "write_hints");

  // Node 2 returns last, so that it is the release which delivers the hints.
  cluster.use_programs(released);
  for (std::size_t i = 0; i < 3; ++i) {
    if (i == 0) cluster.nodes().kill9(i);
    if (i == 1) REQUIRE(cluster.nodes().terminate(i, 30s) == 0);
    check_directory(cluster, i);
    restart_with(cluster, i, "--rack rack$i");
  }
  cluster.wait_all_up();
  check_release_restores(cluster, released);
  check_and_change(cluster);
  check_changed(cluster);
  cluster.ok("sha256sum --check kept.sums");
  check_nothing_rebuilt(cluster);

  // The release does not keep later markers up to date, and these must not mislead.
  cluster.use_programs(local::program_folder());
  restart_in_turn(cluster, "--rack rack$i " + compatible);
  check_changed(cluster);
  check_nothing_rebuilt(cluster);
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(cluster.nodes().terminate(i, 30s) == 0);
    set_own_flags(cluster, i, "--rack rack$i");
  }

  cluster.use_programs(released);
  check_snapshot_restores(cluster);
}

TEST_CASE("rollback: the release takes over what was added (centres, a machine of two nodes)",
          "[beside]") {
  const std::string released = released_programs();
  if (released.empty()) return;
  const std::string compatible = "--compatible-with " + last_release();
  SecuredCluster cluster(2);
  cluster.use_programs(released);
  restart_with(cluster, 0, "--found");

  cluster.use_programs(local::program_folder());
  restart_with(cluster, 0, "$(centre_flags $i) " + compatible);
  run_script(cluster, "write_first_centre");
  restart_with(cluster, 1, "$(centre_flags $i) " + compatible);
  run_script(cluster, "write_both_centres");

  cluster.use_programs(released);
  for (std::size_t i = 0; i < 2; ++i) restart_with(cluster, i, "");
  check_centres(cluster);
  check_nothing_rebuilt(cluster);
}

}  // namespace
}  // namespace parley::process_test::everything
