// Programs that know only Redis, against real nodes.
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/process/expected.h"
#include "tests/process/metrics.h"
#include "tests/process/own_cluster.h"
#include "tests/process/secured_cluster.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

bool has_program(const std::vector<std::string>& command) {
  try {
    if (local::run(command).exit_code == 0) return true;
  } catch (const std::exception&) {
  }
  std::string line;
  for (const std::string& word : command) line += " " + word;
  report_skip("this fails:" + line);
  return false;
}

LocalClusterOptions three(std::vector<std::string> more = {}) {
  LocalClusterOptions options;
  options.nodes = 3;
  options.flags = {"--redis-port", "7403"};
  options.flags.insert(options.flags.end(), more.begin(), more.end());
  return options;
}

TEST_CASE("redis: redis-cli and redis-benchmark work as they are", "[redis]") {
  if (!has_program({"redis-cli", "--version"})) return;
  LocalCluster cluster(three({"--conflict-rule", "lww"}));
  REQUIRE(cluster.start());
  const auto ask = [&](std::size_t i, std::vector<std::string> words) {
    words.insert(words.begin(), {"redis-cli", "-e", "-h", cluster.address(i), "-p", "7403"});
    return local::run(words);
  };
  CHECK(ask(0, {"set", "k", "v"}).out == "OK\n");
  CHECK(ask(1, {"get", "k"}).out == "v\n");
  CHECK(ask(2, {"-3", "-n", "2", "mget", "k"}).out == "v\n");
  CHECK(ask(0, {"incr", "k"}).exit_code != 0);
  CHECK(cluster.cli(2, {"get", "k", "-o", "raw"}).out == "v");
  const auto bench = local::run({"redis-benchmark", "-h", cluster.address(0), "-p", "7403", "-t",
                                 "ping,set,get", "-n", "2000", "-r", "1000", "-P", "16", "-q"});
  INFO(bench.out << bench.err);
  CHECK(bench.exit_code == 0);
  CHECK(bench.out.find("GET: ") != std::string::npos);
}

TEST_CASE("cluster up: flags are checked together with those of --redis-compat", "[redis]") {
  OwnCluster cluster;
  check_refused(cluster.run("up", {"--", "--redis-cluster"}), 2, "needs --redis-port");
  check_refused(cluster.run("up", {"--redis-compat", "--", "--api-port", "7403"}), 2,
                "--redis-port must differ");
  cluster.json("up", {"--nodes", "1", "--redis-compat", "--", "--redis-cluster"});
  cluster.json("down");
  CHECK(cluster.json("up", {"--", "--redis-cluster"}).at("started").size() == 1);
}

TEST_CASE("redis: databases stay apart, and a flush keeps rights (redis-compat)", "[redis]") {
  if (!has_program({"redis-cli", "--version"})) return;
  SecuredCluster cluster(3, {"--redis-compat"});
  cluster.start();
  cluster.add_user("app", "--write db1 --write db2 --timeout 20s");
  const auto ask = [&cluster](const std::string& node, const std::string& lines) {
    return cluster.ok("printf '" + lines + "\n' | REDISCLI_AUTH=$(cat app.pw) redis-cli --tls " +
                      "--cacert ca.pem -p 7403 -n 1 -h $" + node);
  };
  CHECK(ask("N0", "SET k page\nSELECT 2\nSET k cart\nWAIT 2 20000") == "OK\nOK\nOK\n2\n");
  CHECK(eventually(20s, [&] { return ask("N1", "GET k") == "page\n"; }));
  cluster.nodes().kill9(2);
  CHECK(ask("N1", "FLUSHDB\nDBSIZE\nSET new page\nSELECT 2\nGET k") == "OK\n0\nOK\nOK\ncart\n");
  CHECK(ask("N0", "FLUSHALL").starts_with("NOPERM written=no"));
  CHECK(cluster.ok("operator user list").find("db1") != std::string::npos);
  cluster.nodes().launch(2);
  cluster.wait_all_up();
  CHECK(eventually(20s, [&] { return ask("N2", "KEYS *") == "new\n"; }));
}

TEST_CASE("redis: redis-benchmark meets no error (a node is killed and restarted meanwhile)",
          "[redis]") {
  if (!has_program({"redis-benchmark", "--version"})) return;
  LocalCluster cluster(three({"--conflict-rule", "lww"}));
  REQUIRE(cluster.start());
  const local::ScratchDirectory folder;
  const std::string errors = folder.path() + "/errors";
  // It runs until the first error.
  local::Process bench({"redis-benchmark", "-h", cluster.address(0), "-p", "7403", "-t", "set,get",
                        "-n", "500", "-r", "20", "-d", "7", "-c", "4", "-P", "4", "-q", "-l"},
                       "", errors);
  const auto commands = [&] {
    return metric(http_get(cluster.address(0), 7402, "/metrics").body,
                  "parley_redis_commands_total ");
  };
  const auto let_it_work = [&] {
    const double enough = commands() + 2000;
    CHECK(eventually(60s, [&] { return bench.exit_code() || commands() >= enough; }));
    INFO(local::read_file(errors));
    REQUIRE_FALSE(bench.exit_code());
  };
  let_it_work();
  cluster.kill9(2);
  let_it_work();
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  REQUIRE(cluster.wait_settled());
  let_it_work();
  const auto reader = cluster.client({2}, 10s, false);
  for (int i = 100; i < 120; ++i) {
    const auto get = reader->get("key:0000000000" + std::to_string(i).substr(1), read_at("quorum"));
    CHECK((get.values.size() == 1 && get.values[0].value.size() == 7));
  }
}

// Until a file appears, each of these writes keys at quorum, at all (database 4) and in a
// transaction, and prints what became of them. A key is its own value.
constexpr const char* kRedisPy = R"(
import itertools, os, re, redis, sys
host, stop = sys.argv[1:]
usual, strict = (redis.Redis(host, 7403, db, socket_timeout=30) for db in (0, 4))
def say(key, write):
    try:
        write(key, key)
        print('ok', key, flush=True)
    except redis.ResponseError as error:
        refused = re.search('written=no', str(error))
        print('no' if refused else 'maybe', key, flush=True)
for i in itertools.takewhile(lambda _: not os.path.exists(stop), itertools.count()):
    say(f'quorum{i}', usual.set)
    say(f'all{i}', strict.set)
    if i % 20 == 0: say(f'multi{i}', lambda *both: usual.pipeline().set(*both).execute())
)";

constexpr const char* kRedisCli = R"sh(
cli="redis-cli -h $1 -p 7403" i=0
say() {
  case $2 in
    OK | OK?QUEUED?OK) echo ok $1 ;;
    *written=no*) echo no $1 ;;
    *written=maybe*) echo maybe $1 ;;
    *) echo "$2" >&2; exit 1 ;;
  esac
}
until [ -e "$2" ]; do
  say quorum$i "$($cli set quorum$i quorum$i)"
  say all$i "$($cli -n 4 set all$i all$i)"
  [ $((i % 20)) != 0 ] || say multi$i "$(printf "multi\nset multi$i multi$i\nexec\n" | $cli)"
  i=$((i + 1))
done
)sh";

constexpr const char* kNodeSays = R"(
const [host, stop] = process.argv.slice(1);
const say = (key, write) => write(key).then(() => console.log('ok', key), (error) =>
  console.log(/written=no/.test(error) ? 'no' : 'maybe', key));
Promise.all([0, 4].map((db) => open(`redis://${host}:7403/${db}`))).then(async ([usual, all]) => {
  for (let i = 0; !require('fs').existsSync(stop); ++i) {
    await say('quorum' + i, (key) => usual.set(key, key));
    await say('all' + i, (key) => all.set(key, key));
    if (i % 20 == 0) await say('multi' + i, (key) => usual.multi().set(key, key).exec());
  }
  usual.disconnect();
  all.disconnect();
});
)";
constexpr const char* kIoredis = R"(
function open(url) { return new (require('ioredis'))(url); }
)";
constexpr const char* kNodeRedis = R"(
function open(url) { return require('redis').createClient({ url }).connect(); }
)";

int count_of(const std::string& text, const std::string& words) {
  int count = 0;
  for (auto at = text.find(words); at != text.npos; at = text.find(words, at + 1)) ++count;
  return count;
}

// What the client prints while a node is killed and started again.
std::string run_through_restart(LocalCluster& cluster, std::vector<std::string> command) {
  const local::ScratchDirectory folder;
  const std::string out = folder.path() + "/out", err = folder.path() + "/err";
  const std::string stop = folder.path() + "/stop";
  command.insert(command.end(), {cluster.address(0), stop});
  local::Process client(command, out, err);
  const auto wait_for_more = [&](const std::string& words, int more) {
    const int enough = count_of(local::read_file(out), words) + more;
    const bool came =
        eventually(60s, [&] { return count_of(local::read_file(out), words) >= enough; });
    INFO(words << "\n" << local::read_file(err));
    REQUIRE(came);
  };
  wait_for_more("ok quorum", 60);
  cluster.kill9(2);
  wait_for_more("ok quorum", 100);
  wait_for_more("no all", 20);
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  wait_for_more("ok all", 40);
  std::ofstream(stop).close();
  CHECK(client.wait(60s) == 0);
  return local::read_file(out);
}

void check_what_it_says(const std::vector<std::string>& client) {
  LocalCluster cluster(three());
  REQUIRE(cluster.start());
  const std::string said = run_through_restart(cluster, client);
  CHECK(count_of(said, " quorum") - count_of(said, "ok quorum") <= 10);
  CHECK(count_of(said, "ok multi") >= 3);
  REQUIRE(cluster.wait_settled());
  const auto reader = cluster.client({1}, 10s);
  // After this, no hint can bring a refused write later.
  REQUIRE(eventually(60s, [&] { return hints_left(*reader) == 0; }));
  std::istringstream lines(said);
  std::string outcome, key;
  while (lines >> outcome >> key) {
    INFO(outcome << " " << key);
    const auto get = reader->get(key, read_at("all"));
    REQUIRE_FALSE(get.error);
    if (outcome == "ok") CHECK((get.values.size() == 1 && get.values[0].value == key));
    if (outcome == "no") CHECK_FALSE(get.found);
  }
}

TEST_CASE("redis: redis-cli is told the truth (a node is killed and restarted meanwhile)",
          "[redis]") {
  if (!has_program({"redis-cli", "--version"})) return;
  check_what_it_says({"sh", "-c", kRedisCli, "sh"});
}

TEST_CASE("redis: redis-py is told the truth (a node is killed and restarted meanwhile)",
          "[redis]") {
  if (!has_program({"/usr/bin/python3", "-c", "import redis"})) return;
  check_what_it_says({"/usr/bin/python3", "-c", kRedisPy});
}

TEST_CASE("redis: ioredis is told the truth (a node is killed and restarted meanwhile)",
          "[redis]") {
  if (!has_program({"node", "-e", "require('ioredis')"})) return;
  check_what_it_says({"node", "-e", std::string(kNodeSays) + kIoredis});
}

TEST_CASE("redis: node-redis is told the truth (a node is killed and restarted meanwhile)",
          "[redis]") {
  if (!has_program({"node", "-e", "require('redis')"})) return;
  check_what_it_says({"node", "-e", std::string(kNodeSays) + kNodeRedis});
}

}  // namespace
