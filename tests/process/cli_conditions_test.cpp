// Conditions, counters, ids and commands, as they are typed.
#include "tests/process/firewall.h"
#include "tests/process/script_cluster.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

const std::string kChosenOp = " --op-id 6f1c2a9e-0b7d-4c55-9a13-5e8d7f204b61";

void check_serial_forecast(const ScriptCluster& at, const std::string& key) {
  const Json said = Json::parse(at.ok("parley consistency explain -o json " + key));
  CHECK(said.at("serial") == true);
  for (const Json& one : said.at("levels")) {
    const std::string words = key + " -c " + one.at("level").dump();
    at.ends("parley get " + words, one.at("get").at("outcome") == "ok" ? 0 : 4);
    at.ends("parley put " + words + " 7", one.at("put").at("outcome") == "ok" ? 0 : 4);
  }
}

}  // namespace

TEST_CASE("conditions: one that fails exits with 6, and prints the present value", "[conditions]") {
  const ScriptCluster at({.nodes = 1});
  CHECK(at.ok("parley put k first --if-absent --ttl 1h") == "ok\n");
  CHECK(at.ok("parley ttl k") != "never\n");
  CHECK(at.ends("parley put k second --if-absent", 6, "not written: ") == "first");
  const Json refused = Json::parse(at.ends("parley put k second --if-absent -o json", 6));
  CHECK(refused.at("error").at("code") == "condition_failed");
  CHECK(refused.at("outcome") == "not_written");
  const std::string version = refused.at("values").at(0).at("version");
  at.ends("parley get k -c serial", 0, "version " + version + "\n");
  at.ok("parley put k second --if-version " + version);
  CHECK(at.ends("parley del k --if-version " + version, 6) == "second");

  at.ok("parley put k sibling --blind");
  at.ends("parley incr k", 6, "CONFLICT");
  at.ok("parley del k --if-version $(parley get k -v 2>&1 | sed -n 's/^version //p')");
  CHECK(at.ends("parley put k third --if-version " + version, 6).empty());

  at.ok("parley put k a --fence 9007199254740993; parley del k --fence 9007199254740993");
  at.ends("parley put k b --fence 9007199254740992 --if-absent", 6);
  at.ends("parley get k", 1);
  CHECK(at.ok("parley shell -x 'put n 1' -x 'incr n' -x 'put n 5' -x 'get n'") == "ok\n2\nok\n5\n");
  at.ends("parley shell -x 'get n' -x 'put n 6 --if-absent'", 6);
}

TEST_CASE("conditions: words that contradict each other write nothing", "[conditions]") {
  const ScriptCluster at({.nodes = 1});
  for (const auto& [words, text] : std::vector<std::pair<std::string, std::string>>{
           {"put k v --if-absent --if-version a:1:1", "exclude each other"},
           {"put k v --if-version ''", "wants a version"},
           {"put k v --fence ''", "wants the token"},
           {"put k v --fence -1", "wants the token"},
           {"put k v --fence 18446744073709551615", "wants the token"},
           {"put k v --fence 0 --blind", "takes no --context"},
           {"put k v --if-absent --durability memory", "--durability"},
           {"put k v" + kChosenOp, "needs a condition"},
           {"del k --if-absent", "takes no --if-absent"},
           {"incr k --op-id ''", "wants a UUID"},
           {"incr k ''", "whole number"},
           {"incr k 1.5", "whole number"},
           {"id -n 0", "between 1 and 65536"},
           {"id -n 65537", "between 1 and 65536"},
           {"id --name ''", "must not be empty"},
           {"apply k HGETAL", "did you mean `HGETALL`"},
           {"apply k SET v --then HGET", "apply KEY HGET FIELD"},
           {"apply k SET v --then", "between two commands"},
           {"apply k - </dev/null", "command"},
           {"lock job echo -v", "-- must stand"},
           {"lock -- echo hello", "-- must stand"},
           {"lock job --ttl 10ms -- true", "between 1s and 24h"},
           {"lock job --wait -k nowhere -- true", "nowhere"},
           {"shell -x 'lock job -- true'", "not for this shell"},
           {"consistency measure --write one,serial", "a run of its own"}}) {
    CHECK(at.ends("parley " + words, 2, text).empty());
  }
  CHECK(at.ok("parley count") == "0\n");
}

TEST_CASE("apply: replies are printed, and the exit code tells what was written", "[conditions]") {
  const ScriptCluster at({.nodes = 1});
  CHECK(at.ok("parley apply h hset b 2 a '' --then HINCRBY b -5 --then HGET c") ==
        "2\n-3\n(nil)\n");
  CHECK(at.ok("parley apply h HGETALL") == "a\t\nb\t-3\n");
  CHECK(at.ok("parley get h") == R"({"a":"","b":"-3"})");
  CHECK(at.ends("parley apply h HGET c", 1).empty());
  CHECK(at.ok("parley apply s SADD -- --then x; parley get s") == "2\n[\"--then\",\"x\"]");
  CHECK(at.ok(R"(printf 'SET "a b"\r\n\nAPPEND -c\nGET\n' | parley apply k -)") ==
        "OK\n5\na b-c\n");
  at.ends("parley incr h", 2, "not written: WRONGTYPE");
  at.ends("parley apply h HSET c 1 --then IFABSENT", 6);
  at.ends("parley apply h HSET d 1 --then INCR", 5, "written in part: command 2: WRONGTYPE");
  CHECK(Json::parse(at.ok("parley apply h HKEYS -o json")).at("replies").at(0) ==
        Json{"a", "b", "d"});
  CHECK(Json::parse(at.ok("parley incr n -7 --ttl 1h -o json")).at("value") == -7);
  CHECK(at.ok("parley ttl n") != "never\n");
  at.ends("parley incr n >/dev/full", 9, "incr was done");
  CHECK(Json::parse(at.ok("parley id -n 2 -o json")).at("ids").at(1).is_string());
  at.ok("parley help apply | grep -q '^  SISMEMBER'");
}

TEST_CASE("conditions: racing callers have one winner, and no number twice", "[conditions]") {
  const ScriptCluster at({.nodes = 3});
  at.ok(R"sh(
    i=0
    for PARLEY_ENDPOINTS in $N0 $N1 $N2 $N0 $N1 $N2; do
      i=$((i + 1))
      (
        if parley put name $i --if-absent; then echo $i >>winners; else echo $? >>losers; fi
        for round in 1 2 3; do parley incr count >>counts; parley id -n 4 >>ids; done
        parley lock job --wait -- sh -ec 'mkdir inside; "$PARLEY" --version
          echo $PARLEY_LOCK_TOKEN >>tokens; rmdir inside'
      ) &
    done
    wait)sh");
  CHECK(at.ok("cat winners") == at.ok("parley get name -c serial") + "\n");
  CHECK(at.ok("cat losers") == "6\n6\n6\n6\n6\n");
  CHECK(at.ok("sort -n counts") == at.ok("seq 18"));
  CHECK(at.ok("sort -u ids | wc -l") == "72\n");
  CHECK(at.ok("sort -cnu tokens; wc -l <tokens") == "6\n");
}

TEST_CASE("conditions: they need a majority, and explain says so (nodes down)", "[conditions]") {
  ScriptCluster at({.nodes = 3});
  std::string key = "n";
  while (at.owners(0, key).at(0) != 1) key += "n";
  CHECK(at.ok("parley put " + key + " 1 -c all; parley inspect " + key + " 2>&1").find("serial") ==
        std::string::npos);
  CHECK(at.ok("parley incr -c all " + key + kChosenOp) == "2\n");
  at.ends("parley inspect " + key, 0, "need a majority");
  at.kill9(1);
  REQUIRE(at.wait_settled());
  CHECK(at.ok("parley incr " + key + kChosenOp) == "2\n");
  CHECK(at.ok("parley incr " + key) == "3\n");
  check_serial_forecast(at, key);
  at.kill9(2);
  REQUIRE(at.wait_settled());
  check_serial_forecast(at, key);
  // Waiting for this timeout would fail the test.
  for (const std::string words : {"put k v --if-absent -c any", "id", "lock job -- touch ran"}) {
    at.ends("parley --timeout 1h " + words, 4);
  }
  at.ends("parley incr " + key + kChosenOp, 4, "earlier attempt");
  CHECK_FALSE(at.has_file("ran"));
  at.ok("parley put k v -c one");
}

TEST_CASE("incr: a retry with the op-id of an unknown attempt counts once", "[conditions]") {
  const ScriptCluster at({.nodes = 1, .flags = {"--allow-faults"}});
  at.ok("parley incr n; parley incr other; parley fault slow-disk $N0 10s");
  at.ends("parley incr n --timeout 1s" + kChosenOp, 5, "the same --op-id");
  at.ends("parley incr other --timeout 1s", 5, "a second operation");
  at.ok("parley fault heal");
  CHECK(at.ok("parley incr n" + kChosenOp + "; parley get n") == "2\n2");
}

TEST_CASE("id: ids and tokens rise (the clock goes back, the node restarts)", "[conditions]") {
  ScriptCluster at({.nodes = 1, .flags = {"--allow-faults"}});
  const std::string draw =
      "parley id -n 3 >>ids; parley lock job -- printenv PARLEY_LOCK_TOKEN >>tokens\n";
  at.ok(draw + "parley fault skew $N0 1h\n" + draw);
  at.kill9(0);
  at.launch(0);
  REQUIRE(at.wait_ready(0));
  at.ok(draw + "parley fault skew $N0 1h --behind\n" + draw);
  CHECK(at.ok("sort -cnu ids; sort -cnu tokens; cat ids tokens | wc -l") == "16\n");
}

TEST_CASE("conditions: a full disk refuses them, and takes a delete", "[conditions]") {
  if (!Firewall::available()) return report_skip("needs root to mount a small file system");
  const SmallDisk disk("128m");
  const ScriptCluster at({.nodes = 1,
                          .node_flags = {{"--data-dir", disk.path() + "/node"}},
                          .replace_data_dir = true});
  const std::string version =
      Json::parse(at.ok("parley put k v --if-absent -o json")).at("version");
  at.ok("parley incr n");
  disk.resize("60m");  // less than the reserve
  REQUIRE(eventually(30s, [&] { return at.sh("parley put probe v").exit_code == 4; }));
  for (const std::string words :
       {"incr n", "id", "put new v --if-absent", "lock job -- echo ran"}) {
    CHECK(at.ends("parley " + words, 4, "disk").empty());
  }
  CHECK(at.ok("parley get n -c serial") == "1");
  at.ok("parley del k --if-version " + version);
  disk.resize("256m");
  REQUIRE(eventually(30s, [&] { return at.sh("parley put probe v").exit_code == 0; }));
  CHECK(at.ok("parley incr n") == "2\n");
}

TEST_CASE("conditions: they need the right to write (a secured cluster)", "[conditions]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.add_user("viewer", "--read default");
  for (const std::string words :
       {"put k v --if-absent", "incr n", "id", "apply h HSET a 1", "lock job --wait -- true"}) {
    cluster.check_fails("as viewer " + words, 8, "viewer");
    cluster.ok("as app " + words);
  }
  CHECK(cluster.ok("as viewer apply h HGET a; as viewer get n -c serial") == "11");
}
