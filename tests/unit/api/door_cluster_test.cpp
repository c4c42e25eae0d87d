// The HTTP API and the Redis port before real coordinators and stores, in virtual time.
#include "tests/unit/api/doors.h"

namespace parley::api {
namespace {

using fake::has;
using fake::starts;

// How many replicas each level needs.
const std::map<std::string, std::size_t> kRequired = {
    {"all", 3}, {"quorum", 2}, {"one", 1}, {"any", 1}, {"1", 1}, {"2", 2}, {"3", 3}};

// The JSON in an answer of either port.
Json json_in(const std::string& answer) {
  REQUIRE(has(answer, "{"));
  return Json::parse(answer.substr(answer.find('{')));
}

void check_level(const Json& json, const std::string& level) {
  CHECK(json.at("level") == level_json(level));
  CHECK(json.at("required") == kRequired.at(level));
}

void check_receipt(const Json& receipt, const std::string& level, std::size_t up) {
  INFO(receipt.dump());
  check_level(receipt, level);
  CHECK(receipt.at("outcome") == "ok");
  std::map<std::string, std::size_t> states;
  for (const Json& replica : receipt.at("replicas")) ++states[replica.at("state")];
  CHECK(states["hinted"] == 3 - up);
  CHECK(states["durable"] + states["pending"] == up);
  CHECK(states["durable"] >= std::min(up, kRequired.at(level)));
}

// Writes three keys: by HTTP, by SET and by PARLEY.SET. False: they had to be refused.
bool check_writes(Doors& doors, const std::vector<std::string>& keys, const std::string& level,
                  std::size_t up) {
  const std::string http = doors.http("PUT /v1/default/" + keys[0] + "?level=" + level, "v");
  const std::string plain =
      doors.redis("PARLEY.LEVEL WRITE " + level + "\r\nSET " + keys[1] + " v\r\nPARLEY.RECEIPT");
  const std::string own = doors.redis("PARLEY.SET " + keys[2] + " v LEVEL " + level);
  INFO("write at " << level << "\n" << http << plain << own);
  if (kRequired.at(level) <= up || level == "any") {
    CHECK(starts(http, "HTTP/1.1 200 "));
    CHECK(starts(plain, "+OK\r\n+OK\r\n"));
    for (const std::string& answer : {http, plain, own}) check_receipt(json_in(answer), level, up);
    return true;
  }
  CHECK(starts(http, "HTTP/1.1 503 "));
  CHECK(has(http, "Retry-After: "));
  CHECK(json_in(http).at("outcome") == "not_written");
  CHECK(json_in(http).at("error").at("code") == "unavailable");
  CHECK(starts(plain, "+OK\r\n-UNAVAILABLE written=no"));
  CHECK(starts(own, "-UNAVAILABLE written=no"));
  return false;
}

void check_reads(Doors& doors, const std::string& key, const std::string& level, std::size_t up) {
  const std::string http = doors.http("GET /v1/default/" + key + "?format=json&level=" + level);
  const std::string plain = doors.redis("PARLEY.LEVEL READ " + level + "\r\nGET " + key);
  const std::string own = doors.redis("PARLEY.GET " + key + " LEVEL " + level);
  INFO("read at " << level << "\n" << http << plain << own);
  const bool is_met = kRequired.at(level) <= up;
  // GET takes no value from a hint, as its answer could not say so.
  CHECK(starts(plain, is_met ? "+OK\r\n$1\r\nv\r\n" : "+OK\r\n-UNAVAILABLE"));
  if (!is_met && level != "any") {
    CHECK(starts(http, "HTTP/1.1 503 "));
    CHECK(json_in(http).at("error").at("code") == "unavailable");
    CHECK(starts(own, "-UNAVAILABLE"));
    return;
  }
  CHECK(starts(http, "HTTP/1.1 200 "));
  const std::string raw = doors.http("GET /v1/default/" + key + "?level=" + level);
  CHECK(has(raw, "Parley-From-Hint: true") == !is_met);
  for (const std::string& answer : {http, own}) {
    const Json read = json_in(answer);
    check_level(read, level);
    CHECK(read.at("values").at(0).at("value") == "v");
    CHECK(read.at("from_hint") == !is_met);
  }
}

// Three keys with the same replicas as "k".
std::vector<std::string> three_keys(const Cluster& cluster, const std::string& prefix) {
  std::vector<std::string> keys;
  for (int i = 0; keys.size() < 3; ++i) {
    const std::string key = prefix + "-" + std::to_string(i);
    if (cluster.others(key) == cluster.others("k")) keys.push_back(key);
  }
  return keys;
}

TEST_CASE("doors: a get falls back to the one replica in reach (the cut is not detected)",
          "[api][doors]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  const std::size_t near = owners[GENERATE(0U, 1U, 2U)];
  const std::size_t asked = GENERATE(false, true) ? near : cluster.others("k")[0];
  Doors doors(cluster, asked);
  REQUIRE(starts(doors.http("PUT /v1/default/k?level=all", "v"), "HTTP/1.1 200 "));
  const std::string get = "GET /v1/default/k?format=json&timeout=800ms";
  check_level(json_in(doors.http(get + "&or=one")), "quorum");
  for (const std::size_t owner : owners) {
    if (owner != near) cluster.world.cut(Cluster::address(asked), Cluster::address(owner));
  }
  const std::string answer = doors.http(get + "&or=one");
  CHECK((starts(answer, "HTTP/1.1 200 ") && has(answer, "Parley-Degraded: true")));
  check_level(json_in(answer), "one");
  CHECK(starts(doors.http(get), "HTTP/1.1 503 "));
}

TEST_CASE("doors: each level gives the same answer at both ports (0 to 3 replicas killed)",
          "[api][doors]") {
  const std::size_t killed = GENERATE(0U, 1U, 2U, 3U);
  const bool asks_replica = GENERATE(false, true);
  if (asks_replica && killed == 3) return;
  CAPTURE(killed, asks_replica);
  Cluster cluster;
  const auto owners = cluster.owners("k");
  for (std::size_t i = 0; i < killed; ++i) cluster.kill(owners[i]);
  cluster.publish();
  Doors doors(cluster, asks_replica ? owners[2] : cluster.others("k")[0]);
  std::vector<std::string> refused;
  for (const auto& write : kRequired) {
    const auto keys = three_keys(cluster, write.first);
    if (!check_writes(doors, keys, write.first, 3 - killed)) {
      refused.insert(refused.end(), keys.begin(), keys.end());
      continue;
    }
    for (const std::string& key : keys) {
      for (const auto& read : kRequired) check_reads(doors, key, read.first, 3 - killed);
    }
  }
  for (std::size_t i = 0; i < killed; ++i) cluster.start(owners[i]);
  cluster.publish();
  cluster.world.run_for(5s);
  for (const std::string& key : refused) {
    CHECK(starts(doors.http("GET /v1/default/" + key + "?level=all"), "HTTP/1.1 404 "));
    for (std::size_t i = 0; i < cluster.nodes.size(); ++i) CHECK(cluster.hints_of(i, key).empty());
  }
}

int commits_at(Cluster& cluster, std::size_t at) {
  const std::string text = cluster.nodes[at].store->metrics().render();
  const std::string name = "\nparley_store_commits_total ";
  REQUIRE(has(text, name));
  return std::stoi(text.substr(text.find(name) + name.size()));
}

TEST_CASE("doors: the writes of a Redis pipeline are one group for the store", "[api][doors]") {
  Cluster cluster;
  const bool last_writer_wins = GENERATE(false, true);
  CAPTURE(last_writer_wins);
  if (last_writer_wins) cluster.let_the_last_writer_win();
  cluster.publish_to(0, ring::Ring::build({cluster.records.data(), 1}));  // it has all keys
  Doors doors(cluster, 0);
  REQUIRE(doors.redis("SET first v") == "+OK\r\n");
  std::string pipeline, answers;
  for (int i = 0; i < 100; ++i) {
    pipeline += fake::resp({"SET", "k" + std::to_string(i), "v"});
    answers += "+OK\r\n";
  }
  const int before = commits_at(cluster, 0);
  CHECK(doors.redis(pipeline) == answers);
  CHECK(commits_at(cluster, 0) - before == 1);
}

}  // namespace
}  // namespace parley::api
