// Preconditions and commands over HTTP, before the real table. Every version is "v1".
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

int status_in(const std::string& answer) { return std::stoi(answer.substr(9, 3)); }
Json json_in(const std::string& answer) { return Json::parse(fake::body_of(answer)); }

std::string post_to(fake::ApiWorld& http, const std::string& target,
                    const std::string& commands = "", const std::string& headers = "") {
  const std::string body = commands.empty() ? "" : R"({"commands":)" + commands + "}";
  return http.ask("POST /v1/default/" + target, headers + fake::with_text(body));
}

TEST_CASE("http commands: preconditions are those of RFC 9110", "[api][http_api]") {
  struct Case {
    std::string header;
    int read, write, write_if_absent;
  };
  const std::vector<Case> cases = {{"If-Match: *", 200, 200, 412},
                                   {R"(If-Match: "v1")", 200, 200, 412},
                                   {R"(if-match: ,"a,b" ,, "v1")", 200, 200, 412},
                                   {"If-Match: \"v1\"\r\nIf-Match: \"a\"", 200, 200, 412},
                                   {R"(If-Match: "a,v1")", 412, 412, 412},
                                   {R"(If-Match: W/"v1")", 412, 412, 412},
                                   {R"(If-Match: "")", 412, 412, 412},
                                   {"If-None-Match: *", 304, 412, 200},
                                   {R"(If-None-Match: "a", W/"v1")", 304, 412, 200},
                                   {R"(If-None-Match: "V1")", 200, 200, 200},
                                   {"If-None-Match: *\r\nIf-Match: \"a\"", 412, 412, 412},
                                   {"If-Match: v1", 200, 400, 400},
                                   {"If-Match:", 200, 400, 400},
                                   {"If-None-Match:", 200, 400, 400},
                                   {R"(If-Match: "v1)", 200, 400, 400},
                                   {R"(If-Match: "a" "v1")", 200, 400, 400},
                                   {R"(If-None-Match: *, "v1")", 200, 400, 400}};
  for (const Case& one : cases) {
    INFO(one.header);
    fake::ApiWorld http;
    const std::string rest = one.header + "\r\n\r\n";
    CHECK(status_in(http.ask("GET /v1/default/k", rest)) == 404);
    CHECK(status_in(http.ask("PATCH /v1/default/k?ttl=1h", rest)) ==
          (one.write == 400 ? 400 : 404));
    CHECK(status_in(http.ask("PUT /v1/default/k", rest)) == one.write_if_absent);
    http.hold({{"7", "v1"}});
    const std::string read = http.ask("GET /v1/default/k", rest);
    CHECK(status_in(read) == one.read);
    CHECK(fake::has(read, "ETag: \"v1\"\r\n"));
    CHECK(fake::body_of(read).empty() == (one.read == 304));
    for (const char* line : {"PUT /v1/default/k", "DELETE /v1/default/k", "POST /v1/default/k?incr",
                             "PATCH /v1/default/k?ttl=1h"}) {
      http.coordinator.values["k"] = "7";
      const std::string answer = http.ask(line, rest);
      CHECK(status_in(answer) == one.write);
      if (one.write != 200) CHECK(http.coordinator.values["k"] == "7");
      if (one.write == 412) CHECK(json_in(answer)["values"][0]["value"] == "7");
    }
  }
}

TEST_CASE("http commands: replies keep any bytes and numbers", "[api][http_api]") {
  fake::ApiWorld http;
  const Json replies =
      json_in(post_to(http, "k",
                      R"([["hset","error",{"base64":"/wA="}],["HGETALL"],["HGET","x"],["INCR"],)"
                      R"(["HINCRBY","n",9007199254740991],["HINCRBY","n",2]])",
                      "Parley-Fence: 5\r\n"))["replies"];
  REQUIRE(replies.size() == 6);
  CHECK(replies[1].dump() == R"([["error",{"base64":"/wA="}]])");
  CHECK(replies[2].is_null());
  CHECK(replies[3].value("error", "").starts_with("WRONGTYPE"));
  CHECK(replies[4] == 9007199254740991);
  CHECK(replies[5] == "9007199254740993");
  CHECK(status_in(post_to(http, "k", R"([["DEL"]])", "Parley-Fence: 4\r\n")) == 412);
  for (const std::string& failed : {post_to(http, "k?incr"), post_to(http, "k", R"([["INCR"]])")}) {
    CHECK(status_in(failed) == 409);
    CHECK(json_in(failed)["error"]["code"] == "command_failed");
    CHECK(json_in(failed)["outcome"] == "not_written");
  }
}

TEST_CASE("http commands: a wrong request reaches no replica", "[api][http_api]") {
  fake::ApiWorld http;
  for (const char* target :
       {"k", "k?incr=1.5", "k?incr=9223372036854775808", "k?incr&incr", "k?incr&blind", "k?ids",
        "id:?ids", "id:k?ids=0", "id:k?ids=65537", "id:k?ids&ttl=1h", "k?lock=me", "lock:k?lock",
        "lock:k?lock=me&ttl=never", "lock:k?renew=1e17", "lock:k?unlock"}) {
    INFO(target);
    CHECK(status_in(post_to(http, target)) == 400);
  }
  for (const char* commands :
       {"[]", "[[]]", "[[", R"(["GET"])", R"([["NOPE"]])", R"([["SET"]])", R"([["SET",1.5]])",
        R"([["SET",null]])", R"([["SET",{"base64":"?"}]])", R"([["GET"]],"level":"all")"}) {
    INFO(commands);
    CHECK(status_in(post_to(http, "k", commands)) == 400);
  }
  std::string many = R"([["SADD")";
  for (int i = 0; i < 100'000; ++i) many += ",1";
  CHECK(status_in(post_to(http, "k", many + "]]")) == 413);
  CHECK(status_in(post_to(http, "k?incr", R"([["GET"]])")) == 400);
  CHECK(status_in(http.ask("GET /v1/default/k?incr")) == 400);
  CHECK(status_in(http.ask("PUT /v1/default/k?blind", "If-Match: *\r\n\r\n")) == 400);
  CHECK(status_in(http.ask("PUT /v1/default/k", "Parley-Fence:\r\n\r\n")) == 400);
  const std::string dated = "expires_at=2100-01-01T00:00:00Z";
  for (const std::string target : {"lock:k?lock=me&", "id:k?ids&", "k?incr&ttl=1h&"})
    CHECK(status_in(post_to(http, target + dated)) == 400);
  CHECK(status_in(post_to(http, "k?" + dated, R"([["GET"]])")) == 400);
  for (const char* header : {"If-Match: *\r\n", "Parley-Fence: 1\r\n"}) {
    const std::string batch = fake::with_text(R"({"requests":[{"key":"k","value":"v"}]})");
    CHECK(status_in(http.ask("POST /v1/default", header + batch)) == 400);
  }
  // A form of any site can send such a POST without asking first.
  for (const char* page : {"Origin: null\r\n", "Sec-Fetch-Site: cross-site\r\n"})
    CHECK(status_in(post_to(http, "k?incr", "", page)) == 403);
  CHECK(http.coordinator.applies + http.coordinator.writes == 0);
}

}  // namespace
}  // namespace parley::api
