// What `parley restore` says is true: after interruptions, with other settings and damaged files.
#include <fstream>
#include <iomanip>
#include <sstream>

#include "base/codec.h"
#include "base/hash.h"
#include "tests/paths.h"
#include "tests/process/backup_site.h"

namespace parley::process_test {
namespace {

// Runs `commands` while the restore of b is stopped, with some of its keys written.
std::string amid_restore(const std::string& commands) {
  // The restore saves its mark after each of 64 parts, so step 40 comes amid them.
  return "STOP_AT=40 ASAN_OPTIONS=verify_asan_link_order=0 LD_PRELOAD=" + binary_dir() +
         R"sh(/libfailing_step.so "$PARLEY" restore b --timeout 50s &
    trap "kill -9 $! || true" EXIT
    until grep -q '^State:.T' /proc/$!/status; do
      kill -0 $!; [ $((polls += 1)) -lt 1200 ]; sleep 0.1
    done
    [ $(parley count) -ge 5 ]
    )sh" +
         commands;
}

TEST_CASE("restore: goes on with its own generation, and checks what it had done", "[backup]") {
  const BackupSite at({.nodes = 1});
  at.fill(1, 200);
  at.ok("parley backup b; parley scan >order; parley keyspace truncate default");
  at.ok(amid_restore("kill -9 $!; wait $! || true"));
  at.ends("parley backup b; parley backup b --keep 1; parley backup prune b --keep 1", 0,
          "stays for an unfinished restore");
  at.ends("parley restore b --replace", 2, "say --generation 1, or 3");
  at.ends("parley restore b --generation 3", 2, "has keys");
  at.ok("parley del $(sed -n 1p order); parley put $(sed -n 2p order) other");
  const Json resumed = at.json("restore b", 6, "unfinished restore of generation 1");
  CHECK(resumed.at("kept") == 1);
  CHECK(at.ok("parley count; parley backup prune b --keep 1") == "200\nremoved generation 1\n");
}

TEST_CASE("restore: goes on from a mark of format 1", "[backup]") {
  const BackupSite at;
  at.fill(1, 3);
  const Json manifest = Json::parse(at.ok("parley backup b; cat b/manifest.json"));
  const Json& keyspace = manifest.at("keyspaces").at(0);
  const std::string terms =
      manifest.value("cluster_id", "") + " " + keyspace.value("id", "") + " false false ";
  std::uint64_t hash = 0;
  for (const Json& part : keyspace.at("parts"))
    hash = hash64(terms, hash + std::stoull(part.value("checksum", ""), nullptr, 16));
  std::ostringstream name;
  name << "b/restore-" << std::hex << std::setfill('0') << std::setw(16) << hash;
  ByteWriter mark;
  mark.sized(Bytes(32, 'r'));
  mark.number(std::uint32_t{32});
  mark.number(hash64(mark.bytes()));
  std::ofstream(at.path(name.str())) << mark.bytes();
  at.ok("parley del k1; parley backup b --keep 1; parley restore b; parley get k1");
  CHECK_FALSE(at.has_file(name.str()));
}

TEST_CASE("restore: notices a truncation, and outlasts the node that it was given", "[backup]") {
  BackupSite at({.nodes = 3});
  at.fill(1, 200);
  at.ok("parley backup b; parley keyspace truncate default");
  at.ends(amid_restore("parley keyspace truncate default; kill -CONT $!; wait $!"), 5,
          "truncated meanwhile");
  at.ok("parley keyspace truncate default");
  local::Process restore(
      at.script(amid_restore(
          "touch stopped; while [ -e stopped ]; do sleep 0.1; done; kill -CONT $!; wait $!")),
      "", "");
  REQUIRE(eventually(60s, [&] { return at.has_file("stopped"); }));
  at.kill9(0);
  at.ok("rm stopped");
  CHECK(restore.wait(60s) == 0);
  CHECK(at.ok("parley count -e $N1") == "200\n");
}

TEST_CASE("restore: says for whom it waits (a majority is down)", "[backup]") {
  BackupSite at({.nodes = 3});
  at.fill(1, 200);
  at.ok("parley backup b; parley keyspace truncate default");
  const std::string commands = amid_restore(R"sh(touch stopped
    until [ $(parley status | grep -c DN) = 2 ]; do sleep 0.1; done
    kill -CONT $!
    until grep -q "^waiting for the cluster.*$N2" said; do kill -0 $!; sleep 0.1; done)sh");
  local::Process restore(at.script("exec 2>>said; " + commands), "", "");
  REQUIRE(eventually(60s, [&] { return at.has_file("stopped"); }));
  for (const std::size_t node : {1U, 2U}) at.kill9(node);
  const auto code = restore.wait(60s);
  const std::string said = at.ok("cat said");
  CAPTURE(said);
  CHECK(code == 0);
}

TEST_CASE("restore: a dry run changes nothing, and other settings are named", "[backup]") {
  const BackupSite from, to;
  from.fill(1, 3);
  from.ok(R"(parley redis-compat on; parley keyspace alter default --ttl 1d --feed 1MiB
             parley keyspace create db1 --conflicts lww; parley put k one -k db1
             parley backup b)");
  to.ok("cp -r " + from.path("b") + " b");
  const std::string look = "parley keyspace list; parley redis-compat; parley export -; ls b";
  std::string before = to.ok(look);
  CHECK(to.ok("parley restore b --dry-run | grep -v '^dry run of generation 1 '") ==
        "would run: keyspace create db1 --rf 3 --conflicts lww --read quorum --write quorum --ttl "
        "never --feed off\n"
        "would run: keyspace alter default --ttl 1d --feed 1048576\n"
        "would run: redis-compat on\n"
        "keyspace db1: 1 would be written, 0 were there already\n"
        "keyspace default: 3 would be written, 0 were there already\n");
  CHECK(to.ok(look) == before);

  to.ends("parley put k1 v; parley put k2 other; parley restore b --dry-run", 2, "has keys");
  for (const std::string flag : {"--missing", "--replace"}) {
    before = to.ok(look);
    Json planned = to.json("restore b --dry-run " + flag, 6);
    CHECK(to.ok(look) == before);
    CHECK(planned.at(flag == "--missing" ? "kept" : "replaced") == 1);
    planned["dry_run"] = false;
    CHECK(to.json("restore b " + flag, 6, "`parley redis-compat on`") == planned);
  }
  const std::string cure = "parley keyspace alter default --ttl 1d --feed 1048576";
  to.ends("parley redis-compat on; parley restore b --missing", 0, cure);
  to.ok(cure);
  CHECK_FALSE(to.json("restore b --missing").contains("warnings"));
}

TEST_CASE("restore: can skip a damaged file, and gives permanent values no TTL", "[backup]") {
  const BackupSite at;
  at.ok("parley keyspace alter default --ttl 30d");
  at.fill(1, 40, "--ttl never");
  const int lost = std::stoi(at.ok("parley backup b; set b/*.gz; zcat $1 | wc -l; echo >$1"));
  at.ends("parley restore b --as copy", 2, "--skip-damaged");
  const Json done = at.json("restore b --as copy --skip-damaged", 6, "are missing");
  CHECK(done.at("lost") == lost);
  CHECK(done.at("damaged").size() == 1);
  CHECK(std::stoi(at.ok("parley export - -k copy | grep -vc expires_at")) == 40 - lost);
}

TEST_CASE("restore: finds the few keys of a nearly empty keyspace", "[backup]") {
  const BackupSite at;
  at.fill(1, 2000);
  at.ok("parley backup b; parley keyspace truncate default");
  at.fill(1, 50, "", "newer");
  const Json done = at.json("restore b --missing");
  CHECK(done.at("kept") == 50);
  CHECK(done.at("written") == 1950);
}

}  // namespace
}  // namespace parley::process_test
