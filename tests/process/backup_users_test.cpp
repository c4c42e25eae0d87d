// Applications log in with their old passwords after `backup --users` and `restore --users`.
#include "tests/process/backup_site.h"
#include "tests/process/expected.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

struct UserSite : SecuredCluster {
  UserSite() : SecuredCluster(1) { start(); }

  void add_shop() const {
    ok(R"(operator keyspace create orders; operator put -k orders k v
          operator user add app --write orders --read default > app.pw
          operator user add reader --read default > reader.pw
          operator user grant reader --read-all --observe
          operator user add boss --admin > boss.pw
          operator user add gone --write default > gone.pw; operator user remove gone)");
  }
  void take_backup_and_passwords(const UserSite& other) const {
    ok("rm -rf b; cp -a " + other.path("b") + " " + other.path("*.pw") + " .");
  }
  void check_says(const std::string& command, const std::string& text) const {
    const std::string output = ok(command + " 2>&1");
    CAPTURE(command, output, text);
    CHECK(says(output, text));
  }
};

TEST_CASE("backup of users: passwords and rights hold in a new cluster", "[backup]") {
  const UserSite old, fresh;
  old.add_shop();
  old.check_says("umask 022; mkdir b; as reader backup b", "users and their rights are left out");
  old.check_fails("as reader backup b --users", 8, "nothing was saved: --users");
  CHECK_FALSE(says(old.ok("umask 022; as boss backup b --users 2>&1"), "left out"));
  CHECK(old.ok("cd b; stat -c %a generation-1.json generation-2.json manifest.json") ==
        "600\n600\n600\n");
  CHECK(old.ok("find b -type f -perm /077") == "");
  old.check_says("parley backup list b", "with users");

  fresh.take_backup_and_passwords(old);
  fresh.check_fails("operator restore b --users --generation 1", 2, "nothing was written");
  fresh.check_says("operator restore b --users --dry-run", "would be added (app, boss, reader)");
  fresh.check_says("operator restore b --users --dry-run", "user boss would be an admin");
  fresh.check_says("operator restore b --dry-run", "the saved users are left out");
  fresh.check_fails("as app get k", 8, "password");
  fresh.check_says("operator restore b --users", "3 users added");
  CHECK(fresh.ok("operator -o json user list") == old.ok("operator -o json user list"));
  fresh.ok("as app get -k orders k; as app put -k orders new v");
  fresh.check_fails("as app put k v", 8, "app");
  fresh.check_fails("as gone get k", 8, "password");
  fresh.check_says("operator restore b --users --missing", "0 users added, 3 were there already");
}

TEST_CASE("backup of users: a restore changes none that is or was there", "[backup]") {
  const UserSite site;
  site.add_shop();
  site.ok(R"(operator backup b --users; operator user revoke reader --observe
             operator user remove boss; operator user remove app
             operator user add app --observe)");
  const std::string before = site.ok("operator user list");
  const RunResult result = site.sh("operator restore b --users -k orders --as copy");
  CAPTURE(result.err);
  CHECK(result.exit_code == 6);
  CHECK(says(result.err, "user app exists with another password"));
  CHECK(says(result.err, "user boss is not added: this password was revoked"));
  CHECK(says(result.err, "`parley user grant reader --observe`"));
  CHECK(site.ok("operator user list") == before);
}

TEST_CASE("backup of users: rights follow --as, and reach no other keyspace", "[backup]") {
  const UserSite old, fresh;
  old.add_shop();
  old.ok("operator backup b --users");
  fresh.take_backup_and_passwords(old);
  fresh.check_says("operator restore b --users -k orders --as copy", "not restored: default");
  fresh.ok("as app put -k copy new v");
  fresh.check_fails("as app get k", 8, "app");
}

TEST_CASE("backup of users: a cluster without a secret has none", "[backup]") {
  const BackupSite site;
  site.ends("parley backup b --users", 8, "nothing was saved: --users: this node has no users");
  CHECK_FALSE(site.json("backup b").contains("warnings"));
}

}  // namespace
}  // namespace parley::process_test
