// What the HTTP API makes of requests and of answers, without a network.
#include "api/http/kv_reply.h"
#include "api/http/kv_request.h"
#include "api/http/page_guard.h"
#include "api/json/result_json.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

constexpr const char* kOp = "00112233-4455-6677-8899-aabbccddeeff";

ErrorCode refused(KvVerb verb, const std::string& target, const KvHeaders& headers = {}) {
  const auto read = read_kv_request(verb, target, headers);
  INFO(target);
  REQUIRE_FALSE(read.ok());
  return read.error().code;
}

std::string header(const HttpReply& reply, const std::string& name) {
  for (const auto& [one, value] : reply.headers) {
    if (one == name) return value;
  }
  return "no such header";
}

replication::ReadReply seen(const std::vector<Bytes>& values) {
  replication::ReadReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.level = replication::Level{};
  reply.found = !values.empty();
  for (const Bytes& value : values) reply.values.push_back({value, "v"});
  reply.context = "ctx";
  return reply;
}

TEST_CASE("http api: a path names a keyspace and any key", "[api][http_api]") {
  const auto key = [](const std::string& path) {
    const auto read = read_kv_request(KvVerb::Get, path, {});
    REQUIRE(read.ok());
    CHECK(read->keyspace == "default");
    return read->key;
  };
  CHECK(key("/v1/default/k") == "k");
  CHECK(key("/v1/default/users/42") == "users/42");
  CHECK(key("/v1/default/a%20b%2Fc+d%3F") == "a b/c+d?");
  CHECK(key("/v1/default/%00%ff") == Bytes("\0\xff", 2));
  CHECK(key("/v1/default//?level=one") == "/");
  for (const char* path : {"", "/", "/v1", "/v1/", "/v1/default", "/v1/default/", "/v1//k",
                           "/v2/default/k", "/metrics", "v1/default/k"}) {
    CHECK(refused(KvVerb::Get, path) == ErrorCode::NotFound);
  }
  for (const char* path : {"/v1/default/%", "/v1/default/%zz", "/v1/%x/k"}) {
    CHECK(refused(KvVerb::Get, path) == ErrorCode::InvalidArgument);
  }
}

TEST_CASE("http api: parameters choose level, time and more", "[api][http_api]") {
  const auto put = read_kv_request(
      KvVerb::Put, "/v1/default/k?level=ALL&timeout=500ms&durability=memory&replace", {});
  REQUIRE(put.ok());
  CHECK(put->options.level == replication::Level{replication::Level::Kind::All, 0});
  CHECK(put->options.timeout == 500ms);
  CHECK(put->options.durability == storage::Durability::Memory);
  CHECK(put->replace);
  CHECK(put->reads_first());
  CHECK_FALSE(read_kv_request(KvVerb::Put, "/v1/default/k?blind=1", {})->reads_first());
  CHECK(read_kv_request(KvVerb::Put, "/v1/default/k?blind=no&", {})->reads_first());
  CHECK_FALSE(read_kv_request(KvVerb::Get, "/v1/default/k", {})->reads_first());
  CHECK(read_kv_request(KvVerb::Get, "/v1/default/k?format=json", {})->json);
  CHECK(read_kv_request(KvVerb::Get, "/v1/default/k", {"application/json"})->json);
  CHECK_FALSE(read_kv_request(KvVerb::Get, "/v1/default/k?format=raw", {"application/json"})->json);
  // What axios sends with every request.
  CHECK_FALSE(
      read_kv_request(KvVerb::Get, "/v1/default/k", {"application/json, text/plain, */*"})->json);
  for (const char* query : {"level=most", "level=0", "level", "timeout=5", "timeout=0s", "lvl=all",
                            "blind", "format=xml", "level=%zz", "=x"}) {
    CHECK(refused(KvVerb::Get, std::string("/v1/default/k?") + query) ==
          ErrorCode::InvalidArgument);
  }
  CHECK(refused(KvVerb::Put, "/v1/default/k?blind=maybe") == ErrorCode::InvalidArgument);
  CHECK(refused(KvVerb::Put, "/v1/default/k?blind&replace") == ErrorCode::InvalidArgument);
  CHECK(refused(KvVerb::Patch, "/v1/default/k?format=json") == ErrorCode::InvalidArgument);
}

TEST_CASE("http api: headers bring context and op-id", "[api][http_api]") {
  const std::string path = "/v1/default/k";
  const auto put = read_kv_request(KvVerb::Put, path, {{}, to_base64url("ctx"), kOp});
  REQUIRE(put.ok());
  CHECK(put->context == "ctx");
  CHECK(to_text(put->op) == kOp);
  CHECK_FALSE(put->reads_first());
  CHECK(read_kv_request(KvVerb::Put, path, {{}, kNoContext, kOp})->context == "");
  CHECK(read_kv_request(KvVerb::Put, path + "?blind", {{}, {}, kOp}).ok());
  CHECK(refused(KvVerb::Put, path, {{}, "a b", {}}) == ErrorCode::BadContext);
  CHECK(refused(KvVerb::Put, path, {{}, kNoContext, "7"}) == ErrorCode::InvalidArgument);
  CHECK(refused(KvVerb::Put, path, {{}, {}, kOp}) == ErrorCode::InvalidArgument);
  CHECK(refused(KvVerb::Put, path + "?blind", {{}, kNoContext, {}}) == ErrorCode::InvalidArgument);
}

TEST_CASE("http api: the three outcomes of a write are never the same status", "[api][http_api]") {
  replication::WriteReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.version = "v";
  reply.context = "ctx";
  reply.level = replication::Level{};
  CHECK(write_reply(reply).status == 200);
  CHECK(header(write_reply(reply), "Parley-Context") == to_base64url("ctx"));
  CHECK(Json::parse(write_reply(reply).body).at("outcome") == "ok");
  for (int code = 1; code <= 21; ++code) {
    const Error error{static_cast<ErrorCode>(code), "why"};
    reply.error = error;
    reply.outcome = replication::Outcome::Unknown;
    const HttpReply unknown = write_reply(reply);
    INFO(to_text(error.code));
    CHECK(unknown.status == 504);
    CHECK(Json::parse(unknown.body).at("outcome") == "unknown");
    const HttpReply refusal = write_reply(kv::refused_write(error, std::nullopt));
    CHECK(refusal.status >= 400);
    CHECK(refusal.status != 500);
    CHECK(refusal.status != 504);
    const Json json = Json::parse(refusal.body);
    CHECK(json.at("outcome") == "not_written");
    CHECK(json.at("error").at("code") == to_text(error.code));
  }
  const HttpReply busy = refusal_reply({ErrorCode::Overloaded, "busy", 1200});
  CHECK(busy.status == 503);
  CHECK(header(busy, "Retry-After") == "2");
  CHECK(header(refusal_reply({ErrorCode::DiskFull, "full"}), "Retry-After") == "no such header");
  // In a batch nobody sees the headers.
  const auto wait = [](ErrorCode code) {
    return Json::parse(refusal_reply({code, "why"}).body).at("error").value("retry_after_ms", 0);
  };
  CHECK(wait(ErrorCode::Unavailable) == 1000);
  CHECK(wait(ErrorCode::DiskFull) == 0);
}

TEST_CASE("http api: a read gives one value as it is, and several as JSON", "[api][http_api]") {
  const HttpReply one = read_reply(seen({"hello"}), false);
  CHECK(one.status == 200);
  CHECK(one.body == "hello");
  CHECK(header(one, "Parley-Version") == "v");
  CHECK(header(one, "Parley-Level") == "quorum");
  CHECK(Json::parse(read_reply(seen({"hello"}), true).body).at("values")[0].at("value") == "hello");
  const HttpReply two = read_reply(seen({"a", "b"}), false);
  CHECK(two.status == 409);
  CHECK(Json::parse(two.body).at("values").size() == 2);
  CHECK(read_reply(seen({}), false).status == 404);
  replication::ReadReply unseen = seen({});
  unseen.context.clear();
  CHECK(header(read_reply(unseen, false), "Parley-Context") == kNoContext);
  const HttpReply failed = read_reply(kv::refused_read({ErrorCode::Unavailable, "why"}, {}), false);
  CHECK(failed.status == 503);
  CHECK_FALSE(Json::parse(failed.body).contains("found"));
}

TEST_CASE("http api: the status says why the read before a write ended it", "[api][http_api]") {
  const auto failed = kv::refused_write({ErrorCode::Unavailable, "why"}, {});
  CHECK(update_reply({kv::Updated::End::Conflict, failed, 2}).status == 409);
  CHECK(update_reply({kv::Updated::End::ReadFailed, failed}).status == 503);
}

TEST_CASE("http api: pages in a browser are refused", "[api][http_api]") {
  CHECK_FALSE(refuse_pages({"127.0.0.1:7404", "", ""}, false));
  CHECK_FALSE(refuse_pages({"127.0.0.1:7404", "", "none"}, false));  // typed into the address bar
  CHECK(refuse_pages({"127.0.0.1:7404", "http://127.0.0.1:7404", ""}, false));
  CHECK(refuse_pages({"127.0.0.1:7404", "null", ""}, false));
  CHECK(refuse_pages({"127.0.0.1:7404", "", "cross-site"}, false));
  for (const char* host : {"db1:7404", "DB1", "db1.internal", "n0.parley.svc.cluster.local:7404"}) {
    INFO(host);
    CHECK_FALSE(refuse_pages({host, "", ""}, true));
    CHECK(refuse_pages({host, "", ""}, false));
  }
  for (const char* host : {"", "evil.example", "evil.example:7404", "local.evil.example", "a b"}) {
    INFO(host);
    CHECK(refuse_pages({host, "", ""}, true));
  }
}

}  // namespace
}  // namespace parley::api
