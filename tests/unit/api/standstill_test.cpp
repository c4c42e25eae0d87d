// What a standstill of the node takes off the timeouts of HTTP and Redis requests.
#include "tests/unit/api/api_world.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

TEST_CASE("standstill: only the part since a write has arrived counts") {
  fake::RedisWorld w;
  const auto early = w.visit(), late = w.visit();
  w.node.pause();
  early->connection->send("SET a 1\r\nGET a\r\n");
  w.world.run_for(5s);
  late->connection->send("SET b 1\r\n");
  w.world.run_for(1900ms);
  w.node.resume();
  w.world.run_for(100ms);
  CHECK(early->received.starts_with("-OVERLOADED written=no"));
  CHECK(early->received.ends_with("$-1\r\n"));
  CHECK(late->received == "+OK\r\n");
  early->connection->send("SET a 1\r\n");
  w.world.run_for(100ms);
  CHECK(early->received.ends_with("+OK\r\n"));
}

TEST_CASE("standstill: later commands do not hide the age of a write") {
  fake::RedisWorld w;
  const auto visitor = w.visit();
  const Duration pause = GENERATE(as<Duration>{}, 1900ms, 5s);
  w.node.pause();
  visitor->connection->send("SET a 1\r\n");
  w.world.run_for(pause - 10ms);
  visitor->connection->send("GET b\r\n");
  w.world.run_for(10ms);
  w.node.resume();
  visitor->connection->send("SET c 1\r\n");
  w.world.run_for(100ms);
  CHECK(visitor->received.starts_with(pause < 2s ? "+OK" : "-OVERLOADED written=no"));
  CHECK(visitor->received.ends_with("\r\n$-1\r\n+OK\r\n"));
}

TEST_CASE("standstill: each request of an HTTP pipeline has its own age") {
  fake::ApiWorld w;
  std::vector<Bytes> keys;
  std::function<void(replication::WriteReply)> answer;
  w.coordinator.on_write = [&](const auto& write, auto done) {
    keys.push_back(write.key);
    answer = std::move(done);
  };
  const auto visitor = w.visit();
  const auto put = [&](const std::string& key) {
    visitor->connection->send("PUT /v1/default/" + key +
                              " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nv");
    w.world.run_for(10ms);
  };
  put("first");
  w.node.pause();
  put("old");
  w.world.run_for(3s);
  put("waiting");
  w.node.resume();
  put("new");
  REQUIRE(answer);
  std::exchange(answer, {})(kv::refused_write(kv::overdue_write(), {}));
  w.world.run_for(100ms);
  CHECK(keys == std::vector<Bytes>{"first", "new"});
}

TEST_CASE("standstill: a write keeps its age behind a large answer") {
  fake::ApiWorld w;
  w.hold({{Bytes(900_KiB, 'v'), "version"}});
  const auto visitor = w.visit();
  const Bytes get = "GET /v1/default/large HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
  // The reader takes only a part of what waits, so the write is left behind this header.
  const Bytes padded =
      "GET /v1/default/large HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Padding: " + Bytes(6_KiB, 'x') +
      "\r\n\r\n";
  visitor->connection->set_reading(false);
  w.node.pause();
  visitor->connection->send(get + padded +
                            "PUT /v1/default/k?blind HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                            "Content-Length: 1\r\n\r\nv");
  w.world.run_for(3s);
  w.node.resume();
  w.world.run_for(10ms);
  visitor->connection->send(get);
  w.world.run_for(10ms);
  visitor->connection->set_reading(true);
  w.world.run_for(2s);
  CHECK(visitor->received.find("stood still") != std::string::npos);
  CHECK(w.coordinator.writes == 0);
}

TEST_CASE("standstill: the mark of a retry does not hide that it has waited") {
  fake::ApiWorld w;
  const std::string mode = GENERATE("Parley-Context: none", "If-None-Match: *");
  const auto visitor = w.visit();
  w.node.pause();
  visitor->connection->send("PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n" + mode +
                            "\r\nParley-Op-Id: 0f8fad5b-d9cb-469f-a165-70867728950e\r\n"
                            "Parley-Retry-Age: 5\r\nContent-Length: 1\r\n\r\nv");
  w.world.run_for(3s);
  w.node.resume();
  w.world.run_for(100ms);
  CHECK(visitor->received.starts_with("HTTP/1.1 503"));
  CHECK(visitor->received.find("stood still") != std::string::npos);
}

TEST_CASE("standstill: a pipeline that was read may wait for long, but not through one") {
  fake::RedisWorld w;
  std::vector<std::function<void(replication::WriteReply)>> begun;
  w.coordinator.on_write = [&](const auto&, auto done) { begun.push_back(std::move(done)); };
  const auto visitor = w.visit();
  visitor->connection->send("SET a 1\r\nSET a 2\r\n");
  const Duration pause = GENERATE(as<Duration>{}, 0s, 1s, 2s);
  for (int i = 0; i < 4; ++i) {
    w.world.run_for(1s);
    w.node.pause();
    w.world.run_for(pause);
    w.node.resume();
  }
  replication::WriteReply ok;
  ok.outcome = replication::Outcome::Ok;
  std::exchange(begun, {}).at(0)(ok);
  w.world.run_for(100ms);
  CHECK(begun.size() == (pause < 2s ? 1 : 0));
}

TEST_CASE("standstill: a write outlasts a long timeout by at most a second") {
  fake::ApiWorld w;
  Duration left{};
  w.coordinator.on_write = [&](const auto& write, const auto& done) {
    left = write.deadline - w.node.loop().now();
    done(kv::refused_write(kv::overdue_write(), write.level));
  };
  const auto visitor = w.visit();
  w.node.pause();
  visitor->connection->send(
      "PUT /v1/default/k?timeout=4s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nv");
  w.world.run_for(3900ms);
  w.node.resume();
  w.world.run_for(100ms);
  CHECK(left > 900ms);
  CHECK(left <= 1s);
}

TEST_CASE("standstill: the end of a body does not renew the timeout") {
  fake::ApiWorld w;
  const auto visitor = w.visit();
  const bool is_patient = GENERATE(false, true);
  visitor->connection->send(std::string("PUT /v1/default/k?timeout=") + (is_patient ? "4s" : "2s") +
                            " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\n");
  w.world.run_for(10ms);
  w.node.pause();
  w.world.run_for(3s);
  w.node.resume();
  visitor->connection->send("v");
  w.world.run_for(100ms);
  CHECK(visitor->received.starts_with(is_patient ? "HTTP/1.1 200" : "HTTP/1.1 503"));
  CHECK(w.coordinator.writes == (is_patient ? 1 : 0));
}

}  // namespace
}  // namespace parley::api
