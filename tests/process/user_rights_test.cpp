// `parley user grant` and `revoke`, and the rights around backups and restores.
#include "tests/process/harness.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("user rights: change on open connections, and reach a node that was down", "[security]") {
  SecuredCluster cluster(3);
  cluster.start();
  const auto app = cluster.client(1, cluster.add_user("app", "--read default"));
  CHECK(app->put("k", "v").error);
  cluster.check_fails("as app user grant app --admin", 8, "lacks the right 'admin'");
  cluster.ok("operator user grant app --write default");
  CHECK_FALSE(app->put("k", "v").error);
  cluster.ok("operator user add app --read default --password-file app.pw");
  cluster.check_fails("operator user revoke app --read default", 2, "through --write");
  cluster.check_fails("operator user grant app", 2, "name a right");
  cluster.check_fails("operator user grant app --write '*'", 2, "only --admin");
  cluster.check_fails("operator user grant nobody --observe", 2, "no user 'nobody'");

  cluster.nodes().kill9(2);
  cluster.check_fails("operator user revoke app --write default", 5,
                      "may still hold at " + cluster.nodes().address(2));
  CHECK(app->put("k", "w").error);
  CHECK(app->get("k").found);
  cluster.restart(2);
  cluster.check_fails("as app put k w -e $N2", 8, "user grant app --write default");
}

TEST_CASE("user rights: a backup saves what its user may read, which can be all", "[backup]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("some", "--read default --observe");
  cluster.add_user("all", "--read-all --observe");
  cluster.ok("operator keyspace create carts; operator put k v -k carts; operator put k v");
  cluster.check_fails("as some backup b", 8, "saved except carts");
  cluster.check_fails("operator restore b --missing", 0, "generation 1 lacks it");
  cluster.check_fails("as all backup b", 0, "saved 2 keys of 2 keyspaces");
  cluster.check_fails("operator del k; as all restore b --missing", 8, "'write default'");
  cluster.ok("operator user list | grep '^all  *[*] '; ! ls b/restore-*");
  cluster.check_fails("operator user revoke all --read-all; as all backup b", 8, "is unfinished");
}

TEST_CASE("user rights: a restore says whose are gone, and a grant brings them back", "[backup]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.ok("operator keyspace create carts; operator put k v -k carts; operator backup b");
  cluster.add_user("app", "--write carts");
  const std::string drop = "operator keyspace drop carts --yes; ";
  const std::string cure = "user grant app --write carts";
  for (const std::string erase : {"", "operator keyspace erase carts --yes; "}) {
    cluster.check_fails(drop + erase + "operator restore b -k carts", 0, cure);
    cluster.check_fails("as app get k -k carts", 8, "lacks the right");
    cluster.ok("operator " + cure + "; as app get k -k carts");
  }
  cluster.ok(drop + "operator user revoke app --write carts; operator keyspace undrop carts");
  cluster.check_fails("as app get k -k carts", 8, "lacks the right");
}

}  // namespace
}  // namespace parley::process_test
