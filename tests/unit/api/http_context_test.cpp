// Contexts that are too long for a header, and the size of the headers of a key's answers.
#include "api/http/kv_reply.h"
#include "api/json/result_json.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

using fake::ApiWorld;
using fake::has;
using fake::starts;
using fake::with_text;

constexpr const char* kOp = "Parley-Op-Id: 00112233-4455-6677-8899-aabbccddeeff\r\n";

std::string head_of(const std::string& answer) {
  return answer.substr(0, answer.find("\r\n\r\n") + 4);
}

// The longest that the version of so many equal puts can be.
std::string long_version(std::size_t puts) {
  std::string text(puts * 75 - 1, '9');
  for (std::size_t i = 74; i < text.size(); i += 75) text[i] = ',';
  return text;
}

struct ContextWorld : ApiWorld {
  ContextWorld() {
    coordinator.on_read = [this](auto, auto done) {
      replication::ReadReply reply;
      reply.outcome = replication::Outcome::Ok;
      reply.found = !values.empty();
      reply.values = values;
      reply.context = context;
      reply.is_degraded = reply.from_hint = true;
      node.loop().post([done, reply] { done(reply); });
    };
    coordinator.on_write = [this](const replication::WriteRequest& write, auto done) {
      written.push_back(write);
      replication::WriteReply reply;
      reply.outcome = replication::Outcome::Ok;
      reply.version = long_version(1);
      reply.context = context;
      node.loop().post([done, reply] { done(reply); });
    };
  }
  std::vector<replication::ReadValue> values;
  Bytes context = "read";
  std::vector<replication::WriteRequest> written;
};

TEST_CASE("http context: the headers of a key stay below 4 KiB", "[api][http_api]") {
  const std::size_t siblings = GENERATE(0U, 1U, 16U, 64U), equal_puts = GENERATE(1U, 16U);
  ContextWorld http;
  http.values.assign(siblings, {"v", long_version(equal_puts), {1LL << 41}, 1LL << 40});
  for (const std::size_t bytes : {100U, 1536U, 2078U, 2304U, 2305U, 70'000U}) {
    CAPTURE(siblings, equal_puts, bytes);
    http.context.assign(bytes, 'c');
    for (const std::string& answer : {http.ask("GET /v1/default/k?format=json"),
                                      http.ask("PUT /v1/default/k?blind", with_text("v"))}) {
      const std::string head = head_of(answer), text = to_base64url(http.context);
      CHECK(head.size() < 4000);  // A data centre adds its name.
      CHECK(has(head, "Parley-Context: " + text + "\r\n") == (bytes <= 2304));
      CHECK(has(head, "Parley-Omitted: Parley-Context") == (bytes > 2304));
      CHECK(Json::parse(fake::body_of(answer)).at("context") == text);
    }
    const std::string head = head_of(http.ask("GET /v1/default/k"));
    const bool has_room = siblings * equal_puts <= 16 && bytes <= 1536;
    if (siblings > 0 && has_room) CHECK(has(head, "ETag: "));
    if (siblings == 1 && equal_puts == 1) CHECK(has(head, "Parley-Version: "));
    if (siblings == 16 && equal_puts == 16) CHECK(has(head, "ETag\r\n"));  // is named as omitted
  }
}

TEST_CASE("http context: a put or delete takes its context from a JSON body", "[api][http_api]") {
  ContextWorld http;
  const Bytes seen(200'000, 's');
  const std::string context = R"("context":")" + to_base64url(seen) + '"';
  const auto write = [&](const std::string& line, const std::string& rest) {
    const std::string answer = http.ask(line, rest);
    INFO(line << answer);
    REQUIRE(starts(answer, "HTTP/1.1 200 "));
    return http.written.back();
  };
  const auto put =
      write("PUT /v1/default/k?format=json", kOp + with_text(R"({"value":"v",)" + context + "}"));
  CHECK((put.context == seen && put.value == "v" && !put.op.is_nil()));
  const auto counter = write("PUT /v1/default/k?format=json",
                             with_text(R"({"type":"counter","value":7,)" + context + "}"));
  CHECK((counter.context == seen && counter.type == ValueType::Counter));
  for (const char* line : {"DELETE /v1/default/k", "DELETE /v1/default/k?format=json"}) {
    const auto gone = write(line, "Parley-Context:\r\n" + (kOp + with_text("{" + context + "}")));
    CHECK((gone.context == seen && gone.is_delete()));
  }
  const auto first =
      write("PUT /v1/default/k?format=json", with_text(R"({"value_base64":"/w==","context":""})"));
  CHECK((first.context.value_or("").empty() && first.value == "\xff"));
  CHECK(http.coordinator.reads == 0);

  // Without a context they are plain, and without the parameter JSON is a value like any other.
  const std::string json = R"({"value":"v","context":"AAAA"})";
  const auto raw =
      write("PUT /v1/default/k", "Content-Type: application/json\r\n" + with_text(json));
  CHECK((raw.context == "read" && raw.value == json));
  CHECK(write("PUT /v1/default/k?format=json", with_text(R"({"value":"v"})")).context == "read");
  CHECK(write("DELETE /v1/default/k", "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n").context ==
        "read");
}

TEST_CASE("http context: a wrong JSON body is told what is wrong, and writes nothing",
          "[api][http_api]") {
  ContextWorld http;
  const auto refused = [&](const std::string& line, const std::string& headers,
                           const std::string& body, const std::string& words) {
    const std::string answer = http.ask(line, headers + with_text(body));
    INFO(line << " " << body << "\n" << answer);
    CHECK((starts(answer, "HTTP/1.1 4") && has(answer, words) && has(answer, "not_written")));
  };
  const std::string put = "PUT /v1/default/k?format=json", gone = "DELETE /v1/default/k";
  const std::string both = R"({"value":"v","context":"AAAA"})", seen = R"({"context":"AAAA"})";
  CHECK(starts(http.ask("PATCH /v1/default/k?ttl=1h", with_text("x")), "HTTP/1.1 413 "));
  refused(put, "", "hello", "takes JSON such as");
  refused(put, "", "", "takes JSON such as");
  refused(put, "", seen, "takes JSON such as");
  refused(put, "", R"({"value":"v","contxt":"AAAA"})", "'contxt'");
  refused(put, "", R"({"value":")" + std::string(1001, 'v') + "\"}", "at most 1000 bytes");
  refused(put, kOp, R"({"value":"v"})", "needs the context");
  refused(put + "&blind", "", both, "leave out blind");
  refused(put, "If-Match: *\r\n", both, "conditions and commands");
  refused(put, "If-Match: *\r\n", R"({"type":"counter","value":7})", "takes only a string");
  refused(gone, "Parley-Context: none\r\n", seen, "not in both");
  refused(gone, "", both, "'value'");
  refused(gone, "", "[]", "takes JSON such as");
  refused(gone, "", R"({"context":null})", "must be a string");
  refused(gone, "", R"({"context":"!"})", "bad_context");
  refused("POST /v1/default/k", "", R"({"commands":[["ADD",1]],"context":"AAAA"})",
          "conditions and commands");
  CHECK(http.written.empty());
}

}  // namespace
}  // namespace parley::api
