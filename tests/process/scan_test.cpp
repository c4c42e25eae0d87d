// Keys are listed and counted exactly once, by every door, whatever becomes of single nodes.
#include <sstream>

#include "tests/process/load.h"
#include "tests/process/own_cluster.h"
#include "tests/process/shrinking.h"
#include "tests/process/sockets.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Words = std::vector<std::string>;

std::multiset<std::string> lines_of(const std::string& text) {
  std::multiset<std::string> out;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) out.insert(line);
  return out;
}

std::multiset<std::string> all_keys(const Expected& expected) {
  const auto keys = keys_of(expected);
  return {keys.begin(), keys.end()};
}

// Pages of `rows` keys until there are no more; `between` comes after each one.
std::multiset<std::string> scan(client::Client& client, std::uint32_t rows,
                                const std::function<void(std::size_t page)>& between) {
  std::multiset<std::string> keys;
  client::ScanOptions options;
  options.limit = rows;
  options.level = "quorum";
  options.timeout = 10s;
  for (std::size_t page = 0;; ++page) {
    const client::ScanPage found = client.scan(options);
    INFO((found.error ? found.error->message : ""));
    REQUIRE_FALSE(found.error);
    for (const auto& row : found.rows) keys.insert(row.key);
    if (found.next == 0) return keys;
    options.from = found.next;
    between(page);
  }
}

// What was there from the beginning to the end is listed exactly once.
void check_once(const std::multiset<std::string>& listed, const Expected& expected) {
  std::size_t missing = 0, doubled = 0;
  for (const auto& [key, value] : expected) {
    missing += listed.count(key) == 0 ? 1 : 0;
    doubled += listed.count(key) > 1 ? 1 : 0;
  }
  CHECK(missing == 0);
  CHECK(doubled == 0);
}

std::string next_of(const HttpAnswer& page) {
  const std::string name = "Parley-Next: ";
  const auto at = page.head.find(name);
  return at == std::string::npos ? "0"
                                 : std::to_string(std::stoull(page.head.substr(at + name.size())));
}

const Words kRedisPort = {"--redis-port", "7403"};

// Three more listings of the keys that begin with "before-": by HTTP, SCAN and PARLEY.EXPORT.
class DoorScans {
 public:
  DoorScans(std::string address, int rows)
      : address_(std::move(address)), rows_(std::to_string(rows)) {}

  // One page of each. False: all have ended.
  bool go_on() {
    if (!http_.ended) {
      const auto page =
          http_get(address_, 7404,
                   "/v1/default?format=jsonl&timeout=10s&limit=" + rows_ + "&from=" + http_.from);
      if (page.status == 200) http_.take(next_of(page), page.body);
    }
    ask_redis(scan_, "SCAN");
    ask_redis(export_, "PARLEY.EXPORT");
    return !http_.ended || !scan_.ended || !export_.ended;
  }
  void check_rest(const Expected& expected) {
    CHECK(eventually(60s, [this] { return !go_on(); }));
    for (const Walk* walk : {&http_, &scan_, &export_}) check_once(walk->keys, expected);
  }

 private:
  // A page that is refused is asked for again.
  struct Walk {
    void take(std::string next, const std::string& text) {
      from = std::move(next);
      ended = from == "0";
      for (auto at = text.find("before-"); at != text.npos; at = text.find("before-", at + 1)) {
        keys.insert(text.substr(at, text.find_first_of("\"\r", at) - at));
      }
    }
    std::string from = "0";
    bool ended = false;
    std::multiset<std::string> keys;
  };
  void ask_redis(Walk& walk, const std::string& command) {
    if (walk.ended) return;
    const std::string lines = command + " " + walk.from + " COUNT " + rows_ + "\r\nQUIT\r\n";
    const std::string answer = send_tcp(address_, 7403, lines, 10s).answer;
    if (!answer.starts_with('*')) return;
    std::string next;
    std::istringstream(answer) >> next >> next >> next;  // behind two lengths
    walk.take(next, answer);
  }

  const std::string address_, rows_;
  Walk http_, scan_, export_;
};

}  // namespace

TEST_CASE("scan: every key is listed and counted by each node", "[scan]") {
  LocalCluster cluster;
  REQUIRE(cluster.start());
  CHECK(cluster.cli(0, {"scan"}).out.empty());
  CHECK(cluster.cli(0, {"count"}).out == "0\n");
  Expected expected;
  write_all(*cluster.client({}, 20s), "user:", 3000, "value ", expected);
  REQUIRE(cluster.cli(0, {"put", "deleted", "v"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"del", "deleted"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"put", "6162ff", "v", "--hex"}).exit_code == 0);
  // A listing at `one` may ask the replica that no write has waited for.
  std::vector<std::string> written = keys_of(expected);
  written.insert(written.end(), {"deleted", "ab\xff"});
  const auto inspector = cluster.client({0}, 20s, false);
  REQUIRE(eventually(60s, [&] { return count_diverged(*inspector, written) == 0; }));
  expected["0x6162ff"] = "v";
  for (const char* level : {"one", "quorum", "all"}) {
    INFO(level);
    const auto listed = cluster.cli(1, {"scan", "-c", level});
    CHECK(lines_of(listed.out) == all_keys(expected));
    CHECK(cluster.cli(2, {"count", "-c", level}).out == "3001\n");
  }
  CHECK(cluster.cli(3, {"count", "--prefix", "user:1"}).out == "1111\n");
  CHECK(cluster.cli(3, {"count", "--match", "user:?7"}).out == "9\n");
  const Json json = cli_json(cluster, 4, {"scan", "--match", "*ab*"}).json;
  CHECK(json.at("keys").at(0).at("key_base64") == "YWL/");
  CHECK(json.at("count") == 1);
  CHECK(json.at("next").is_null());
  // A list that was cut goes on.
  std::multiset<std::string> paged;
  std::string from = "0";
  while (!from.empty()) {
    const Json page = cli_json(cluster, 0, {"scan", "--limit", "700", "--from", from}).json;
    for (const auto& row : page.at("keys")) {
      paged.insert(row.contains("key") ? row.at("key").get<std::string>() : "0x6162ff");
    }
    CHECK(page.at("keys").size() <= 700);
    from = page.at("next").is_null() ? "" : page.at("next").get<std::string>();
  }
  CHECK(paged == all_keys(expected));
}

TEST_CASE("scan: goes on while nodes are killed and started again, and clients write", "[scan]") {
  LocalCluster cluster(LocalClusterOptions{.flags = kRedisPort});
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "before-", 3000, "value ", expected);
  Load load(cluster);
  DoorScans doors(cluster.address(2), 50);
  const auto listed = scan(*cluster.client({}, 10s), 50, [&](std::size_t page) {
    doors.go_on();
    if (page == 5) cluster.kill9(3);
    if (page == 20) cluster.launch(3);
    if (page == 22) REQUIRE(cluster.wait_ready(3));
    if (page == 25) cluster.kill9(0);
    if (page == 40) cluster.launch(0);
  });
  load.stop();
  doors.check_rest(expected);
  check_once(listed, expected);
  // The command line goes on, too, though the node that it was told dies under it.
  REQUIRE(cluster.wait_ready(0));
  REQUIRE(cluster.wait_settled());
  RunResult counted;
  std::jthread counting([&] { counted = cluster.cli(1, {"scan", "--prefix", "before-"}); });
  cluster.kill9(1);
  counting.join();
  INFO(counted.err);
  const bool never_reached = counted.exit_code == 3;  // it was not quick enough
  if (!never_reached) CHECK(lines_of(counted.out) == all_keys(expected));
}

TEST_CASE("scan: goes on while nodes join and leave", "[scan]") {
  Shrinking cluster(6, 4, kRedisPort);
  Expected expected;
  write_all(*cluster.client({0, 1}, 20s), "before-", 4000, "value ", expected);
  const auto client = cluster.client({0, 1}, 10s);
  DoorScans doors(cluster.address(1), 40);
  // Slow enough that it all happens under it.
  bool joined = false, left = false;
  const auto listed = scan(*client, 40, [&](std::size_t page) {
    doors.go_on();
    if (page == 5) cluster.launch(4);
    if (page >= 5 && page % 5 == 0 && !joined) {
      joined = cluster.wait_ready(4, 5s);
      const auto leaves = [&] {  // once everybody knows that the other one has joined
        return cluster.decommission(0, 2, {"--yes", "--no-wait"}).exit_code == 0;
      };
      if (joined) CHECK(eventually(10s, leaves));
    }
    if (joined && !left && page % 5 == 0) {
      left = eventually(3s, [&] { return cluster.consists_of({0, 1, 3, 4}); });
    }
  });
  CHECK(joined);
  CHECK(left);
  doors.check_rest(expected);
  check_once(listed, expected);
  CHECK(cluster.cli(3, {"count"}).out == "4000\n");
}

TEST_CASE("scan: what cannot be done is one clear line", "[scan]") {
  LocalCluster cluster(LocalClusterOptions{.nodes = 3});
  REQUIRE(cluster.start());
  const std::vector<std::pair<Words, std::string>> wrong = {
      {{"scan", "--limit", "x"}, "whole number"},
      {{"scan", "--from", "here"}, "not what a scan has printed"},
      {{"scan", "-c", "most"}, "-c"},
      {{"scan", "-k", "nope"}, "there is no keyspace \"nope\""},
      {{"scan", "--match", std::string(300, 'x')}, "longer than 256 bytes"},
      {{"count", "-c", "4"}, "outside 1..3"},
      {{"scan", "a*"}, "a*"}};
  for (const auto& [words, text] : wrong) {
    const auto run = cluster.cli(0, words);
    INFO(text << ": " << run.out << run.err);
    CHECK(run.exit_code == 2);
    CHECK(run.out.empty());
    CHECK(says(run, text));
  }
  REQUIRE(cluster.cli(0, {"put", "k", "v"}).exit_code == 0);
  cluster.kill9(1);
  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  const auto alone = cluster.cli(0, {"scan"});
  CHECK(alone.exit_code == 4);
  CHECK(says(alone, "level quorum needs 2 replicas and 1 of 3 are up"));
  CHECK(cluster.cli(0, {"scan", "-c", "one"}).out == "k\n");
}

TEST_CASE("scan: HTTP lists pages, and what it exports it takes again", "[scan]") {
  LocalCluster cluster(LocalClusterOptions{.nodes = 3});
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "k", 250, "value ", expected);
  const auto ask = [&](std::size_t i, const std::string& query) {
    return http_get(cluster.address(i), 7404, "/v1/default" + query);
  };
  std::multiset<std::string> keys;
  std::string from = "0", exported;
  for (std::size_t page = 0; !from.empty(); ++page) {
    const Json json = Json::parse(ask(page % 3, "?limit=100&from=" + from).body);
    for (const auto& row : json.at("keys")) keys.insert(row.at("key").get<std::string>());
    exported += ask(page % 3, "?values&format=jsonl&limit=100&from=" + from).body;
    from = json.at("next").is_null() ? "" : json.at("next").get<std::string>();
  }
  CHECK(keys == all_keys(expected));
  CHECK(Json::parse(ask(0, "?count&prefix=k1").body).at("count") == 111);
  CHECK(ask(0, "?limit=x").status == 400);
  CHECK(ask(0, "?values&count").status == 400);
  const auto answer =
      http_ask(cluster.address(1), 7404, "POST", "/v1/default?format=jsonl", exported);
  const Json answers = Json::parse(answer.body).at("answers");
  REQUIRE(answers.size() == 250);
  for (const auto& one : answers) CHECK(one.at("status") == 200);
  CHECK(count_wrong(*cluster.client({2}, 20s), expected) == 0);
}

TEST_CASE("scan: the CSV pages of HTTP are imported one by one, or as one file", "[scan]") {
  LocalCluster cluster(LocalClusterOptions{.nodes = 3}), other(LocalClusterOptions{.nodes = 1});
  REQUIRE(cluster.start());
  REQUIRE(other.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "k;\"\n", 2100, "\xff,", expected);
  std::string file, from = "0";
  do {
    const auto page =
        http_get(cluster.address(0), 7404, "/v1/default?values&format=csv&from=" + from);
    CHECK(http_ask(other.address(0), 7404, "POST", "/v1/default?format=csv", page.body).status ==
          200);
    file += page.body;
    from = next_of(page);
  } while (from != "0");
  CHECK(count_wrong(*other.client({}, 20s), expected) == 0);
  CHECK(says(other.cli(0, {"import", "-"}, file).err, "0 written, 2100 were there already"));
}

TEST_CASE("scan: redis-cli lists, counts, exports and imports", "[scan]") {
  if (local::run({"sh", "-c", "command -v redis-cli"}).exit_code != 0) {
    report_skip("there is no redis-cli");
    return;
  }
  LocalClusterOptions options;
  options.nodes = 3;
  options.flags = kRedisPort;
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({}, 20s), "k", 300, "value ", expected);
  const auto redis = [&](Words words) {
    words.insert(words.begin(), {"redis-cli", "-e", "-h", cluster.address(1), "-p", "7403"});
    return local::run(words);
  };
  CHECK(lines_of(redis({"--scan"}).out) == all_keys(expected));
  CHECK(lines_of(redis({"--scan", "--pattern", "k1?"}).out).size() == 10);
  CHECK(lines_of(redis({"keys", "k2*"}).out).size() == 111);
  CHECK(redis({"dbsize"}).out == "300\n");
  CHECK(redis({"scan", "0", "type", "list"}).out == "0\n\n");
  CHECK(redis({"scan", "0", "type", "hash"}).out.ends_with("\n\n"));  // a cursor and no key
  CHECK(redis({"scan", "x"}).exit_code != 0);
  CHECK(redis({"scan", "0", "novalues"}).exit_code != 0);
  CHECK(redis({"parley.import", "sku;price\nnew;1,5\n", "format", "csv", "columns", "sku,price"})
            .out == "1\n");
  CHECK(says(redis({"parley.export", "0", "match", "new", "format", "csv"}).out, "new,\"1,5\",,"));
}
