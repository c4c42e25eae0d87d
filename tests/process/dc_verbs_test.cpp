// The operators' verbs from the first `parley dc add` to `dc remove`.
#include "tests/process/dc_operator.h"
#include "tests/process/doctor.h"

namespace parley::process_test {
namespace {

void add_western_centre(DcOperator& cluster) {
  REQUIRE(cluster.start_nodes({0}));
  cluster.type(0, "put k v");
  CHECK(cluster.ask(0, "dc status").at("dcs") == Json::array());
  for (const char* line :
       {"status", "ring", "endpoints k", "inspect k", "keyspace list", "topology status"}) {
    const std::string json = cluster.ask(0, line).dump();
    INFO(line);
    for (const char* field : {"\"dc\"", "\"dcs\"", "homes", "factors"})
      CHECK(json.find(field) == std::string::npos);
  }
  cluster.type(0, "keyspace create carts --rf east=1", 2, {"dc add"});
  cluster.type(0, "dc add west", 2, {"--first"});
  for (int again = 0; again < 2; ++again)
    cluster.type(0, "dc add west --first east", 0, {"added west"});
  CHECK(cluster.centre(0, 1).at("state") == "empty");
  REQUIRE(cluster.start_nodes({1}));
  cluster.type(0, "keyspace alter default --rf east=1,wset=1", 2, {"wset", "west"});
  cluster.type(0, "keyspace alter default --rf west=1", 2, {"east"});
  cluster.type(0, "keyspace alter default --rf east=1,west=8", 2, {"0..7"});
  cluster.type(0, "keyspace alter default --rf east=1 --rf west:3", 0,
               {"east=1,west=3", "1 of its 3 copies in west"});
}

void check_views_of_centres(DcOperator& cluster) {
  cluster.type(1, "status", 0, {"Datacenter: east", "Datacenter: west", "west/parley-0"});
  CHECK(cluster.ask(1, "status").at("nodes").at(1).at("dc") == "west");
  CHECK(cluster.ask(1, "status").at("nodes").at(1).at("owns") == 1);
  CHECK(cluster.ask(1, "ring").at("vnodes").size() == 128);
  CHECK(cluster.ask(1, "endpoints k").at("replicas").at(1).at("dc") == "west");
  cluster.type(1, "inspect k", 0, {"west", "all replicas are equal"});
  cluster.type(0, "weight parley-0 32", 2, {"east/parley-0", "west/parley-0"});
  CHECK(cluster.ask(0, "weight west/parley-0 32").at("address") == cluster.address(1));
  cluster.type(0, "hints drop --target parley-0 --yes", 2, {"west/parley-0"});
  cluster.type(0, "hints drop --target west/parley-0 --yes");
  CHECK(cluster.ask(0, "topology plan join --dc west").at("dc") == "west");
  cluster.type(0, "consistency set --read local_quorum", 0, {"local_quorum"});
  cluster.type(0, "keyspace create both --home east,west", 0, {"need both centres"});
  await_verdict(cluster, 0, "warning two_homes node_loss dc_majority");
  CHECK(cluster.ask(0, "keyspace alter both --home west").at("homes") == Json{"west"});
  CHECK(cluster.centre(0, 1).at("home_of") == Json{"both"});
}

TEST_CASE("dc verbs: a centre is added, shown, and takes the place of the first") {
  DcOperator cluster({.flags = {"--name", "parley-0"}, .dcs = {{"east", 1}, {"west", 1}}});
  add_western_centre(cluster);
  check_views_of_centres(cluster);
  cluster.type(0, "dc remove north --yes", 2, {"east,west"});
  cluster.type(0, "dc remove east", 0, {"it cannot begin", "--home"});
  cluster.type(0, "dc remove east --yes", 2, {"--home"});
  cluster.type(0, "dc remove east --home west", 0,
               {"parley dc remove east --yes --home west --if-up"});
  CHECK(cluster.centre(0, 0).at("state") == "up");
  const Json removed = cluster.ask(0, "dc remove east --yes --home west --if-up");
  CHECK(removed.at("outcome") == "removed");
  CHECK(
      removed.at("warnings") ==
      Json{"afterwards, in 'both', 'default': each key has 1 of its 3 copies in west until more "
           "nodes join, so levels that are a number above 1 fail",
           "afterwards, in 'both', 'default': each key has one copy, which is lost with its disk"});
  CHECK(cluster.ask(1, "dc").at("dcs").size() == 1);
  CHECK(values_of(cluster.ask(1, "get k -c quorum")) == std::set<std::string>{"v"});
}

}  // namespace
}  // namespace parley::process_test
