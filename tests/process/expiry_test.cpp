// Values expire on real nodes, by every way in.
#include "tests/process/harness.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

using Catch::Matchers::StartsWith;

constexpr const char* kFarTime = "2099-01-31T12:00:00.250Z";

// Four nodes, so that one of them forwards.
struct ExpiryCluster : LocalCluster {
  explicit ExpiryCluster(const std::string& rule = "siblings")
      : LocalCluster({.nodes = 4,
                      .flags = {"--conflict-rule", rule, "--redis-port", "7403", "--set",
                                "replication.expiry_grace=1s"}}) {
    REQUIRE(start());
  }
  int run(const std::vector<std::string>& words, const std::string& input = "") {
    const RunResult result = cli(0, words, input);
    UNSCOPED_INFO(result.err);
    return result.exit_code;
  }
  Json expires_at(const std::string& key) {
    return cli_json(*this, 1, {"ttl", key}).json.at("expires_at");
  }
  // Without the last line end.
  std::string redis(const std::string& command, std::size_t node = 0) {
    const std::string all = send_tcp(address(node), 7403, command + "\r\nQUIT\r\n", 20s).answer;
    return all.substr(0, all.rfind("\r\n+OK"));
  }
  // From the status on.
  std::string http(const std::string& method, const std::string& target,
                   const std::string& body = "") {
    const std::string head =
        method + " /v1/default" + target +
        " HTTP/1.0\r\nHost: localhost\r\nContent-Length: " + std::to_string(body.size());
    return send_tcp(address(0), 7404, head + "\r\n\r\n" + body, 20s).answer.substr(9);
  }
  // The rows of all pages below one header, or the first answer that is none.
  std::string pages(const std::string& target) {
    const std::string next = "Parley-Next: ";
    std::string all, from;
    while (true) {
      std::string page = http("GET", target + from);
      if (!page.starts_with("200")) return page;
      std::string body = page.substr(page.find("\r\n\r\n") + 4);
      if (!all.empty() && body.starts_with("key")) body.erase(0, body.find('\n') + 1);
      all += body;
      const auto at = page.find(next);
      if (at == std::string::npos) return all;
      from = "&from=" + std::to_string(std::stoull(page.substr(at + next.size())));
    }
  }
};

TEST_CASE("expiry: what an expired value replaced stays away (a replica missed the write)") {
  ExpiryCluster cluster(GENERATE("siblings", "lww"));
  const std::string key = keys_owned_by(cluster, 0, {1, 2, 3}, 1, "k").front();
  REQUIRE(cluster.run({"put", key, "old", "-c", "all"}) == 0);
  cluster.kill9(3);
  REQUIRE(cluster.run({"put", key, "new", "--ttl", "1h"}) == 0);
  CHECK(cluster.cli(0, {"get", key}).out == "new");
  REQUIRE(cluster.run({"expire", key, "200ms"}) == 0);
  REQUIRE(eventually(20s, [&] { return cluster.run({"get", key}) == 1; }));
  cluster.launch(3);
  REQUIRE(cluster.wait_ready(3));
  CHECK(cluster.cli(3, {"get", key}).exit_code == 1);
  CHECK(cluster.cli(3, {"count"}).out == "0\n");
  CHECK(cluster.run({"expire", key, "never"}) == 1);
  CHECK(cluster.run({"ttl", key}) == 1);
  CHECK(eventually(20s, [&] {
    const Json seen = cli_json(cluster, 0, {"inspect", key}).json;
    return seen.at("diverged") == false && seen.at("replicas").at(0).at("tombstone") == true;
  }));
  CHECK(metric_of_all(cluster, "parley_expired_values_total") > 0);
}

TEST_CASE("expiry: the command line sets, shows and removes it, and refuses wrong times") {
  ExpiryCluster cluster;
  for (const char* ttl : {"0s", "-5s", "", "30", "3651d", "99999999999999999999d", "soon"}) {
    INFO(ttl);
    CHECK(cluster.run({"put", "k", "v", "--ttl", ttl}) == 2);
    CHECK(cluster.run({"expire", "k", ttl}) == 2);
  }
  CHECK(cluster.run({"expire", "k"}) == 2);
  CHECK(cluster.run({"get", "k"}) == 1);
  REQUIRE(cluster.run({"put", "k", "v", "--ttl", "26h30m50s"}) == 0);
  CHECK_THAT(cluster.cli(2, {"ttl", "k"}).out, StartsWith("1d2h30m"));
  REQUIRE(cluster.run({"expire", "k", "never"}) == 0);
  CHECK(cluster.cli(2, {"ttl", "k"}).out == "never\n");
  REQUIRE(cluster.run({"expire", "k", "--expires-at", kFarTime, "-c", "all"}) == 0);
  CHECK(cluster.cli(0, {"inspect", "k"}).out.find(kFarTime) != std::string::npos);
  REQUIRE(cluster.run({"put", "k", "w", "--blind", "--expires-at", kFarTime}) == 0);
  REQUIRE(cluster.run({"conflicts", "k", "--take", "1"}) == 0);
  CHECK(cluster.expires_at("k") == kFarTime);
  REQUIRE(cluster.run({"put", "k", "plain"}) == 0);
  CHECK(cluster.expires_at("k").is_null());
}

TEST_CASE("expiry: the Redis port answers as Redis does") {
  ExpiryCluster cluster(GENERATE("siblings", "lww"));
  const std::vector<std::pair<std::string, std::string>> steps = {
      {"EXPIRE k 5", ":0"},
      {"PERSIST k", ":0"},
      {"GETEX k EX 5", "$-1"},
      {"TTL k", ":-2"},
      {"SET k v EX 0", "-ERR invalid expire time in 'set' command"},
      {"SETEX k -1 v", "-ERR invalid expire time in 'setex' command"},
      {"SET k v PX 9223372036854775807", "-ERR invalid expire time in 'set' command"},
      {"EXPIRE k -9223372036854775807", "-ERR invalid expire time in 'expire' command"},
      {"SET k v EX 1.5", "-ERR value is not an integer or out of range"},
      {"SET k v EX 1 PX 1", "-ERR syntax error"},
      {"SET k v EX", "-ERR syntax error"},
      {"SET k v exat 4000000000", "+OK"},
      {"PEXPIRETIME k", ":4000000000000"},
      {"PEXPIREAT k 4000000001700", ":1"},
      {"EXPIRETIME k", ":4000000002"},
      {"PERSIST k", ":1"},
      {"PERSIST k", ":0"},
      {"PTTL k", ":-1"},
      {"GETEX k PXAT 4000000000005", "$1\r\nv"},
      {"GETEX k", "$1\r\nv"},
      {"PEXPIRETIME k", ":4000000000005"},
      {"GETEX k PERSIST", "$1\r\nv"},
      {"TTL k", ":-1"},
      {"EXPIRE k 0", ":1"},
      {"GET k", "$-1"},
      {"SET k v EX 2147483647", "+OK"},
      {"EXISTS k", ":1"},
      {"SET k w PXAT 5", "+OK"},
      {"KEYS *", "*0"}};
  std::size_t node = 0;
  for (const auto& [command, answer] : steps) {
    INFO(command);
    CHECK(cluster.redis(command, node++ % cluster.size()) == answer);
  }
  for (const std::string set : {"SETEX k 1290 v", "PSETEX k 1290000 v", "SET k v PX 1290000"}) {
    REQUIRE(cluster.redis(set) == "+OK");
    CHECK(std::stoi(cluster.redis("TTL k").substr(1)) / 100 == 12);
  }
}

TEST_CASE("expiry: HTTP sets it with PUT and PATCH, also in a batch") {
  ExpiryCluster cluster;
  const std::string far = kFarTime;
  CHECK_THAT(cluster.http("PUT", "/k?ttl=0s", "v"), StartsWith("400"));
  CHECK_THAT(cluster.http("PUT", "/k?ttl=1h&expires_at=" + far, "v"), StartsWith("400"));
  CHECK_THAT(cluster.http("PATCH", "/k?ttl=1h"), StartsWith("404"));
  CHECK_THAT(cluster.http("PUT", "/k?expires_at=" + far, "v"), StartsWith("200"));
  CHECK_THAT(cluster.http("PATCH", "/k"), StartsWith("400"));
  CHECK(cluster.http("GET", "/k").find("Parley-Expires-At: " + far) != std::string::npos);
  CHECK_THAT(cluster.http("PATCH", "/k?ttl=never"), StartsWith("200"));
  CHECK(cluster.expires_at("k").is_null());
  cluster.http("POST", "?expires_at=" + far, R"({"requests":[{"method":"PATCH","key":"k"},
      {"key":"a","value":"1"},{"key":"b","value":"2","ttl":"never"}]})");
  CHECK(cluster.expires_at("k") == far);
  CHECK(cluster.expires_at("a") == far);
  CHECK(cluster.expires_at("b").is_null());
}

TEST_CASE("expiry: export and import keep it, and CSV without its column says so") {
  ExpiryCluster cluster;
  REQUIRE(cluster.run({"put", "k", "v", "--expires-at", kFarTime}) == 0);
  REQUIRE(cluster.run({"put", "stays", "v"}) == 0);
  CHECK(cluster.run({"export", "-", "--form", "csv"}) == 6);
  CHECK_THAT(cluster.pages("?values&format=csv&skip_siblings"), StartsWith("409"));
  for (const std::string form : {"jsonl", "csv", "tsv"}) {
    const std::string text = cluster.cli(0, {"export", "-", "--form", form, "--with-expiry"}).out;
    INFO(text);
    CHECK(cluster.pages("?values&with_expiry&format=" + form) == text);
    CHECK(cli_json(cluster, 0, {"import", "-"}, text).json.at("unchanged") == 2);
    REQUIRE(cluster.run({"expire", "k", "never"}) == 0);
    CHECK(cluster.run({"import", "-"}, text) == 6);
    CHECK(cluster.run({"import", "-", "--replace", "--columns", "key,value"}, text) == 0);
    CHECK(cluster.expires_at("k") == kFarTime);
    REQUIRE(cluster.run({"del", "k"}) == 0);
    cluster.http("POST", "?format=" + form, text);
    CHECK(cluster.expires_at("k") == kFarTime);
    CHECK(cluster.expires_at("stays").is_null());
  }
  const std::size_t owner = cluster.owners(0, "k").front();
  REQUIRE(cluster.run({"put", "k", "gone", "--blind", "--expires-at", "2001-01-01T00:00:00Z", "-c",
                       "all"}) == 0);
  const std::string served = cluster.cli(0, {"export", "-", "--prefix", "k", "-c", "all"}).out;
  REQUIRE(cluster.terminate(owner) == 0);
  CHECK(
      cluster.cli(0, {"export", "-", "--prefix", "k", "--data-dir", cluster.data_dir(owner)}).out ==
      served);
}

}  // namespace
}  // namespace parley::process_test
