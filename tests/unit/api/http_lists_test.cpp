// How the requests of an HTTP list share the node's room and the list's time.
#include "api/http/batch.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

// The test decides when each read is answered, and with how many bytes.
struct SlowReads : fake::ApiWorld {
  struct Read {
    replication::ReadRequest request;
    std::function<void(replication::ReadReply)> done;
  };

  SlowReads() {
    coordinator.on_read = [this](auto request, auto done) {
      waiting.push_back({std::move(request), std::move(done)});
    };
  }
  void post(const Json& requests, const std::string& query = "") {
    client = visit();
    client->connection->send("POST /v1/default?" + query + " HTTP/1.1\r\nHost: 127.0.0.1\r\n" +
                             fake::with_text(Json{{"requests", requests}}.dump()));
    world.run_for(10ms);
  }
  static Json gets(int count, int keys = 1000) {
    Json out = Json::array();
    for (int i = 0; i < count; ++i) out.push_back({{"key", std::to_string(i % keys)}});
    return out;
  }
  static void answer(Read& read, std::size_t bytes) {
    replication::ReadReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.found = true;
    reply.values = {{read.request.key + Bytes(bytes, 'x'), "v1"}};
    read.done(std::move(reply));
  }
  // Answers all that wait, the last first, until none comes. Returns how many waited each time.
  std::vector<std::size_t> answer_all(std::size_t bytes = 0, Duration delay = {}) {
    std::vector<std::size_t> rounds;
    while (!waiting.empty()) {
      rounds.push_back(waiting.size());
      world.run_for(delay);
      auto round = std::exchange(waiting, {});
      for (; !round.empty(); round.pop_back()) answer(round.back(), bytes);
      world.run_for(10ms);
    }
    return rounds;
  }
  Json answers() {
    REQUIRE(world.run_until([this] { return client->received.ends_with("]}\n"); }, 10s));
    return Json::parse(fake::body_of(client->received)).at("answers");
  }
  std::size_t held_bytes() const { return budget->held_bytes(); }

  std::vector<Read> waiting;
  std::unique_ptr<fake::Visitor> client;
};

using Rounds = std::vector<std::size_t>;

TEST_CASE_METHOD(SlowReads, "http list: 1,000 gets take five rounds (also of the same keys)",
                 "[api][http_api]") {
  const int keys = GENERATE(1000, 3);
  post(gets(1000, keys));
  CHECK(answer_all() == Rounds{32, 256, 256, 256, 200});
  const Json all = answers();
  REQUIRE(all.size() == 1000);
  for (int i = 0; i < 1000; ++i)
    CHECK(all[static_cast<std::size_t>(i)].at("body").at("values")[0].at("value") ==
          std::to_string(i % keys));
}

TEST_CASE_METHOD(SlowReads, "http list: few values are read beyond a full answer (large values)",
                 "[api][http_api]") {
  const auto [bytes, rounds, served] = GENERATE(table<std::size_t, Rounds, std::ptrdiff_t>(
      {{1_MiB, {32}, 8}, {100_KiB, {32, 50}, 82}, {20_KiB, {32, 256, 118}, 406}}));
  post(gets(1000));
  CHECK(answer_all(bytes) == rounds);
  CHECK(std::ranges::count_if(answers(), [](const Json& one) { return one.at("status") == 200; }) ==
        served);
}

TEST_CASE_METHOD(SlowReads, "http list: a crowded node reads eight keys at a time",
                 "[api][http_api]") {
  coordinator.full = true;
  post(gets(20));
  CHECK(answer_all() == Rounds{8, 8, 4});
}

TEST_CASE_METHOD(SlowReads, "http list: a get waits for the write of its key, and a write for it",
                 "[api][http_api]") {
  const Json get = {{"key", "k"}}, put = {{"key", "k"}, {"value", "v"}, {"blind", true}};
  post({get, get, put, get});
  CHECK(coordinator.writes == 0);
  CHECK(answer_all() == Rounds{2, 1});
  CHECK(coordinator.writes == 1);
}

TEST_CASE_METHOD(SlowReads, "http list: the first gets fill the answer, although they come last",
                 "[api][http_api]") {
  post(gets(300));
  REQUIRE(waiting.size() == 32);
  for (std::size_t i = 20; i-- > 0;) {
    answer(waiting[i], 1_MiB);
    CHECK(held_bytes() < kBatchBytesMost + 1_MiB);
  }
  for (std::size_t i = 20; i < waiting.size(); ++i) {
    CHECK(*waiting[i].request.is_unwanted);
    answer(waiting[i], 10);
  }
  const Json all = answers();
  CHECK(coordinator.reads == 32);
  REQUIRE(all.size() == 300);
  for (std::size_t i = 0; i < all.size(); ++i) {
    CAPTURE(i);
    CHECK(all[i].at("status") == (i < 8 ? 200 : 503));
  }
  CHECK(all[8].at("body").at("error").at("message") ==
        "the answer is full: ask for this key again");
}

TEST_CASE_METHOD(SlowReads, "http list: the first get is answered, whatever its size",
                 "[api][http_api]") {
  post(gets(2));
  answer_all(kBatchBytesMost + 1);
  const Json all = answers();
  CHECK(all.at(0).at("status") == 200);
  CHECK(all.at(1).at("status") == 503);
}

TEST_CASE_METHOD(SlowReads, "http list: nothing is kept or loaded for a client that has left",
                 "[api][http_api]") {
  post(gets(300));
  answer(waiting.front(), 1_MiB);
  waiting.erase(waiting.begin());
  client.reset();
  world.run_for(1s);
  CHECK(*waiting.back().request.is_unwanted);
  CHECK(answer_all(1_KiB) == Rounds{31});
  CHECK(held_bytes() == 0);
}

TEST_CASE_METHOD(SlowReads, "http list: total_timeout ends all requests, and timeout only each",
                 "[api][http_api]") {
  const bool is_total = GENERATE(false, true);
  std::vector<Instant> deadlines;
  coordinator.on_read = [&, wait = coordinator.on_read](auto request, auto done) {
    deadlines.push_back(request.deadline);
    wait(std::move(request), std::move(done));
  };
  post(gets(1000), is_total ? "total_timeout=5s" : "timeout=5s");
  const Instant begun = node.loop().now();
  CHECK(answer_all(0, 2500ms).size() == (is_total ? 2 : 5));
  CHECK(deadlines.front() > begun + 4s);
  CHECK((deadlines.back() == deadlines.front()) == is_total);
  const Json last = answers().at(999);
  CHECK(last.at("status") == (is_total ? 503 : 200));
  if (is_total) CHECK(last.at("body").at("error").at("code") == "expired");
}

TEST_CASE("http list: a wrong total_timeout refuses all", "[api][http_api]") {
  for (const std::string text : {"soon", "0s", "-1s"})
    CHECK_FALSE(read_batch("/v1/default?total_timeout=" + text, R"({"requests":[]})").ok());
}

TEST_CASE("http list: Parley-Retry-Age marks the requests that have an op-id and no age",
          "[api][http_api]") {
  Json put = {{"key", "a"}, {"value", "v"}, {"blind", true}};
  Json requests = Json::array({put});
  const auto read = [&](const char* age) {
    return read_batch("/v1/default", Json{{"requests", requests}}.dump(), {.retry_age = age});
  };
  CHECK(fake::has(read("250").error().message, "needs the op-ids"));
  put["op_id"] = "5d1c9e0a-7b52-4c1e-9a35-0e6f4b8d2c71";
  requests.push_back(put);
  put["retry_age"] = 7;
  requests.push_back(put);
  CHECK_FALSE(read("soon").ok());
  const auto list = read("250");
  REQUIRE(list.ok());
  CHECK(list->items[0].request->options.retry_age == RetryAge());
  CHECK(list->items[1].request->options.retry_age == RetryAge(250ms));
  CHECK(list->items[2].request->options.retry_age == RetryAge(7ms));
}

}  // namespace
}  // namespace parley::api
