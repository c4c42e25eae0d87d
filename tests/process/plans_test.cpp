// Plans and lists tell the real copies and machines, and their commands work as printed.
#include "tests/process/backup_site.h"
#include "tests/process/cures.h"
#include "tests/process/dc_operator.h"
#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

TEST_CASE("plans: copies and lists go by machines (a centre of one machine with two nodes)") {
  Machines sites({.dcs = {{"east", 1}, {"west", 1}}});
  sites.boot_all({1});
  REQUIRE(sites.patient()->create_keyspace("--yes", {}).ok());
  sites.ok({"dc", "add", "west", "--first", "east"});
  sites.boot(1, 2);
  sites.await(3);
  const auto type = [&sites](const std::string& line) {
    return sites.ok(split(line + " --timeout 60s", " "));
  };
  type("keyspace alter default --rf east=3,west=3");
  const auto left_out = [&sites] {
    return metric(sites.page(0, "/metrics").body, "parley_dc_keyspaces_left_out{");
  };
  Cure cure(sites, 0, "dc_left_out", "'--yes' has no replicas in west");
  CHECK(left_out() == 1);
  cure.run("keyspace alter");
  cure.await_gone();
  CHECK(left_out() == 0);

  CHECK(says(type("keyspace alter default --home west"), "one copy in its home west"));
  CHECK(says(type("keyspace create pair --write 2"), "1 of its 3 copies in west"));
  const std::string plan = type("dc remove east --home west");
  for (const char* text :
       {" west=1\n", "lost with its disk", "in 'pair': writes at the default level 2 fail in west"})
    CHECK(says(plan, text));
  CHECK(says(type("topology plan join --dc west"), "afterwards: east=1,west=2"));
  const std::string west = sites.address(1);
  for (const std::string list : {"topology history", "repair status"}) {
    CHECK(says(type(list + " --all-nodes"), west + ":"));
    CHECK_FALSE(says(type(list), west + ":"));
  }
  CHECK(says(type("dc status"), "west  up     1/1"));
  sites.kill9(1);
  sites.await(1, 2);
  for (int i = 0; i < 16; ++i) type("put -c one --replace k" + std::to_string(i) + " v");
  CHECK(eventually(60s, [&] { return says(type("hints"), west + "  16 "); }));
}

TEST_CASE("plans: a removal names the copies in each centre, and a cut offers no recovery") {
  DcOperator cluster({.dcs = {{"east", 2}, {"west", 2}}});
  REQUIRE(cluster.start(120s));
  cluster.type(3, "keyspace create pair --rf east=2,west=2 --home west --write 2");
  cluster.type(3, "keyspace create local --rf east=2");
  cluster.type(
      3, "decommission " + cluster.address(0), 0,
      {"east=1 (which is lost with its disk) in 'local'", "1 instead of 2 copies in east\n"});
  for (const std::size_t node : {0U, 1U}) cluster.kill9(node);
  cluster.await_state(3, 0, "unreachable");
  const RunResult refused = cluster.cli(3, {"keyspace", "create", "late"});
  CHECK((says(refused.err, "down or cut off") && !says(refused.err, "recover")));
  const std::string recover = "recover " + cluster.address(0) + " ";
  cluster.type(
      3, recover + cluster.address(1), 0,
      {"afterwards: east=0,west=2", "keys all copies in east are lost",
       "in 'default', 'local': reads and writes at the default level quorum will fail without the "
       "data centre east"});
  cluster.kill9(2);
  cluster.await_state(3, 1, "degraded");
  cluster.type(3, recover + cluster.address(2), 0,
               {"afterwards: east=1,west=1", "in west, writes at the default level 2 will fail"});
}

TEST_CASE("plans: commands work as printed (a keyspace named like a flag)") {
  const BackupSite at;
  // Runs what the expression finds in the output of a command.
  const auto follow = [&at](const std::string& command, const std::string& expression) {
    at.ok("parley " + command + " >out 2>&1; sed -n 's/" + expression +
          "/parley \\1/p' out | sed s/NAME/back/ >next; test -s next; . ./next");
  };
  at.ok(
      "parley keyspace create --separator ';' --ttl 1d -- --yes; parley put k v -k --yes; parley "
      "backup b -k --yes");
  follow("keyspace drop --yes -- --yes", R"(.*: parley \(.*\))");
  follow("keyspace truncate -- --yes", R"(.*: parley \(.*\))");
  CHECK(at.ok("parley get k -k back; parley keyspace drop --yes -- --yes >&2") == "v");
  at.ends("parley restore b --dry-run", 0, "in '--yes': each key has 1 of its 3 copies");
  follow("restore b --dry-run", R"(would run: \(.*\))");
  at.ok("parley keyspace alter --ttl 2d -- --yes");
  follow("restore b --missing", R"(.*`parley \(.*\)`.*)");
  CHECK_FALSE(at.json("restore b --missing").contains("warnings"));
}

}  // namespace
}  // namespace parley::process_test
