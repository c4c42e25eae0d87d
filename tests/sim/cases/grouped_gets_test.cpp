// Gets of many keys on whole nodes: through the ports, and in a hand-over.
#include "api/client/client_requests.h"
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim::grouped_gets_test {

using runtime::Verb;

constexpr std::uint16_t kRedisPort = 7403;

// The values at quorum, each followed by a space.
std::string get_many(DirectedCluster& cluster, char at, std::vector<Bytes> keys) {
  std::optional<std::string> text;
  client::ReadOptions options;
  options.level = "quorum";
  const auto done = [&text](const std::vector<client::ReadResult>& results) {
    text.emplace();
    for (const client::ReadResult& one : results)
      *text += (one.error ? kRefused : one.values.empty() ? "nothing" : one.values[0].value) + " ";
  };
  cluster.door(at).core().run(client::read_many_call(std::move(keys), options, 2s, done));
  REQUIRE(cluster.comes_true([&] { return text.has_value(); }));
  return *text;
}

// It counts the requests between nodes from now on, by verb.
void count_calls(DirectedCluster& cluster, std::map<Verb, int>& calls) {
  cluster.is_lost = [&calls, others = cluster.is_lost](const DirectedCluster::Request& request) {
    ++calls[request.verb];
    return others && others(request);
  };
}

std::string redis_reply(DirectedCluster& cluster, const std::string& commands,
                        const std::string& end) {
  std::string answer;
  std::unique_ptr<runtime::Connection> link;
  const Endpoint port{DirectedCluster::address('A'), kRedisPort};
  cluster.world().node("127.0.9.1").network().connect("", port, 1s, [&](auto made) {
    REQUIRE(made.ok());
    link = std::move(*made);
    link->listen_to([&](ByteView bytes) { answer += bytes; }, [](const Error&) {});
    link->send(commands);
  });
  REQUIRE(cluster.world().run_until([&] { return answer.ends_with(end); }, 5s));
  return answer;
}

TEST_CASE("grouped gets: lists of keys share their calls on every port") {
  std::map<Verb, int> calls;
  HttpNodes http([](SimProcess& node) { node.config().redis_port = kRedisPort; });
  std::vector<Bytes> keys;
  std::string words, pipeline, values, bulks;
  api::Json requests = api::Json::array();
  for (int i = 10; i < 22; ++i) {
    const std::string key = std::to_string(i);
    REQUIRE(http.cluster.write('A', key, "all", "v" + key));
    keys.push_back(key);
    words += " " + key;
    pipeline += "GET " + key + "\r\n";
    values += "v" + key + " ";
    bulks += "$3\r\nv" + key + "\r\n";
    requests.push_back({{"method", "GET"}, {"key", key}});
  }
  count_calls(http.cluster, calls);
  SECTION("getMany") { CHECK(get_many(http.cluster, 'A', keys) == values); }
  SECTION("MGET") {
    CHECK(redis_reply(http.cluster, "MGET" + words + "\r\n", "v21\r\n") == "*12\r\n" + bulks);
  }
  SECTION("a pipeline") { CHECK(redis_reply(http.cluster, pipeline, "v21\r\n") == bulks); }
  SECTION("HTTP") {
    const auto answer =
        http.ask('A', "POST /v1/default", "", api::Json{{"requests", requests}}.dump());
    REQUIRE(answer["answers"].size() == keys.size());
    for (const api::Json& one : answer["answers"]) CHECK(one["status"] == 200);
  }
  CHECK(calls[Verb::ReadCopy] == 1);
  CHECK(calls[Verb::ConfirmCopies] == 2);
}

TEST_CASE("grouped gets: in a hand-over only the owners that stay confirm each other") {
  std::map<Verb, int> calls;
  DirectedCluster cluster("ABCD");
  const std::string key = cluster.key_of("BCD", "A");
  REQUIRE(cluster.write('B', key, "all"));
  cluster.hold_hand_over();
  cluster['D'].leave([] {});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCD"); }));
  cluster.pass(1s);
  count_calls(cluster, calls);
  for (const char at : {'A', 'B', 'C', 'D'}) {
    CAPTURE(at);
    calls.clear();
    CHECK(get_many(cluster, at, {key, key, key}) == "value value value ");
    CHECK(calls[Verb::ConfirmCopies] == (at == 'B' || at == 'C' ? 1 : 0));
  }
  REQUIRE(cluster.hands_over("ABCD"));
}

}  // namespace parley::sim::grouped_gets_test
