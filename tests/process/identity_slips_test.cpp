// Operators' slips with names, --dc labels and the directories of former members.
#include <filesystem>

#include "tests/process/cures.h"
#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

TEST_CASE("slips: two sites that started as one ring become two centres, with their data") {
  Machines sites(2);
  sites.boot(0, 1, {"--dc", "east"});
  sites.boot(1, 2, {"--dc", "west"});
  sites.await(3);
  sites.ok({"put", "key", "value", "-c", "all"});
  const auto mixed = [&] {
    return metric(sites.page(0, "/metrics").body, "parley_dc_labels_mixed");
  };
  const RunResult refused = sites.cli(0, {"dc", "add", "west", "--first", "east"});
  CHECK(refused.exit_code != 0);
  CHECK(says(refused.err,
             ": b (--dc west). Let each of them leave, as with `parley decommission b`"));

  Cure cure(sites, 0, "dc_labels_mixed", "b has --dc west");
  CHECK(mixed() == 1);
  cure.run("decommission", {.options = "--yes"});
  REQUIRE(sites.process(1)->wait(kMachineLimit) == 0);
  cure.run("dc add");
  std::filesystem::remove_all(sites.data_dir(1));
  sites.launch(1);
  sites.await(3);
  cure.await_gone();
  CHECK(mixed() == 0);
  sites.ok({"keyspace", "alter", "default", "--rf", "east=1,west=1"});
  CHECK(says(sites.ok({"get", "key", "-c", "all"}), "value"));

  REQUIRE(sites.terminate(0) == 0);
  sites.boot(0, 1, {"--dc", "west"});
  Cure label(sites, 1, "dc_labels_mixed", "east/a has --dc west, but is a member of east");
  CHECK(mixed() == 1);
  REQUIRE(sites.terminate(0) == 0);
  sites.boot(0, 1, {"--dc", "east"});
  sites.await(3);
  label.await_gone();
}

TEST_CASE("slips: dc add lists mixed labels that name neither centre") {
  Machines zones(2);
  zones.boot(0, 1, {"--dc", "one"});
  zones.boot(1, 1, {"--dc", "two"});
  zones.await(2);
  CHECK(says(zones.ok({"dc", "add", "west", "--first", "east"}), "--dc one on a; --dc two on b"));
}

TEST_CASE("slips: the doctor gives a clone's address, and the member survives a restart") {
  Machines machines(3);
  machines.boot_all({1, 1});
  machines.set_flags(2, {"--name", "B"});
  machines.launch(2);
  Cure cure(machines, 0, "name_claimed", "an empty node at " + machines.address(2));
  CHECK(metric(machines.page(0, "/metrics").body, "parley_names_claimed") == 1);
  REQUIRE(machines.terminate(1) == 0);
  REQUIRE(eventually(30s, [&] { return says(machines.log(2), "to stay down"); }));
  machines.launch(1);
  REQUIRE(machines.wait_ready(1));
  REQUIRE(machines.terminate(2) == 0);
  machines.boot(2, 1);
  machines.await(3);
  cure.await_gone();
}

TEST_CASE("slips: a machine of a removed centre stays out, and can be exported (it is alone)") {
  Machines sites(2);
  sites.boot_all({1});
  Expected written;
  write_all(*sites.patient(), "key-", 40, "value ", written);
  sites.ok({"dc", "add", "west", "--first", "east"});
  sites.boot(1, 2, {"--dc", "west"});
  sites.await(3);
  sites.ok({"keyspace", "alter", "default", "--rf", "east=1,west=1"});
  REQUIRE(sites.terminate(1) == 0);
  sites.await(1, 2);
  sites.order("recover", "b");
  sites.ok({"dc", "remove", "west", "--yes"});
  sites.launch(1);
  REQUIRE(sites.process(1)->wait(kMachineLimit) == 1);
  sites.kill9(0);
  const std::size_t logged = sites.log(1).size();
  sites.launch(1);
  REQUIRE(sites.process(1)->wait(kMachineLimit) == 1);
  CHECK(says(sites.log(1).substr(logged), "was removed from its cluster"));
  CHECK_FALSE(says(sites.log(1).substr(logged), "process=2"));
  const RunResult rows = local::run(
      {local::program_folder() + "/parley", "export", "-", "--data-dir", sites.data_dir(1)});
  INFO(rows.err);
  CHECK(std::ranges::count(rows.out, '\n') == 40);
}

}  // namespace
}  // namespace parley::process_test
