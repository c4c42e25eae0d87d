// What a client is told when it is refused, and what the log says of it.
#include <deque>

#include "tests/process/harness.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/sockets.h"
#include "tests/unit/api/raw_messages.h"

#include "base/text.h"

namespace parley::process_test {
namespace {

bool has(const std::string& text, const std::string& part) { return text.find(part) != text.npos; }

std::string packed(const std::vector<std::string>& words) {
  std::string out = "*" + std::to_string(words.size()) + "\r\n";
  for (const auto& word : words) out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return out;
}

TEST_CASE("refusals: every port answers a request that is too long before a login") {
  SecuredCluster cluster(1);
  cluster.start();
  const std::string address = cluster.nodes().address(0), much(100'000, 'x');
  const std::string password = cluster.add_user("app", "--write default --observe").password;
  const auto head = [&](const std::string& padding) {
    return "GET /v1/default/k HTTP/1.1\r\nHost: localhost\r\nCookie: " + padding +
           "\r\nAuthorization: Bearer " + password + "\r\n\r\n";
  };
  const std::string set = packed({"SET", "k", much});
  const std::vector<std::tuple<int, std::string, std::string>> cases = {
      {kApiPort, head(much), "HTTP/1.1 431 "},
      {kConsolePort, head(much), "HTTP/1.1 431 "},
      {kRedisPort, set, "-NOAUTH written=no"},
      {kRpcPort, std::string("\0\0\0\0\0\0\2\0", 8) + much, "log in first"}};
  std::deque<HeldConnection> refused;
  for (const auto& one : cases) {
    for (const auto& tls : {cluster.client_tls(), crypto::TlsContextPtr()})
      refused.emplace_back(address, std::get<0>(one), tls).send(std::get<1>(one));
  }
  for (std::size_t i = 0; i < refused.size(); ++i) {
    const std::string answer = refused[i].ask("", "");
    CAPTURE(i, answer);
    CHECK(has(answer, std::get<2>(cases[i / 2])));
    CHECK(has(answer, "64 KiB before a login"));
  }

  HeldConnection http(address, kApiPort, cluster.client_tls());
  CHECK(has(http.ask(head(much.substr(0, 60'000)), "}\n"), "HTTP/1.1 404 "));
  CHECK(has(http.ask(head(much), "}\n"), "HTTP/1.1 404 "));
  HeldConnection redis(address, kRedisPort, cluster.client_tls());
  CHECK(redis.ask(packed({"AUTH", password}) + set, "\n+OK\r\n") == "+OK\r\n+OK\r\n");
}

TEST_CASE("refusals: a denied write names the right to write (it reads first)") {
  SecuredCluster cluster(1);
  cluster.start();
  const auto user = cluster.add_user("app", "--observe");
  for (const std::string line : {"put k v", "del k", "conflicts k --take 1"})
    cluster.check_fails("as app " + line, 8, "--write default");
  cluster.check_fails(R"(echo '{"key":"k","value":"v"}' | as app import -)", 8, "--write default");
  CHECK(has(cluster.client(0, user)->del("k").error.value_or(Error{}).message, "'write default'"));
  HeldConnection http(cluster.nodes().address(0), kApiPort, cluster.client_tls());
  const std::string post = "POST /v1/default/k?incr HTTP/1.0\r\nAuthorization: Bearer ";
  CHECK(has(http.ask(post + user.password + "\r\n\r\n", ""), "'write default'"));
}

TEST_CASE("refusals: the log has no keys, values or arguments of clients") {
  LocalCluster cluster({.nodes = 1, .flags = {"--redis-port", "7403", "--log-level", "debug"}});
  REQUIRE(cluster.start());
  const std::string address = cluster.address(0), word = "private-4711";
  std::string all = packed({"SET", "k", word}) + packed({word});
  for (const std::string lead : {"", "ERR ", "OVERLOADED ", "WRONGTYPE "}) {
    const std::string text = "'" + lead + "' .. redis.call('GET', KEYS[1])";
    all += packed({"EVAL_RO", "error(" + text + ")", "1", "k"});
    all += packed({"EVAL", "return {err = " + text + "}", "1", "k"});
  }
  for (const char* name : {"CLIENT", "COMMAND", "CONFIG", "PUBSUB", "SCRIPT", "SELECT", "HELLO"})
    all += packed({name, word});
  for (const char* name : {"EXPIRE", "SET", "PARLEY.SET", "HSCAN", "PARLEY.EXPORT"})
    all += packed({name, "k", "1", word});
  all += packed({"SCRIPT", "LOAD", "1 '" + word}) + packed({"PARLEY.GET", "k", "LEVEL", word}) +
         packed({"MULTI"}) + packed({word}) + packed({"EXEC"}) + packed({"QUIT"});
  CHECK(has(send_tcp(address, kRedisPort, all, 20s).answer, word));

  const Bytes abort = fake::rpc_message([&](auto out) { out.initAbort().setReason(word.c_str()); });
  send_tcp(address, kRpcPort, fake::bootstrap(0) + abort, 20s);
  for (const int port : {kRpcPort, kPeerPort, kConsolePort, kApiPort})
    http_ask(address, port, "PUT", "/v1/" + word + "/" + word, word,
             "Parley-Context: " + word + "\r\n");
  REQUIRE(cluster.terminate(0) == 0);
  const std::string log = cluster.log(0);
  INFO(log);
  CHECK(has(log, "command=EVAL_RO answer="));
  CHECK_FALSE(has(lower_case(log), word));
}

}  // namespace
}  // namespace parley::process_test
