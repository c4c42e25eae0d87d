// The way back to a release with its own programs: how long it is open, and how it ends.
#include "tests/process/can_stop.h"
#include "tests/process/doctor.h"
#include "tests/process/upgrading.h"

namespace parley::process_test {
namespace {

TEST_CASE("beside: nodes go back on their own directories under load (one is not upgraded)") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  Load load(cluster, {0, 1, 2});
  for (const std::size_t i : {0U, 1U}) cluster.upgrade(i);
  CHECK(await_verdict(cluster, 0, "warning versions_differ can_go_back").at(1).at("nodes") ==
        Json::array({cluster.address(2)}));
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "mixed-", 300, "value ", expected);
  cluster.go_back(0);
  cluster.upgrade(2);  // Each node has now run this version, but never all at once.
  for (const std::size_t i : {1U, 2U}) {
    cluster.kill9(i);
    cluster.go_back(i);
  }
  expected.merge(load.stop({}));
  CHECK(count_wrong(*cluster.client({0}, 20s, false), expected) == 0);
  for (const std::size_t i : cluster.members) CHECK_FALSE(says(cluster.log(i), "rebuilding"));
  await_verdict(cluster, 0, "ok");
}

TEST_CASE("beside: nodes go back on their own directories under load (all have the flag)") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  Load load(cluster, {0, 1, 2});
  for (const std::size_t i : cluster.members) {
    await_work(load);
    cluster.upgrade(i, {"--compatible-with", last_release()});
  }
  await_verdict(cluster, 0, "ok can_go_back");
  for (const std::size_t i : cluster.members) {
    await_work(load);
    cluster.go_back(i);
  }
  const Expected expected = stop_unharmed(load);
  CHECK(count_wrong(*cluster.client({0}, 20s, false), expected) == 0);
  for (const std::size_t i : cluster.members) CHECK_FALSE(says(cluster.log(i), "rebuilding"));
  await_verdict(cluster, 0, "ok");
}

TEST_CASE("beside: can-stop leads through the upgrade, and finds a cut between older nodes") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 3, 3);
  for (const std::size_t i : cluster.members) {
    await_can_stop(cluster, 0, {cluster.address(i)});
    REQUIRE(cluster.terminate(i) == 0);
    check_cannot_stop(cluster, (i + 1) % 3, {cluster.address((i + 2) % 3)}, "is down");
    cluster.use_program(i, i == 0 ? "" : released + "/parleyd");
    cluster.set_flags(i, {"--allow-faults"});
    cluster.take_part(i);
  }
  cluster.order(0, {"fault", "partition", "2", "/", "3"});
  for (const std::size_t ask : {0U, 1U}) {
    check_cannot_stop(cluster, ask, {cluster.address(0)}, "not reachable from");
    await_can_stop(cluster, ask, {cluster.address(2)});
  }
}

TEST_CASE("beside: the way back ends with the last flag, and is then refused without harm") {
  const std::string released = released_programs();
  if (released.empty()) return;
  Upgrading cluster(released, 4, 3);
  cluster.order(0, {"put", "key", "value", "-c", "all"});
  const std::string release = last_release();
  const std::vector<std::string> flag = {"--compatible-with", release};
  const std::string too_late = "--compatible-with " + release + " comes too late";
  for (const std::size_t i : cluster.members) cluster.upgrade(i, flag);
  const std::string copy = cluster.data_dir(2) + ".copy";
  for (const std::size_t i : cluster.members) {
    CHECK(await_verdict(cluster, 0, "ok can_go_back").at(0).at("nodes").size() == 3 - i);
    CHECK(says(cluster.cli(0, {"status"}).err, "can still go back to " + release));
    REQUIRE(cluster.terminate(i) == 0);
    if (i == 2) copy_directory(cluster.data_dir(i), copy);
    cluster.set_flags(i, {});
    cluster.take_part(i);
  }
  for (const std::size_t i : cluster.members) await_verdict(cluster, i, "ok");
  CHECK(says(cluster.cli(0, {"doctor"}).out, "(formats of " + this_release() + ")"));
  CHECK(says(cluster.log(0), "membership.formats_on of=" + this_release()));

  const auto check_refused = [&](std::size_t i, bool is_released, const std::string& reason) {
    cluster.use_program(i, is_released ? released + "/parleyd" : "");
    cluster.set_flags(i, is_released ? std::vector<std::string>() : flag);
    const std::size_t before = cluster.log(i).size();
    cluster.launch(i);
    CHECK(cluster.process(i)->wait(30s) == 1);
    INFO(cluster.log(i));
    CHECK(says(cluster.log(i).substr(before), reason));
    cluster.use_program(i, "");
    cluster.set_flags(i, {});
  };
  REQUIRE(cluster.terminate(2) == 0);
  check_refused(2, false, too_late);
  check_refused(2, true, "a format that this version does not know");
  check_refused(3, false, "without --compatible-with");
  check_refused(3, true, "earlier version at " + cluster.address(3));
  cluster.take_part(2);
  CHECK_FALSE(says(cluster.log(2), "rebuilding"));

  // A copy of the disk from before does not open the way again.
  REQUIRE(cluster.terminate(2) == 0);
  std::filesystem::remove_all(cluster.data_dir(2));
  std::filesystem::rename(copy, cluster.data_dir(2));
  check_refused(2, false, too_late);
  cluster.use_program(2, released + "/parleyd");
  cluster.add_flags(2, {"--set", "membership.takeover_timeout=1s"});
  cluster.launch(2);
  RunResult doctor;
  eventually(60s, [&] { return says((doctor = cluster.cli(0, {"doctor"})).out, "cannot read"); });
  INFO(doctor.out << cluster.log(2));
  CHECK(says(doctor.out, "runs version " + release + ".0, which cannot read the formats"));
  CHECK(cluster.cli(0, {"put", "other", "value", "-c", "all"}).exit_code != 0);
  cluster.upgrade(2, {"--set", "membership.takeover_timeout=1s"});
  cluster.order(2, {"get", "key", "-c", "all"});
}

}  // namespace
}  // namespace parley::process_test
