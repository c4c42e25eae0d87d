// Hashes, sets, locks and sequences on their ways out of real nodes and back in.
#include <sstream>

#include "tests/process/harness.h"
#include "tests/process/sockets.h"

namespace parley::process_test {
namespace {

struct TypedNode : LocalCluster {
  TypedNode() : LocalCluster({.nodes = 1, .flags = {"--allow-faults"}}) { REQUIRE(start()); }
  std::string ok(const std::vector<std::string>& words, const std::string& input = "") {
    const RunResult result = cli(0, words, input);
    INFO(words.front() << ": " << result.err);
    REQUIRE(result.exit_code == 0);
    return result.out;
  }
  // The body of the answer.
  std::string http(const std::string& line, const std::string& body = "") {
    const std::string head = line + "&timeout=20s HTTP/1.0\r\nHost: localhost\r\nContent-Length: " +
                             std::to_string(body.size());
    const std::string answer = send_tcp(address(0), 7404, head + "\r\n\r\n" + body, 30s).answer;
    INFO(line << ": " << answer);
    REQUIRE(answer.starts_with("HTTP/1.1 200"));
    return answer.substr(answer.find("\r\n\r\n") + 4);
  }
  // The next id and the next token.
  std::pair<std::uint64_t, std::uint64_t> numbers(const std::string& keyspace) {
    const std::string post = "POST /v1/" + keyspace;
    const std::string id = Json::parse(http(post + "/id:a?ids")).at("id"),
                      token = Json::parse(http(post + "/lock:a?lock=me&ttl=5m")).at("token");
    http(post + "/lock:a?unlock=" + token);
    return {std::stoull(id), std::stoull(token)};
  }
};

// In no order, neither of keys nor of siblings.
std::set<std::string> rows_in(const std::string& text) {
  std::set<std::string> rows;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    Json row = Json::parse(line);
    if (row.contains("values")) std::sort(row["values"].begin(), row["values"].end());
    rows.insert(row.dump());
  }
  return rows;
}

TEST_CASE("typed values: every export and import keeps them, and so does a backup") {
  TypedNode node;
  const local::ScratchDirectory scratch;
  node.http("POST /v1/default/h?", R"({"commands":[["HSET","name","Ann"]]})");
  node.http("POST /v1/default/s?", R"({"commands":[["SADD",{"base64":"/w=="}]]})");
  const std::string single = R"({"key":"h","type":"hash","value":{"name":"Ann"}}
{"key":"s","type":"set","value_base64":["/w=="]}
)";
  CHECK(node.cli(0, {"export", "-", "--form", "csv"}).exit_code == 6);
  const std::string table = node.ok({"export", "-", "--form", "csv", "--with-types"});
  CHECK(node.http("GET /v1/default?values&format=csv&with_types") == table);
  // The stored bytes of these siblings are the same.
  const std::string all = single + R"({"key":"two","values":[{"type":"set","value":["a","b"]},)"
                                   R"({"type":"hash","value":{"a":"b"}}]})";
  CHECK(cli_json(node, 0, {"import", "-"}, all).json.at("written") == 1);
  CHECK(rows_in(node.http("GET /v1/default?values&format=jsonl")) == rows_in(all));

  node.ok({"backup", scratch.path()});
  node.ok({"restore", scratch.path(), "--as", "restored"});
  for (const char* name : {"table", "batch"}) node.ok({"keyspace", "create", name});
  node.ok({"import", "-", "-k", "table"}, table);
  node.http("POST /v1/batch?format=jsonl", all);
  CHECK(rows_in(node.ok({"export", "-", "-k", "table"})) == rows_in(single));
  for (const char* name : {"restored", "batch"})
    CHECK(rows_in(node.ok({"export", "-", "-k", name})) == rows_in(all));

  const auto values = [&] {
    return cli_json(node, 0, {"get", "two", "-k", "batch"}).json["values"];
  };
  const Json second = values().at(1);
  CHECK(node.cli(0, {"conflicts", "two", "-k", "batch", "--merge", "-"}, "[]").exit_code == 2);
  node.ok({"conflicts", "two", "-k", "batch", "--take", "2"});
  CHECK(values().at(0).at("value") == second.at("value"));

  REQUIRE(node.terminate(0) == 0);
  CHECK(rows_in(node.ok({"export", "-", "--data-dir", node.data_dir(0)})) == rows_in(all));
}

TEST_CASE("typed values: tokens and ids go on above a backup (its clock was ahead)") {
  const local::ScratchDirectory scratch;
  TypedNode ahead, node;
  ahead.ok({"fault", "skew", "1", "1h"});
  const auto saved = ahead.numbers("default");
  ahead.ok({"put", "id:plain", "200000000000000000"});
  ahead.ok({"backup", scratch.path()});
  const auto check_above = [&node](const std::string& keyspace, const auto& earlier) {
    const auto next = node.numbers(keyspace);
    CAPTURE(keyspace);
    CHECK(next.first > earlier.first);
    CHECK(next.second > earlier.second);
    return next;
  };
  node.ok({"restore", scratch.path(), "--as", "empty"});
  check_above("empty", saved);

  const auto early = node.numbers("default");
  REQUIRE((early.first < saved.first && early.second < saved.second));
  node.ok({"put", "id:plain", "100000000000000000"});
  node.ok({"restore", scratch.path(), "--missing"});
  CHECK(node.ok({"get", "id:plain"}) == "100000000000000000");
  const auto later = check_above("default", saved);

  node.ok({"restore", scratch.path(), "--replace"});
  CHECK(node.ok({"get", "id:a"}) == std::to_string(later.first));
  check_above("default", later);

  node.ok({"fault", "skew", "1", "3h"});
  node.ok({"restore", scratch.path(), "--as", "late"});
  constexpr std::uint64_t kHour = std::uint64_t{3'600'000} << 16U;
  check_above("late", std::pair(saved.first + kHour, saved.second + kHour));
}

}  // namespace
}  // namespace parley::process_test
