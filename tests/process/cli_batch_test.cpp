// Batches, CRDTs, fallback levels and background requests, as they are typed.
#include <fstream>
#include <list>

#include "tests/process/metrics.h"
#include "tests/process/script_cluster.h"
#include "tests/process/secured_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

const std::string kTwoWrites = R"(printf '{"key":"%s","value":"new"}\n' a b >two; )";

}  // namespace

TEST_CASE("batch: it puts, deletes and touches in several keyspaces", "[batch]") {
  const ScriptCluster at({.nodes = 1});
  std::ofstream(at.path("file")) << R"({"key":"order","value":"Müller"}
{"key":"cart","delete":true}

{"key":"session","touch":true,"ttl":"1h"}
{"keyspace":"outbox","key":"order","type":"counter","value":7})";
  at.ok("parley keyspace create outbox");
  for (const std::string saved :
       {"parley batch", "gzip | parley batch",
        "sed 's/$/\\r/' | iconv -f UTF-8 -t UTF-16 | parley batch --encoding UTF-16"}) {
    at.ok("for key in order order cart session; do parley put $key old --blind; done");
    CHECK(at.ok("cat file | " + saved + " - --ttl 1d") == "ok\n");
    CHECK(at.ok("parley get order; parley counter add order -k outbox") == "Müller8\n");
    at.ends("parley get cart", 1);
    CHECK(at.ok("parley ttl session; parley ttl order").find("never") == std::string::npos);
  }
  CHECK(at.ok(kTwoWrites + "parley shell -x 'use outbox' -x 'put a 1' -x 'batch two' -x 'put a 2'" +
              " -x 'get a' -x 'get b'") == "ok\nok\nok\n2\nnew\n");
  at.ends("echo batch - | parley shell", 2, "the shell's lines");
  at.ends("parley batch two >/dev/full", 9, "batch was done");
}

TEST_CASE("batch: an error names its line, and nothing is written", "[batch]") {
  const ScriptCluster at({.nodes = 1});
  for (const std::string wrong :
       {R"({"key":"b")", R"({"key":"b"})", R"({"key":"b","value":"1","delete":true})",
        R"({"key":"a","value":"again"})", R"({"keyspace":"none","key":"b","value":"1"})"}) {
    std::ofstream(at.path("file")) << "\n{\"key\":\"a\",\"value\":\"1\"}\r\n \r\n" << wrong;
    const Json json = Json::parse(at.ends("parley batch file -o json", 2, "not written: line 4: "));
    CHECK(json.at("outcome") == "not_written");
  }
  at.ends(R"(seq -f '{"key":"%g","value":""}' 5001 | parley batch -)", 2, "at most 5000");
  at.ends("yes | parley batch -", 2, "at most");
  at.ends("parley batch /dev/null", 2, "at least one");
  at.ends("parley batch missing", 2, "cannot read missing");
  CHECK(at.ok("parley count") == "0\n");
}

TEST_CASE("batch: the op-id that is printed after unknown writes it once", "[batch]") {
  const ScriptCluster at({.nodes = 1, .flags = {"--allow-faults"}});
  at.ok(kTwoWrites + "head -1 two | parley batch -; parley fault slow-disk $N0 300ms");
  RunResult first;
  // Up to some timeout nothing is written, and from a later one on all is.
  int attempt = 0;
  REQUIRE(eventually(60s, [&] {
    first = at.sh("parley batch two --timeout " + std::to_string(500 + attempt++ % 8 * 200) + "ms");
    return first.exit_code == 5;
  }));
  INFO(first.err);
  const std::string option = first.err.substr(first.err.rfind(" --op-id "));
  at.ok("parley fault heal; parley batch two" + option);
  at.ok("parley put a later; parley batch two" + option);
  CHECK(at.ok("parley get a; parley get b") == "laternew");
  at.ends("head -1 two | parley batch -" + option, 2);
}

TEST_CASE("crdts: both sides of a partition count, and get falls back there", "[crdts]") {
  ScriptCluster at({.nodes = 3, .flags = {"--allow-faults"}});
  CHECK(at.ok("parley counter add n -c all; parley crdt-set add s a b -c all") == "1\n2\n");
  CHECK(Json::parse(at.ok("parley get n --or one -o json")).at("level") == "quorum");
  at.ends("parley get n -c one --or all", 2);
  at.ends("parley get n --or onee", 2, "--or");
  at.ok(kTwoWrites + "parley batch two; parley fault partition $N0 / $N1,$N2");
  REQUIRE(at.wait_sees_up(0, {0}, 60s));
  at.ends("parley batch two -c one", 4, "not written");
  at.ends("parley counter add n 100", 4, "not written");
  at.ends("parley get n", 4);
  CHECK(at.ends("parley get n -c quorum --or one -o raw", 0, "fell back to level one") == "1");
  const Json absent = Json::parse(at.ends("parley get absent --or one -o json", 1));
  CHECK((absent.at("level") == "one" && absent.at("degraded") == true));
  at.ok("parley shell -c one -x 'counter add n 10' -x 'crdt-set add s a c'");
  at.ok("parley -e $N1 counter add n -4 -c one; parley -e $N1 crdt-set remove s a b -c one");
  at.ok("parley fault heal");
  REQUIRE(at.wait_settled(60s));
  // A suspect counts as up, but may not be connected yet. The first answer must be the right one.
  RunResult merged;
  REQUIRE(eventually(10s, [&] {
    merged = at.sh("parley counter get n -c all; parley crdt-set get s -c all");
    return merged.exit_code != 4;
  }));
  CHECK(merged.exit_code == 0);
  CHECK(merged.out == "7\na\nc\n");
  CHECK(at.ok("parley get n; parley get s") == R"(7["a","c"])");
  CHECK(at.ok("parley conflicts -o json").find("\"key\"") == std::string::npos);
}

TEST_CASE("crdts: they survive export, import, backup and restore", "[crdts]") {
  ScriptCluster at({.nodes = 1});
  at.ok(R"sh(parley counter add big 9007199254740993; parley crdt-set add s "$(printf '\377')"
             parley crdt-set add empty x)sh");
  CHECK(Json::parse(at.ok("parley counter add n -3 -o json")).at("value") == -3);
  CHECK(Json::parse(at.ok("parley crdt-set remove empty x y -o json")).at("count") == 1);
  at.ends("parley counter add s", 2, "not written: WRONGTYPE");
  at.ends("parley counter add n 1.5", 2, "whole number");
  at.ok("parley inspect s | grep crdt-set; parley inspect n -o json | grep '\"counter\"'");
  CHECK(at.ok("parley scan | sort") == "big\nempty\nn\ns\n");
  const std::string all = R"({"key":"big","type":"counter","value":"9007199254740993"}
{"key":"empty","type":"crdt-set","value":[]}
{"key":"n","type":"counter","value":-3}
{"key":"s","type":"crdt-set","value_base64":["/w=="]}
)";
  at.ends("parley export all.csv", 6, "is a counter");
  at.ok(R"(parley backup saved; parley backup verify saved; parley restore saved --as restored
           for form in jsonl csv; do
             parley export all.$form --with-types; parley keyspace create $form
             parley import all.$form -k $form; parley import all.$form -k $form
           done)");
  for (const std::string name : {"restored", "jsonl", "csv"}) {
    CHECK(at.ok("parley export - -k " + name + " | sort") == all);
    CHECK(at.ok("parley counter add n 5 -k " + name) == "2\n");
  }
  at.ok("parley counter add n; parley crdt-set add empty z; parley restore saved --replace");
  REQUIRE(at.terminate(0) == 0);
  CHECK(at.ok("parley export - --data-dir " + at.data_dir(0) + " | sort") == all);
}

TEST_CASE("background: transfers wait for a busy node, which still serves others", "[background]") {
  ScriptCluster at({.nodes = 1,
                    .flags = {"--allow-faults", "--set", "replication.max_in_flight=16", "--set",
                              "serve.max_calls=64"}});
  at.ok(R"(seq -f '{"key":"%g","value":""}' 500 >rows; parley put k v; parley backup saved
           parley del k; parley put live v; parley fault slow-disk $N0 4s)");
  std::list<local::Process> transfers;
  for (const std::string words :
       {"import rows", "export out", "backup again", "restore saved --missing"}) {
    transfers.emplace_back(at.script("exec \"$PARLEY\" " + words + " 2>>err"), "", "");
    REQUIRE(eventually(30s, [&] { return metric_of_all(at, "parley_background_waiting") > 0; }));
  }
  CHECK(at.ok("parley get live") == "v");
  CHECK(eventually(60s, [&] { return at.sh("grep -c 'so this waits' err").out == "4\n"; }));
  at.ok("parley fault heal");
  for (local::Process& transfer : transfers) CHECK(transfer.wait(60s) == 0);
  CHECK(at.ok("parley count") == "502\n");
}

TEST_CASE("batch: it needs its rights, as CRDTs and streams do (a secured cluster)", "[batch]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.ok(kTwoWrites + "operator keyspace create other");
  cluster.add_user("app", "--write default");
  cluster.add_user("viewer", "--read default");
  for (const std::string words :
       {"batch two", "counter add n", "crdt-set add s a", "publish c m"}) {
    cluster.check_fails("as viewer " + words, 8, "viewer");
    cluster.ok("as app " + words);
  }
  cluster.check_fails(R"(echo '{"keyspace":"other","key":"c","value":""}' >>two; as app batch two)",
                      8, "line 3: ");
  CHECK(cluster.ok("as viewer watch n --from start --only put --limit 1") == "put\tn\t1\n");
  cluster.check_fails("as viewer watch -k other", 8, "viewer");
  cluster.check_fails("as viewer subscribe c -k other", 8, "viewer");
}
