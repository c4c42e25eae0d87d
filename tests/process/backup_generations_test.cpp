// The generations of a backup: which stay, which one a restore takes, and what cannot harm them.
#include "tests/paths.h"
#include "tests/process/backup_site.h"
#include "tests/process/firewall.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

TEST_CASE("backup: generations share compressed files, and are chosen and removed", "[backup]") {
  const BackupSite at;
  at.fill(1, 20, "", std::string(5000, 'x'));
  at.ok("for n in 1 2 3; do parley put k1 $n; parley backup b --keep 3; done");
  const Json list = at.json("backup list b").at("generations");
  REQUIRE(list.size() == 3);
  CHECK(list[0].at("bytes") < 10'000);
  CHECK(list[1].at("added_bytes") < 300);
  CHECK(at.ok("gzip -t b/*.gz; cat b/*.gz | wc -c") ==
        std::to_string(list[0].value("added_bytes", 0) + list[1].value("added_bytes", 0) +
                       list[2].value("added_bytes", 0)) +
            "\n");
  const auto second = list[1].at("began_at").get<std::string>();
  at.ok("parley backup list b | grep -E '^2 +" + second + " +1 +20 .*B'");
  CHECK(at.ok("for how in '--generation 1' '--at " + second +
              "' ''; do parley restore b --replace $how; parley get k1; done") == "123");
  at.ends("parley restore b --at 2001-01-01T00:00:00Z", 2, "its oldest is generation 1");
  for (const std::string wrong :
       {"restore b --generation 4", "restore b --at ''", "backup b --keep 0",
        "backup prune b --keep ''", "backup prune b -k default", "backup prune .", "backup list"})
    at.ends("parley " + wrong, 2);
  at.ok("parley backup b");
  CHECK(at.generations() == "2:20 3:20 4:20");
  CHECK(at.ok("parley backup prune b --keep 1; zcat b/*.gz | wc -l") ==
        "removed generations 2, 3\n20\n");
  at.ends("mv b list; parley backup list", 0, "this is generation 5");
}

TEST_CASE("backup: holds back the generation before a loss, and a restore names it", "[backup]") {
  const BackupSite at;
  at.fill(1, 20);
  at.ok("parley keyspace create carts; parley put c v -k carts; parley backup b; parley del k1");
  at.fill(2, 21, "", "other");
  CHECK_FALSE(at.json("backup b").contains("warnings"));
  // As many keys as before, but a tenth are others.
  at.fill(22, 23);
  at.ends(
      "parley del k2; parley del k3; parley put k4 w; parley del k23; parley put k1 v; parley "
      "backup b",
      0, "lost a tenth");
  for (const int left : {15, 10, 5}) {
    at.ok("parley keyspace truncate default");
    at.fill(1, left);
    at.ends("parley backup b", 0, "generation 3 of");
  }
  at.ends("parley keyspace drop carts --yes; parley backup b", 0, "carts was dropped");
  at.ok("parley backup b; parley backup b; parley backup verify b");
  CHECK(at.generations() == "3:21 6:6 8:5 9:5");
  at.ok("parley backup list b | grep '^6 .*held back for carts'");
  at.ends("parley restore b --missing", 0, "--generation 3 takes the older one");
  at.ends("parley restore b --missing", 0, "lacks the keyspace: --generation 6 takes");
  at.ends("parley restore b -k carts", 2, "say --generation 6");
  CHECK(at.ok("parley restore b -k carts --generation 6; parley get c -k carts") == "v");
  at.ends("parley backup b --keep 4", 0, "removed as you asked");
  CHECK(at.generations() == "6:6 8:5 9:5 10:6");
  CHECK(at.ok("parley backup prune b") == "removed no generation\n");
  at.ok("parley backup prune b --keep 2");
  CHECK(at.generations() == "9:5 10:6");
}

TEST_CASE("backup: earlier generations stay whole (a kill or a full disk at each step)",
          "[backup]") {
#ifdef PARLEY_SANITIZED
  return report_skip("a sanitizer's runtime wants to be loaded first");
#endif
  const BackupSite at;
  at.ok(
      "parley put same v; for n in 1 2; do parley put k $n; parley backup first; done; parley put "
      "k 3");
  const auto run_with = [&at](const std::string& fault) {
    CAPTURE(fault);
    const int code = at.sh("rm -rf b; cp -r first b; " + fault + " LD_PRELOAD=" + binary_dir() +
                           "/libfailing_step.so $PARLEY backup b --timeout 50s || exit $?")
                         .exit_code;
    const std::string left = at.generations();
    CAPTURE(code, left);
    CHECK(((left == "1:2 2:2" && code != 0) || left == "1:2 2:2 3:2" || left == "2:2 3:2"));
    at.ok("parley backup verify b");
    return code;
  };
  int step = 1;
  for (; run_with("KILL_AT=" + std::to_string(step)) == 128 + 9; ++step) {
    at.ok("parley backup b; parley backup verify b");
    const std::string files = at.ok("ls b | wc -l"), left = at.generations();
    CHECK(((left == "2:2 3:2" && files == "6\n") || (left == "3:2 4:2" && files == "5\n")));
    run_with("FAIL_AT=" + std::to_string(step));
  }
  CHECK(step > 12);
}

TEST_CASE("backup: a damaged manifest costs no other generation", "[backup]") {
  const BackupSite at;
  at.ok(
      "for n in 1 2; do parley put k $n; parley backup b; done; parley put k 3; : "
      ">b/manifest.json");
  at.ends("parley backup verify b", 2, "manifest.json is damaged");
  CHECK(at.ok("parley restore b --replace; parley get k") == "2");
  at.ends("cp b/generation-1.json good; : >b/generation-1.json; parley backup b", 0,
          "old generations stay");
  at.ok("cp good b/generation-1.json; parley backup verify b; : >b/generation-1.json");
  at.ok("parley backup prune b; parley backup verify b");
  CHECK(at.generations() == "2:1 3:1");
  at.ends(R"(echo '{"parley_backup":4}' >b/manifest.json; parley backup prune b)", 2,
          "later version");
}

TEST_CASE("backup: a plain run keeps the remembered number, and holds generations back",
          "[backup]") {
  const BackupSite at;
  at.ok("parley put k v; for n in 1 2 3; do parley backup b --keep 3; done; rm b/manifest.json");
  at.ok("parley del k; for n in 4 5 6 7; do parley backup b; done; parley backup prune b --strays");
  CHECK(at.generations() == "3:1 5:0 6:0 7:0");
  at.ok("parley backup prune b");
  CHECK(at.generations() == "5:0 6:0 7:0");
  at.ok("parley backup b --keep 1; parley backup b; parley backup b");
  CHECK(at.generations() == "9:0 10:0");
}

TEST_CASE("backup: removes nothing that is not known to be replaced", "[backup]") {
  const BackupSite at;
  at.ok("parley put old 1; parley put k 2; parley backup b; parley del old; parley backup b");
  const auto check_prune_refused = [&at](const std::string& why) {
    const std::string files = at.ok("ls b");
    at.ends("parley backup prune b --keep 1 --strays", 2, why);
    CHECK(at.ok("ls b") == files);
  };
  SECTION("a generation's file is away for a while") {
    at.ends("mv b/generation-1.json .; parley put k 3; parley backup b; parley backup b", 0,
            "`parley backup prune b --strays`");
    at.ok("mv generation-1.json b; parley backup b");
  }
  SECTION("all manifests are away, and a run was interrupted") {
    at.ok("mv b/*.json .; mkdir b/parley-unfinished; parley backup b; mv *.json b");
  }
  SECTION("files of another cluster are copied in") {
    const BackupSite other;
    other.ok("parley put x y; for n in 1 2; do parley backup b; done; parley backup b --keep 3");
    at.ok("cp -r b own; cp -r " + other.path("b") +
          " other; cp other/*.gz other/generation-3.json b");
    check_prune_refused("different backups");
    at.ok("rm b/generation-3.json; cp other/generation-2.json b/manifest.json");
    other.ends("parley backup " + at.path("b"), 2, "different backups");
    CHECK(at.ok("cp own/manifest.json b; parley backup b; ls b/*.gz | wc -l") == "3\n");
    CHECK(at.ok("parley backup prune b --strays >&2; ls b/*.gz | wc -l") == "2\n");
  }
  SECTION("a generation cannot be opened, or has a later format") {
    at.ok("mv b/generation-1.json .; ln -s unmounted b/generation-1.json");
    check_prune_refused("cannot read");
    at.ok(R"(rm b/generation-1.json; echo '{"parley_backup":4}' >b/generation-1.json)");
    check_prune_refused("later version");
    at.ok("mv generation-1.json b");
  }
  SECTION("the newest generation lacks a file") {
    at.ok(R"(parley put new 3; parley backup b; rm $(zgrep -l '"new"' b/*.gz))");
    check_prune_refused("replaces no other");
  }
  SECTION("a run that the lock has not kept out finishes first") {
    // The run waits at the pipe, after it has chosen its number.
    at.ends(
        "cp -r b c; parley backup c; mkdir b/parley-unfinished; parley put k 3\n"
        "part=$(ls b/*.gz | xargs zgrep -l '\"k\"' | cut -d. -f2 | sed 's/^0//')\n"
        "note=b/parley-unfinished/default.$part.json; mkfifo $note; parley backup b &\n"
        "until [ -e b/parley-unfinished/added ]; do kill -0 $!; sleep 0.05; done\n"
        "cp c/*.json b; cat $note; wait $!",
        2, "another backup has added");
    at.ok("cmp b/manifest.json c/manifest.json");
  }
  CHECK(at.ok("parley restore b --generation 1 --missing; parley get old") == "1");
}

TEST_CASE("backup: saves the others if a keyspace is unavailable, and keeps its last copy",
          "[backup]") {
  BackupSite at({.nodes = 3});
  at.ok("parley keyspace create cache --rf 1");
  at.fill(1, 20, "-k cache");
  at.ok("parley backup b; parley put new v");
  at.kill9(2);
  REQUIRE(at.wait_settled());
  const Json saved = at.json("backup b --keep 1 --timeout 15s", 4, "saved except cache");
  CHECK(saved.at("unread") == Json::array({"cache"}));
  CHECK(at.generations() == "2:21");
  CHECK(
      at.json("restore b -k cache --as default --missing", 0, "has its older copy").at("written") ==
      20);
}

// With a wait for each dial, these would need minutes.
TEST_CASE("backup: works through one node (packets to the others are dropped)", "[backup]") {
  if (!Firewall::available()) return report_skip("needs root and nft");
  const BackupSite at({.nodes = 5});
  at.fill(1, 200);
  Firewall firewall;
  for (std::size_t i = 1; i < 5; ++i) firewall.cut_one_way("127.0.0.1", at.address(i));
  at.ends("parley get k1 -e $N1 --timeout 100ms", 3);
  CHECK(at.ok("parley backup b; parley restore b --as copy; parley export - -k copy | wc -l") ==
        "200\n");
}

}  // namespace
}  // namespace parley::process_test
