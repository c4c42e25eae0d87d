// The lines of an atomic batch, and its answers over HTTP.
#include "api/rows/batch_rows.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

TEST_CASE("batch rows: puts, deletes and touches in any keyspace (saved on Windows)",
          "[api][rows]") {
  const auto writes = read_batch_rows(R"({"key":"a","value":"","delete":false})"
                                      "\r\n\r\n"
                                      R"({"keyspace":"other","key_base64":"/w==","delete":true})"
                                      "\r\n"
                                      R"({"key":"c","touch":true,"ttl":"1h"})",
                                      "usual");
  REQUIRE((writes && writes->size() == 3));
  const auto &put = (*writes)[0], &del = (*writes)[1], &touch = (*writes)[2];
  CHECK((put.keyspace == "usual" && put.value == "" && !put.expiry));
  CHECK((del.keyspace == "other" && del.key == "\xff" && !del.value && !del.is_touch));
  CHECK((touch.is_touch && touch.expiry == Expiry::after(1h)));
}

TEST_CASE("http batch: it may be a list, and in the encoding that it names", "[api][http_api]") {
  fake::ApiWorld http;
  const std::string body = fake::with_text("[\n{\"key\":\"a\",\n\"value\":\"\xfc\"}\n]");
  CHECK(fake::has(http.ask("POST /v1/default:batch", body), "encoding=WINDOWS-1252"));
  CHECK(http.ask("POST /v1/default:batch?encoding=latin1", body).starts_with("HTTP/1.1 200"));
  CHECK(http.coordinator.values.at("a") == "ü");
  CHECK(http.ask("POST /v1/default:batch",
                 fake::with_text("\xef\xbb\xbf{\"key\":\"b\",\"value\":\"\"}"))
            .starts_with("HTTP/1.1 200"));
}

TEST_CASE("http batch: one wrong line refuses all, and is named", "[api][http_api]") {
  fake::ApiWorld http;
  for (const std::string line :
       {R"({"key":"k"})", R"({"key":"k","value":null})", R"({"value":"v"})",
        R"({"key":"k","value":"v","delete":true})", R"({"key":"k","delete":"yes"})",
        R"({"key":"k","touch":true})", R"({"key":"k","delete":true,"ttl":"1h"})",
        R"({"key":"k","values":[{"value":"v"}]})", R"({"key":"k","value":"v","context":""})",
        R"({"key":"k","value":"v","keyspace":7})", R"({"key":"k","value":"v","keyspace":"none"})",
        R"({"key":"k","value":"v","x":1})", "7", "{"}) {
    const auto answer = http.ask("POST /v1/default:batch",
                                 fake::with_text("{\"key\":\"a\",\"value\":\"v\"}\n\n" + line));
    CAPTURE(line, answer);
    CHECK((answer.starts_with("HTTP/1.1 400") && fake::has(answer, "\"write 2: ") &&
           fake::has(answer, "not_written")));
  }
  CHECK(http.coordinator.batches == 0);
}

TEST_CASE("http batch: it has 1 to 5000 writes (a port for few connections)", "[api][http_api]") {
  fake::ApiWorld http;
  const auto [count, status] =
      GENERATE(table<int, std::string>({{0, "400"}, {5000, "200"}, {5001, "413"}}));
  std::string lines;
  for (int i = 0; i < count; ++i)
    lines += Json{{"key", std::to_string(i)}, {"value", "v"}}.dump() + "\n";
  CHECK(http.ask("POST /v1/default%3Abatch", fake::with_text(lines)).substr(9, 3) == status);
  CHECK(http.coordinator.values.size() == (count == 5000 ? 5000U : 0U));
}

TEST_CASE("http batch: a given op-id counts as a retry, and unknown says what follows",
          "[api][http_api]") {
  fake::ApiWorld http;
  std::vector<bool> retries;
  http.coordinator.on_batch = [&](const replication::BatchRequest& request, const auto& done) {
    retries.push_back(request.is_retry);
    replication::BatchReply reply;
    reply.outcome = replication::Outcome::Unknown;
    reply.will_finish = true;
    done(reply);
  };
  const auto post = [&](const std::string& header) {
    return http.ask("POST /v1/default:batch",
                    header + "\r\n" + fake::with_text(R"({"key":"k","delete":true})"));
  };
  const std::string id = "5d1c9e0a-7b52-4c1e-9a35-0e6f4b8d2c71";
  CHECK(post("Accept: */*").starts_with("HTTP/1.1 504"));
  const Json answer = Json::parse(fake::body_of(post("Parley-Op-Id: " + id)));
  CHECK((answer.at("op_id") == id && answer.at("will_finish") == true));
  for (const char* header : {"If-Match: *", "Parley-Context: none", "Parley-Op-Id: 7"})
    CHECK(post(header).starts_with("HTTP/1.1 400"));
  CHECK(retries == std::vector{false, true});
}

}  // namespace
}  // namespace parley::api
