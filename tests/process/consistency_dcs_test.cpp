// `parley consistency` with data centres.
#include <map>

#include "tests/process/explained_session.h"
#include "tests/process/script_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

std::string level_of(const Json& row) {
  const Json& level = row.at("level");
  return level.is_number() ? level.dump() : level.get<std::string>();
}

template <typename Answer>
std::string outcome_of(const Answer& answer) {
  return answer.error ? to_text(answer.error->code) : "ok";
}

// Compares each forecast with what the request then does, and counts the outcomes of puts.
void check_forecasts(ScriptCluster& cluster, std::size_t node, std::map<std::string, int>& seen) {
  const auto client = cluster.client({node}, 20s, false);
  for (const std::string keyspace : {"default", "spread", "eastern"}) {
    for (const std::string key : {"plain", "serial"}) {
      const Json said =
          cli_json(cluster, node, {"consistency", "explain", key, "-k", keyspace}).json;
      for (const Json& row : said.at("levels")) {
        const std::string level = level_of(row);
        CAPTURE(node, keyspace, key, row.dump());
        CHECK(outcome_of(client->get(key, {.level = level, .keyspace = keyspace})) ==
              row.at("get").at("outcome").get<std::string>());
        if (level == "serial" && key == "plain") continue;  // it would make the key serial
        const auto put = client->put(key, "1", {.level = level, .keyspace = keyspace});
        CHECK(outcome_of(put) == row.at("put").at("outcome").get<std::string>());
        ++seen[outcome_of(put)];
      }
    }
  }
}

}  // namespace

TEST_CASE("explain: each level does what it says, in and outside the home", "[consistency_dcs]") {
  ScriptCluster cluster(
      {.flags = {"--conflict-rule", "lww"}, .dcs = {{"east", 2}, {"west", 1}, {"north", 1}}});
  cluster.ok(R"(parley keyspace create spread --conflicts lww --home east,west,north
                parley keyspace create eastern --conflicts lww --rf east=2
                for k in default spread eastern; do parley incr serial -k $k -c all; done)");
  CHECK(Json::parse(cluster.ok("parley consistency explain k --dc west -o json")).at("dc") ==
        "west");
  cluster.ends("parley consistency explain k --dc south", 2, "no data centre 'south'");
  std::map<std::string, int> seen;
  for (const std::size_t node : {0U, 2U}) check_forecasts(cluster, node, seen);
  cluster.kill9(1);
  REQUIRE(cluster.wait_settled());
  for (const std::size_t node : {0U, 2U}) check_forecasts(cluster, node, seen);
  CHECK(seen.size() == 3);
}

TEST_CASE("measure and advise: they keep to one centre, and the advice applies",
          "[consistency_dcs]") {
  ScriptCluster cluster({.dcs = {{"east", 1}, {"west", 3}}});
  const auto ask = [&](const std::string& words) {
    return Json::parse(cluster.ok("parley -o json consistency " + words));
  };
  const std::string measure = "measure --duration 400ms --rate 200 --keys 80 --at 0ms --dc west ";
  const Json here = ask(measure);
  CHECK(here.at("nodes").size() == 3);
  std::vector<std::string> levels;
  for (const Json& row : here.at("writes")) levels.push_back(level_of(row));
  CHECK(levels == std::vector<std::string>{"one", "local_quorum", "quorum", "each_quorum"});
  cluster.ends("parley consistency measure --write 2", 2, "1..1, the replication factor in east");
  cluster.ends("parley consistency measure --read-dc south", 2, "no data centre 'south'");

  const Json advice = ask("advise --dc west --staleness 0ms@100% --survive 1");
  CHECK(advice.at("n") == 3);
  cluster.ok(advice.at("command"));
  CHECK(ask("show").at("write") == "local_quorum");
  cluster.ok(advice.at("command_across_dcs"));
  CHECK(ask("show").at("write") == "each_quorum");

  cluster.ok("parley fault delay west east 1m --traffic peer --one-way");
  int reads = 0;
  REQUIRE(eventually(30s, [&] {  // a busy machine may make all reads late
    const Json across = ask(measure + "--read-dc east --read one --write local_quorum");
    const Json& cell = across.at("pairs").at(0).at("staleness").at(0);
    reads = cell.at("reads").get<int>();
    CHECK(cell.at("stale") == reads);
    return reads > 0;
  }));
}

TEST_CASE("explain: --at-least follows a session into another centre", "[consistency_dcs]") {
  ScriptCluster cluster(
      {.flags = {"--set=repair.sync_interval=1h"}, .dcs = {{"east", 2}, {"west", 1}}});
  cluster.ok("parley put city Oslo -c all");
  // After the first comparisons, anti-entropy leaves west behind for an hour.
  REQUIRE(eventually(30s, [&] {
    const auto moved = cluster.client({0}, 20s, false)->repair(true);
    return moved.ok() && *moved == 0;
  }));
  cluster.ok("parley fault partition $N0 / $N2");
  ExplainedSession session{cluster};
  session.put(0, "Rome", "local_quorum");
  const Json said = session.explain(2);
  CHECK(session.satisfying(said) == Json::parse("[null, true, false]"));
  CHECK(session.get_at(said, "local_quorum").at("replicas") ==
        Json::array({cluster.address(2), cluster.address(1)}));
  const auto read = cluster.client({2}, 20s, false)
                        ->get("city", {.level = "local_quorum", .at_least = session.tokens});
  CHECK((!read.error && !read.is_degraded && read.answered == 2));
}
