// Sessions on real nodes, through HTTP, the command line and the library.
#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/sockets.h"

namespace parley::process_test::session_test {
namespace {

bool has(const std::string& text, const std::string& part) { return text.find(part) != text.npos; }

// The third node gets neither the writes nor the hints of the first. The second reaches both.
struct StaleThird {
  LocalCluster cluster{
      {.nodes = 3, .flags = {"--allow-faults", "--set", "repair.sync_interval=1h"}}};

  StaleThird() {
    REQUIRE(cluster.start());
    // New members are compared once, whatever the interval is.
    for (const std::size_t i : {0U, 1U, 2U}) REQUIRE(only(i)->repair(true).ok());
    cut("1");
  }
  void cut(const std::string& side) {
    REQUIRE(cluster.cli(0, {"fault", "partition", side, "/", "3", "--timeout", "20s"}).exit_code ==
            0);
  }
  std::unique_ptr<client::Client> only(std::size_t i) { return cluster.client({i}, 20s, false); }
  HttpAnswer http(std::size_t i, const std::string& method, const std::string& target,
                  const std::string& tokens = "", const std::string& body = "") {
    return http_ask(cluster.address(i), 7404, method, "/v1/default" + target, body,
                    tokens.empty() ? "" : "Parley-At-Least: " + tokens + "\r\n");
  }
  // Returns the context.
  std::string write(const std::string& method, const std::string& key, const std::string& body) {
    const HttpAnswer answer = http(0, method, "/" + key + "?level=quorum", "", body);
    REQUIRE(answer.status == 200);
    return Json::parse(answer.body).at("context");
  }
  std::string put(const std::string& key) { return write("PUT", key, "mine"); }
};

void check_http(StaleThird& it) {
  const std::string seen = it.put("a");
  REQUIRE(it.http(2, "GET", "/a?level=one").status == 404);
  const auto found =
      it.http(2, "GET", "/a?level=one", "none, " + seen + "\r\nparley-at-least:" + seen);
  CHECK(found.body == "mine");
  CHECK_FALSE(has(found.head, "Parley-Degraded"));
  CHECK(eventually(20s, [&] { return it.http(2, "GET", "/a?level=one").body == "mine"; }));

  const Json list = {{"requests",
                      {{{"key", "b"}, {"at_least", {it.put("b")}}},
                       {{"key", "c"}, {"at_least", it.put("c")}},
                       {{"key", "d"}, {"at_least", seen}},
                       {{"key", "d"}, {"at_least", 7}}}}};
  const Json answers =
      Json::parse(it.http(2, "POST", "?level=one", "", list.dump()).body).at("answers");
  for (const std::size_t i : {0U, 1U, 2U, 3U})
    CHECK(answers.at(i).at("status") == (i < 2 ? 200 : 400));

  const std::string added = it.write("POST", "sum", R"({"commands":[["ADD",5]]})");
  const auto sum = it.http(2, "POST", "/sum?level=one", added, R"({"commands":[["ADD",1]]})");
  CHECK(Json::parse(sum.body).at("replies").at(0) == 6);

  for (int i = 0; i < 2; ++i) {  // The second one finds nothing.
    const auto deleted = it.http(2, "DELETE", "/a?level=one", "none");
    CHECK(Json::parse(deleted.body).at("context") != "");
  }

  const std::string two = seen + "," + seen;
  CHECK(has(it.http(2, "GET", "/a", two + "," + two + "," + seen).body, "invalid_argument"));
  for (const std::string& wrong : {std::string("<b>"), seen.substr(4), std::string(100'000, 'A')})
    CHECK(has(it.http(2, "PUT", "/a", wrong, "lost").body, "bad_context"));
  for (const char* target : {"", ":range?prefix=a/", ":watch", "/a?inspect"})
    CHECK(has(it.http(2, "GET", target, seen).body, "at-least"));
}

void check_library(StaleThird& it) {
  const auto stale = it.only(2);
  client::ReadOptions options{.level = "one"};
  for (const char* key : {"e", "f"}) options.at_least_by_key[key] = {*from_base64url(it.put(key))};
  options.at_least_by_key["g"] = options.at_least_by_key["e"];
  const auto reads = stale->get_batch({"e", "f", "g", "h"}, options);
  CHECK((reads.at(0).found && reads.at(1).found && !reads.at(3).error));
  CHECK(reads.at(2).error.value().code == ErrorCode::BadContext);
  CHECK(stale->put_batch({{"e", "v"}}, {.at_least = {"x"}}).at(0).error.value().code ==
        ErrorCode::InvalidArgument);
}

void check_cut(StaleThird& it) {
  const std::string seen = it.put("i"),
                    added = it.write("POST", "n", R"({"commands":[["ADD",5]]})");
  it.cut("2");
  const auto refused = it.http(2, "GET", "/i?level=one", seen);
  CHECK((refused.status == 503 && has(refused.body, "?or=one")));
  const auto marked = it.http(2, "GET", "/i?level=one&or=one", seen);
  CHECK((marked.status == 404 && has(marked.head, "Parley-Degraded: true")));
  CHECK((has(marked.head, "Parley-Partial: true") && has(marked.body, R"("partial":true)")));
  CHECK(it.http(2, "PUT", "/i?level=any", seen, "lost").status == 503);
  CHECK(it.only(2)->del("i", {.level = "one", .at_least = {*from_base64url(seen)}}).outcome ==
        client::Outcome::NotWritten);
  CHECK(it.http(2, "GET", "/i?level=one").status == 404);
  CHECK(has(it.http(2, "PUT", "/i?level=one&or=one", seen, "beside").head, "Parley-Partial"));

  // The command line may ask any node, so only the stale one is left.
  for (const std::size_t i : {0U, 1U}) it.cluster.kill9(i);
  const std::vector<std::vector<std::string>> lines = {
      {"get", "i", "--at-least", seen},
      {"put", "i", "v", "--at-least", seen},
      {"expire", "i", "never", "--at-least", seen},
      {"counter", "get", "n", "--at-least", added},
      {"counter", "add", "n", "--at-least", added}};
  for (auto words : lines) {
    CAPTURE(words);
    words.insert(words.end(), {"-c", "one", "--at-least", "none"});
    const RunResult strict = it.cluster.cli(2, words);
    CHECK((strict.exit_code == 4 && has(strict.err, "--or one")));
    words.insert(words.end(), {"--or", "one"});
    const RunResult allowed = it.cluster.cli(2, words);
    CHECK((allowed.exit_code == 0 && has(allowed.err, "may be older than --at-least")));
  }
  const RunResult fresh = it.cluster.cli(
      2, {"put", "j", "v", "-c", "one", "-o", "raw", "--at-least", "none", "--or", "all"});
  REQUIRE(fresh.exit_code == 0);
  CHECK(
      it.cluster.cli(2, {"get", "j", "-c", "one", "--at-least", "none", "--or", "all"}).exit_code ==
      0);
  const std::string own = fresh.out.substr(0, fresh.out.find('\n'));
  CHECK(has(it.cluster.cli(2, {"get", "j", "--at-least", own, "--or", "one"}).err,
            "either the keyspace's level"));
  CHECK(has(it.cluster.cli(2, {"get", "i", "--at-least", "<b>"}).err, "--at-least is malformed"));
  CHECK(has(it.cluster.cli(2, {"del", "i", "--or", "one"}).err, "--or needs --at-least"));
}

TEST_CASE(
    "session: a stale node shows the session's writes on every port, or says that it cannot") {
  StaleThird it;
  check_http(it);
  check_library(it);
  CHECK(metric_of_all(it.cluster, "parley_session_reads_total{result=\"more\"}") == 6);
  check_cut(it);
}

}  // namespace
}  // namespace parley::process_test::session_test
