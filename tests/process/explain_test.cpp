// `parley consistency explain KEY`: what it says of each level is what each level does.
#include "tests/process/explained_session.h"
#include "tests/process/script_cluster.h"
#include "tests/process/secured_cluster.h"

using namespace parley;
using namespace parley::process_test;
using namespace std::chrono_literals;

namespace {

// Asks node i what would happen, then does it.
void check_forecast(LocalCluster& cluster, std::size_t i, const std::string& key) {
  const auto said = cli_json(cluster, i, {"consistency", "explain", key});
  REQUIRE(said.exit_code == 0);
  REQUIRE(said.json.at("levels").size() == 8);
  for (const auto& one : said.json.at("levels")) {
    const auto level = one.at("level").is_number() ? std::to_string(one.at("level").get<int>())
                                                   : one.at("level").get<std::string>();
    INFO("level " << level << ": " << one.dump());
    const int get = cluster.cli(i, {"get", key, "-c", level}).exit_code;
    CHECK((one.at("get").at("outcome") == "ok") == (get == 0 || get == 6));
    if (level == "serial") continue;  // a put would change what the other levels do
    const int put = cluster.cli(i, {"put", key, "value", "-c", level, "--blind"}).exit_code;
    CHECK((one.at("put").at("outcome") == "ok") == (put == 0));
    if (one.at("put").at("outcome") == "unavailable") CHECK(put == 4);
  }
}

std::string state_of(const Json& explained, const std::string& address) {
  for (const auto& row : explained.at("replicas")) {
    if (row.at("address") == address) return row.at("state");
  }
  return "no replica";
}

}  // namespace

TEST_CASE("explain: what it says of each level is what the level does, as replicas die",
          "[explain]") {
  LocalCluster cluster;
  REQUIRE(cluster.start());
  const std::string key = "explained";
  REQUIRE(cluster.cli(0, {"put", key, "value", "-c", "all"}).exit_code == 0);
  const auto owners = cluster.owners(0, key);
  std::size_t witness = 0;
  while (std::find(owners.begin(), owners.end(), witness) != owners.end()) ++witness;
  check_forecast(cluster, witness, key);
  for (std::size_t dead = 0; dead < owners.size(); ++dead) {
    cluster.kill9(owners[dead]);
    REQUIRE(cluster.wait_settled(30s));
    const auto said = cli_json(cluster, witness, {"consistency", "explain", key});
    CHECK(state_of(said.json, cluster.address(owners[dead])) == "no answer");
    check_forecast(cluster, witness, key);
  }
}

TEST_CASE("explain: replicas that differ, or are up and do not answer, are told apart",
          "[explain]") {
  LocalClusterOptions options;
  options.flags = {"--allow-faults", "--set", "repair.sync_interval=1h"};
  options.flags.emplace_back("--set=membership.suspicion_factor=32");  // a stopped node stays up
  LocalCluster cluster(std::move(options));
  REQUIRE(cluster.start());
  const std::string key = "explained";
  const auto owners = cluster.owners(0, key);
  std::size_t witness = 0;
  while (std::find(owners.begin(), owners.end(), witness) != owners.end()) ++witness;
  REQUIRE(cluster.cli(witness, {"put", key, "old", "-c", "all"}).exit_code == 0);
  cluster.stop(owners[2]);
  const auto silent = cli_json(cluster, witness, {"consistency", "explain", key});
  CHECK(silent.json.at("levels")[0].at("put").at("outcome") == "doubtful");
  CHECK(silent.json.at("levels")[1].at("put").at("outcome") == "ok");
  cluster.resume(owners[2]);
  REQUIRE(cluster.wait_settled(30s));
  check_forecast(cluster, witness, key);
}

TEST_CASE("explain: a key that nobody has, and bad words", "[explain]") {
  LocalClusterOptions options;
  options.nodes = 1;
  LocalCluster cluster(std::move(options));
  REQUIRE(cluster.start());
  const auto said = cli_json(cluster, 0, {"consistency", "explain", "nothing"});
  CHECK(said.exit_code == 0);
  CHECK(said.json.at("replicas")[0].at("state") == "has nothing");
  CHECK(said.json.at("default_read") == "quorum");
  CHECK(said.json.at("changing").empty());
  CHECK(cluster.cli(0, {"consistency", "explain", ""}).exit_code == 2);
  CHECK(cluster.cli(0, {"consistency", "explain"}).exit_code == 2);
  CHECK(cluster.cli(0, {"consistency", "explain", "k", "-k", "nowhere"}).exit_code == 2);
  const auto table = cluster.cli(0, {"consistency", "explain", "nothing"});
  CHECK(table.out.find("LEVEL") != std::string::npos);
}

TEST_CASE("explain: --at-least names the fresh replicas, and tells what gets do (in a cut)",
          "[explain]") {
  ScriptCluster cluster({.nodes = 3, .flags = {"--allow-faults", "--set=repair.sync_interval=1h"}});
  cluster.ok("parley put city Oslo -c all; parley fault partition 1 / 2,3");
  REQUIRE(cluster.wait_sees_up(0, {0}, 40s));
  for (const std::size_t node : {1U, 2U}) REQUIRE(cluster.wait_sees_up(node, {1, 2}, 40s));
  ExplainedSession session{cluster};
  session.put(0, "Rome");

  const Json small = session.explain(0), large = session.explain(1);
  CHECK(session.satisfying(small) == Json::parse("[true, null, null]"));
  CHECK(session.get_at(small, "one").at("replicas") == Json::array({cluster.address(0)}));
  CHECK(session.satisfying(large) == Json::parse("[null, false, false]"));
  CHECK(session.get_at(large, "quorum").at("outcome") == "unavailable");
  session.check_gets(0, small);
  session.check_gets(1, large);
  const std::string table = cluster.ok("parley -e $N1 consistency explain city --at-least " +
                                       to_base64url(session.tokens[0]));
  for (const char* words : {"SATISFIES", "unknown", "2 behind, 1 out of reach: --or one"})
    CHECK(table.find(words) != std::string::npos);

  session.put(1, "Lima");
  const Json both = session.explain(0);
  CHECK(session.satisfying(both) == Json::parse("[false, null, null]"));
  session.check_gets(0, both);
  CHECK(session.satisfying(session.explain(1)) == Json::parse("[null, false, false]"));
}

TEST_CASE("explain: --at-least foretells a marked answer (the write is in a hint)", "[explain]") {
  ScriptCluster cluster({.nodes = 2, .flags = {"--allow-faults"}});
  cluster.ok("parley keyspace create single --rf 1");
  const bool is_first =
      cluster.ok("parley endpoints city -k single").starts_with(cluster.address(0) + " ");
  const std::size_t owner = is_first ? 0 : 1, other = 1 - owner;
  cluster.ok("parley fault partition 1 / 2");
  for (const std::size_t node : {0U, 1U}) REQUIRE(cluster.wait_sees_up(node, {node}, 40s));
  ExplainedSession session{cluster, "single"};
  session.put(other, "Rome", "any");
  const Json behind = session.explain(owner), hinted = session.explain(other);
  CHECK(session.get_at(behind, "one").at("outcome") == "degraded");
  CHECK(session.get_at(hinted, "any").at("why") == "a hint has what the replicas that answer lack");
  session.check_gets(owner, behind);
  session.check_gets(other, hinted);
}

TEST_CASE("explain: --at-least names what is wrong with a token, and needs no right to write",
          "[explain]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("reader", "--read default --observe");
  cluster.add_user("watcher", "--observe");
  const Json put = Json::parse(cluster.ok("operator put city Oslo -o json"));
  const std::string token = put.at("context"), explain = " consistency explain city --at-least ";
  const Json said = Json::parse(cluster.ok("as reader -o json" + explain + token));
  CHECK(said.at("replicas").at(0).at("satisfies") == true);
  CHECK(cluster.sh("as watcher" + explain + token).exit_code != 0);
  cluster.check_fails("as reader consistency explain town --at-least " + token, 2, "for this key");
  cluster.check_fails("as reader" + explain + token.substr(0, 8), 2, "too short");
  cluster.check_fails("as reader" + explain + "'no token!'", 2, "--at-least");
  std::string five = token;
  for (const char* other : {"AAAA", "AAAB", "AAAC", "AAAD"})
    five += std::string(" --at-least ") + other;
  cluster.check_fails("as reader" + explain + five, 2, "up to 4");
}
