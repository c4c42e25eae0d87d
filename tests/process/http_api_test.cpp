// The HTTP API of real nodes: it agrees with the command line, keeps its word while a node is
// killed, and does not keep a node from starting.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <thread>
#include <vector>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/sockets.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;
using namespace std::chrono_literals;

namespace {

constexpr int kPort = 7404;

LocalClusterOptions nodes(std::size_t count, std::vector<std::string> flags = {}) {
  LocalClusterOptions options;
  options.nodes = count;
  options.flags = std::move(flags);
  return options;
}

HttpAnswer put(LocalCluster& cluster, std::size_t i, const std::string& key,
               const std::string& value) {
  return http_ask(cluster.address(i), kPort, "PUT", "/v1/default/" + key, value);
}

HttpAnswer get_path(LocalCluster& cluster, std::size_t i, const std::string& path) {
  return http_get(cluster.address(i), kPort, path);
}

HttpAnswer get(LocalCluster& cluster, std::size_t i, const std::string& key) {
  return http_get(cluster.address(i), kPort, "/v1/default/" + key);
}

// Something else's.
class TakenPort {
 public:
  TakenPort(const std::string& address, int port) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(static_cast<std::uint16_t>(port));
    inet_pton(AF_INET, address.c_str(), &at.sin_addr);
    REQUIRE(bind(fd_, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
    REQUIRE(listen(fd_, 1) == 0);
  }
  ~TakenPort() { close(fd_); }
  TakenPort(const TakenPort&) = delete;
  TakenPort& operator=(const TakenPort&) = delete;

 private:
  const int fd_;
};

TEST_CASE("http api: a watch resumes at another node, and hears of a batch and a counter",
          "[http_api]") {
  LocalCluster cluster(nodes(3));
  REQUIRE(cluster.start());
  const auto watch = [&](std::size_t i, const std::string& rest, const std::string& until) {
    return send_tcp(cluster.address(i), kPort,
                    "GET /v1/default:watch?from=now " + rest + "\r\nHost: localhost\r\n\r\n", 30s,
                    until)
        .answer;
  };
  const std::string opening = watch(0, "HTTP/1.1", "\n\n\r\n");
  REQUIRE_THAT(opening, Catch::Matchers::StartsWith("HTTP/1.1 200"));
  const std::string chunk = opening.substr(opening.find("\r\n\r\n") + 4);
  CHECK(chunk.substr(chunk.find('\n') + std::stoul(chunk, nullptr, 16) - 1, 4) == "\n\n\r\n");
  const std::string id = chunk.substr(chunk.find("id: ") + 4);
  const auto post = [&](const std::string& path, const std::string& body) {
    return http_ask(cluster.address(1), kPort, "POST", path + "?timeout=30s", body).status;
  };
  CHECK(post("/v1/default:batch", R"({"key":"n","type":"counter","value":5})") == 200);
  CHECK(post("/v1/default/n", R"({"commands":[["ADD",2]]})") == 200);
  CHECK(get(cluster, 2, "n").body == "7");
  const std::string event = R"("key":"n","values":[{"type":"counter","value":7,)";
  const std::string resumed =
      watch(2, "HTTP/1.0\r\nLast-Event-ID: " + id.substr(0, id.find('\n')), event);
  INFO(resumed);
  CHECK(resumed.find(event) != resumed.npos);
  CHECK(resumed.find("\r\n\r\nretry: ") != resumed.npos);
  CHECK(get_path(cluster, 0, "/v1/default:watch?from=yesterday").status == 400);
}

TEST_CASE("http api: says what the command line says", "[http_api]") {
  LocalCluster cluster(nodes(3));
  REQUIRE(cluster.start());
  const Json receipt = Json::parse(put(cluster, 0, "k", "v1").body);
  const Json printed = cli_json(cluster, 1, {"put", "other", "v"}).json;
  CHECK(receipt.at("outcome") == "ok");
  for (const auto& [name, value] : printed.items()) {
    INFO(name);
    CHECK(receipt.contains(name));
  }
  CHECK(receipt.size() == printed.size());
  const auto same = [&](const std::string& key) {
    Json http = Json::parse(get(cluster, 2, key + "?level=all&format=json").body);
    Json cli = cli_json(cluster, 1, {"get", key, "-c", "all"}).json;
    for (const char* chance : {"agreed", "repaired"}) {  // the first read mends what it finds
      CHECK(http.erase(chance) == 1);
      CHECK(cli.erase(chance) == 1);
    }
    return http == cli;
  };
  CHECK(same("k"));
  CHECK(put(cluster, 1, "k?blind", "v2").status == 200);
  CHECK(get(cluster, 0, "k").status == 409);
  CHECK(same("k"));
  CHECK(put(cluster, 1, "k", "v3").status == 409);
  CHECK(put(cluster, 1, "k?replace", "v4").status == 200);
  CHECK(get(cluster, 2, "k").body == "v4");
  CHECK(http_ask(cluster.address(0), kPort, "DELETE", "/v1/default/k?level=all").status == 200);
  CHECK(get(cluster, 2, "k").status == 404);
  CHECK(same("k"));
  const auto told = [&](const std::string& path, const std::vector<std::string>& words) {
    const Json http = Json::parse(get_path(cluster, 0, path).body);
    CHECK(http == cli_json(cluster, 0, words).json);
  };
  told("/v1/default/k?inspect", {"inspect", "k"});
  told("/v1/default/k?endpoints", {"endpoints", "k"});
  const Json status = Json::parse(get_path(cluster, 0, "/v1/status").body);
  CHECK(status.at("nodes").size() == 3);
  CHECK(status.size() == cli_json(cluster, 0, {"status"}).json.size());
}

TEST_CASE("http api: a write that is sent again leaves one value, and another one is refused",
          "[http_api]") {
  LocalCluster cluster(nodes(3));
  REQUIRE(cluster.start());
  const auto send = [&](std::size_t i, const std::string& method, const std::string& value) {
    return http_ask(cluster.address(i), kPort, method, "/v1/default/k?level=all", value,
                    "Parley-Context: none\r\n"
                    "Parley-Op-Id: 7d0a3f52-5f0e-4b61-9d0e-0b3f5a1c2d3e\r\n")
        .status;
  };
  CHECK(send(0, "PUT", "10 EUR") == 200);
  CHECK(put(cluster, 1, "k?blind&level=all", "in between").status == 200);
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(send(i, "PUT", "10 EUR") == 200);
    CHECK(send(i, "PUT", "99 EUR") == 400);
    CHECK(send(i, "DELETE", "") == 400);
  }
  const Json read = Json::parse(get(cluster, 1, "k?level=all&format=json").body);
  CHECK(read.at("values").size() == 2);
}

TEST_CASE("http api: every ok is readable and every refusal absent, though a node is killed",
          "[http_api]") {
  LocalCluster cluster(nodes(3));
  REQUIRE(cluster.start());
  std::vector<std::string> kept, refused;
  for (int i = 0; i < 240; ++i) {
    if (i == 40) cluster.kill9(2);
    if (i == 160) cluster.launch(2);
    const std::string key = "k" + std::to_string(i);
    const std::string level = i % 4 == 0 ? "?level=all" : "";
    const int status = put(cluster, static_cast<std::size_t>(i % 2), key + level, key).status;
    INFO(key << ": " << status);
    REQUIRE((status == 200 || status == 503 || status == 504));
    if (status == 200) kept.push_back(key);
    if (status == 503) refused.push_back(key);
  }
  REQUIRE(cluster.wait_ready(2));
  REQUIRE(cluster.wait_settled());
  CHECK(kept.size() >= 180);
  CHECK_FALSE(refused.empty());
  for (const std::string& key : kept) {
    INFO(key);
    CHECK(get(cluster, 2, key).body == key);
  }
  for (const std::string& key : refused) {
    INFO(key);
    CHECK(get(cluster, 2, key + "?level=all").status == 404);
  }
}

TEST_CASE("http api: a port that is taken matters only to who asked for it", "[http_api]") {
  LocalCluster cluster(nodes(1));
  const TakenPort taken(cluster.address(0), kPort);
  REQUIRE(cluster.start());
  CHECK(cluster.log(0).find("api.not_served") != std::string::npos);
  CHECK(cluster.cli(0, {"put", "k", "v"}).exit_code == 0);
  const std::string metrics = http_get(cluster.address(0), 7402, "/metrics").body;
  CHECK(metrics.find("parley_requests_total") != std::string::npos);
  CHECK(metrics.find("parley_api_connections") == std::string::npos);
  cluster.terminate(0);
  cluster.add_flags(0, {"--api-port", std::to_string(kPort)});
  cluster.launch(0);
  REQUIRE(eventually(10s, [&] { return !cluster.running(0); }));
  CHECK(cluster.log(0).find("in use") != std::string::npos);
}

TEST_CASE("http api: a port that nobody asked for is given to a node that is told to use it",
          "[http_api]") {
  LocalCluster cluster(nodes(1));
  REQUIRE(cluster.start());
  CHECK(put(cluster, 0, "k", "v").status == 200);
  const local::ScratchDirectory scratch;
  const std::string address = cluster.address(0);
  const std::string log = scratch.path() + "/log";
  const local::Process second(
      {local::program_folder() + "/parleyd", "--data-dir", scratch.path() + "/d", "--listen",
       address, "--client-port", "7403", "--peer-port", "7404", "--http-port", "7405"},
      "", log);
  CHECK(eventually(10s, [&] { return http_get(address, 7405, "/readyz").status == 200; }));
  INFO(local::read_file(log));
  CHECK(cluster.log(0).find("api.not_served") != std::string::npos);
  CHECK(cluster.cli(0, {"get", "k"}).exit_code == 0);
}

TEST_CASE("http api: it can be switched off", "[http_api]") {
  LocalCluster cluster(nodes(1, {"--api-port", "0"}));
  REQUIRE(cluster.start());
  CHECK(get(cluster, 0, "k").status == 0);
}

TEST_CASE("http api: its clients do not crowd out monitors", "[http_api]") {
  LocalCluster cluster(nodes(1, {"--set", "serve.max_api_connections=8", "--set",
                                 "serve.first_message_timeout=10m,serve.message_timeout=10m"}));
  REQUIRE(cluster.start());
  std::deque<HeldConnection> crowd;
  for (int i = 0; i < 40; ++i) {  // heads that never end
    crowd.emplace_back(cluster.address(0), kPort).send("GET /v1/default/k HT");
  }
  const auto is_full = [&] {
    const std::string text = http_get(cluster.address(0), 7402, "/metrics").body;
    return metric(text, "parley_api_connections ") >= 8;
  };
  CHECK(eventually(5s, is_full));
  CHECK(http_get(cluster.address(0), 7402, "/healthz").status == 200);
  CHECK(eventually(5s, [&] { return get(cluster, 0, "k").status == 404; }));
}

TEST_CASE("http api: the example in Python loses no word", "[http_api]") {
  if (local::run({"python3", "--version"}).exit_code != 0) {
    report_skip("there is no python3");
    return;
  }
  LocalCluster cluster(nodes(3));
  REQUIRE(cluster.start());
  const auto add = [&](std::size_t i, const std::string& word) {
    return local::run({"python3", source_dir() + "/examples/shared_list.py",
                       "http://" + cluster.address(i) + ":7404/v1/default/list", word});
  };
  std::vector<std::thread> writers;
  writers.reserve(3);
  std::vector<RunResult> added(3);
  for (std::size_t i = 0; i < 3; ++i) {
    writers.emplace_back([&add, &added, i] { added[i] = add(i, "w" + std::to_string(i)); });
  }
  for (std::thread& writer : writers) writer.join();
  for (const RunResult& one : added) {
    INFO(one.err);
    REQUIRE(one.exit_code == 0);
  }
  const RunResult last = add(0, "x");
  INFO(last.err);
  CHECK(last.exit_code == 0);
  CHECK(last.out == "w0 w1 w2 x\n");
}

}  // namespace
