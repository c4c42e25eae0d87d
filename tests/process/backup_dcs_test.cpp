// Backups, restores, exports and imports with data centres.
#include "tests/process/backup_site.h"

using namespace parley;
using namespace parley::process_test;

namespace {

bool has_row(const BackupSite& site, const std::string& pattern) {
  return site.sh("parley keyspace list | grep -E '" + pattern + "'").exit_code == 0;
}

}  // namespace

TEST_CASE("backup: a centre saves its own writes, and other clusters restore them", "[backup]") {
  BackupSite site({.dcs = {{"east", 1}, {"west", 1}}});
  site.ok(
      "parley keyspace create carts --rf 1 --home west --read local_quorum --write local_quorum");
  site.ok("parley keyspace create eastern --rf east=1");
  site.fill(1, 50, "-k carts -c each_quorum");
  site.ends("parley backup b --level one", 2, "local_quorum or each_quorum");
  site.ends("parley backup b --dc north", 2, "north");
  CHECK(site.json("backup b --level EACH_QUORUM").at("read") == 50);
  const Json repeat =
      site.json("backup b -c local_quorum --dc west", 0, "eastern, so that is read at quorum");
  CHECK(repeat.at("unchanged") == 50);
  CHECK(site.ok("parley backup list b").find("local_quorum from west") != std::string::npos);

  // The named node is in east, whose sums still equal the saved ones.
  site.ok("parley backup cut -k carts; parley fault partition east / west");
  site.fill(51, 60, "-k carts -e $N1 -c one");
  const std::string local = "backup cut -k carts --level local_quorum";
  CHECK(site.json(local + " --dc west", 0, "no node in east is reachable").at("keys") == 60);
  site.kill9(1);
  REQUIRE(site.wait_settled());
  CHECK(site.json(local, 0, "no node in west is reachable").at("keys") == 50);
  CHECK(site.ends("parley export - -k carts | wc -l", 0, "no node in west") == "50\n");
  site.ends("$PARLEY backup none -k default --level each_quorum --timeout 1s", 4);
  site.ok("parley fault heal east");
  REQUIRE(site.start_nodes({1}));

  site.ends("parley restore b --level local_quorum", 2, "the home");
  site.ends("parley restore b -k carts --as c --rf north=1", 2, "east,west");
  site.ok("parley restore b -k carts --as again --level each_quorum");
  CHECK(has_row(site, "^again +east=1,west=1 .* west"));
  CHECK(site.ok("parley export - -k again | wc -l") == "50\n");
  site.ok("parley keyspace create empty");
  site.ends("parley restore b -k carts --as empty --rf west=1", 0, "gives up its replicas in east");
  CHECK(eventually(30s, [&] { return has_row(site, "^empty +west=1 .* west"); }));
  CHECK(site.ok("parley export - -k empty -e $N1 | wc -l") == "50\n");

  const BackupSite plain;
  plain.ends("parley restore --home east " + site.path("b"), 2, "no data centres");
  plain.ends("parley restore " + site.path("b"), 0,
             "--rf east=1,west=1 --home west, and gets --rf 1");
  CHECK(has_row(plain, "^carts +1 +siblings +quorum +quorum"));
  const Json saved = plain.json("backup b --level local_quorum");
  CHECK(saved.at("keys") == 50);
  CHECK_FALSE(saved.contains("dc"));
  CHECK(site.json("restore -k carts --as back " + plain.path("b"), 0,
                  "gets --rf east=1,west=1 --home east")
            .at("written") == 50);
}
