// docs/openapi.json says what the server takes and answers.
#include <cctype>
#include <fstream>
#include <set>
#include <string>

#include "api/http/batch.h"
#include "api/http/kv_reply.h"
#include "api/http/kv_request.h"
#include "api/http/range_request.h"
#include "api/http/scan_request.h"
#include "api/json/result_json.h"
#include "base/collection.h"
#include "tests/paths.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

Json document() { return Json::parse(std::ifstream(source_dir() + "/docs/openapi.json")); }

// What it says itself, or what it refers to.
Json resolved(const Json& all, const Json& one) {
  if (!one.contains("$ref")) return one;
  return all.at(Json::json_pointer(one.at("$ref").get<std::string>().substr(1)));
}

std::set<std::string> names_of(const Json& object) {
  std::set<std::string> names;
  for (const auto& [name, value] : object.items()) names.insert(name);
  return names;
}

// "a, b"
std::set<std::string> split(std::string list) {
  list += ", ";
  std::set<std::string> names;
  for (std::size_t end = 0; (end = list.find(", ")) != list.npos; list.erase(0, end + 2)) {
    names.insert(list.substr(0, end));
  }
  return names;
}

// What the refusal of one that is not known says that there are.
template <typename T>
std::set<std::string> parameters_in(const Result<T>& read) {
  REQUIRE_FALSE(read.ok());
  const std::string& list = read.error().message;
  return split(list.substr(list.find("there are ") + 10));
}

std::set<std::string> parameters_of(KvVerb verb) {
  return parameters_in(read_kv_request(verb, "/v1/default/k?no-such", {.at_least = "none"}));
}

TEST_CASE("openapi: it has the parameters that the server takes", "[api][http_api]") {
  const Json all = document();
  const Json list = all.at("paths").at("/v1/{keyspace}").at("get").at("parameters");
  std::set<std::string> listing;
  for (const Json& one : list) {
    listing.insert(resolved(all, one).at("name"));
  }
  CHECK(listing == parameters_in(read_list_request("/v1/default?no-such")));
  for (const std::string method : {"get", "head", "delete"}) {
    std::set<std::string> named;
    for (const Json& one : all.at("paths").at("/v1/{keyspace}:range").at(method).at("parameters"))
      named.insert(resolved(all, one).at("name"));
    CHECK(named == parameters_in(read_range_request("default", "no-such", method == "delete")));
  }
  const Json key = all.at("paths").at("/v1/{keyspace}/{key}");
  for (const auto& [method, verb] :
       {std::pair("get", KvVerb::Get), std::pair("put", KvVerb::Put),
        std::pair("delete", KvVerb::Delete), std::pair("patch", KvVerb::Patch),
        std::pair("post", KvVerb::Post)}) {
    INFO(method);
    std::set<std::string> told;
    for (const Json& one : key.at(method).at("parameters")) {
      const Json parameter = resolved(all, one);
      if (parameter.at("in") == "query") told.insert(parameter.at("name"));
    }
    CHECK(told == parameters_of(verb));
  }
}

TEST_CASE("openapi: it has the fields of a request in a batch", "[api][http_api]") {
  const Json fields = document().at("components").at("schemas").at("Request").at("properties");
  for (const auto& [name, schema] : fields.items()) {
    INFO(name);
    Json request = {{"key", "k"}};
    request[name] = schema.value("type", Json()) == "boolean" ? Json(true) : Json("?");
    if (schema.contains("enum")) request[name] = schema.at("enum").front();
    const auto read = read_batch("/v1/default", Json{{"requests", {request}}}.dump());
    REQUIRE(read.ok());
    const auto& item = read->items.front().request;
    CHECK((item.ok() || item.error().message.find("is not known") == std::string::npos));
  }
  const auto other = read_batch("/v1/default", R"({"requests":[{"key":"k","lvl":"one"}]})");
  REQUIRE(other.ok());
  CHECK(other->items.front().request.error().message == "the field 'lvl' is not known");
}

TEST_CASE("openapi: answers have the fields that it names", "[api][http_api]") {
  const Json schemas = document().at("components").at("schemas");
  client::WriteResult written;
  written.dc = "west";
  written.is_degraded = written.is_partial = true;
  written.trace.resize(1);
  Json receipt = put_json(written);
  receipt.update(Json::parse(write_reply({}, true, {replication::TraceRow{}}).body));
  receipt.erase("error");
  CHECK(names_of(receipt) == names_of(schemas.at("Receipt").at("properties")));
  CHECK(names_of(receipt.at("trace").at(0)) ==
        names_of(schemas.at("Trace").at("items").at("properties")));
  client::ReadResult degraded;
  degraded.is_degraded = degraded.is_partial = true;
  degraded.dc = "west";
  degraded.trace.resize(1);
  CHECK(names_of(get_json(degraded)) == names_of(schemas.at("Values").at("properties")));
  replication::ScanReply page;
  page.rows = {{"k", {{encode_collection(ValueType::CrdtMap, {"f", "a", "f", "b"}), ""}}}};
  page.rows[0].values[0].type = ValueType::CrdtMap;
  page.is_degraded = true;
  ListAnswer answer(page, {});
  REQUIRE(answer.write_part());
  const Json listed = Json::parse(answer.take().body);
  CHECK(names_of(listed) == names_of(schemas.at("Page").at("properties")));
  for (const std::string& name : names_of(listed.at("keys").at(0))) {
    CHECK(schemas.at("Row").at("properties").contains(name));
  }
  const auto refusal = Json::parse(refusal_reply({ErrorCode::NotReady, "no", 5}).body).at("error");
  CHECK(names_of(refusal) == names_of(schemas.at("Error").at("properties")));
}

// Those of a schema, and of all that it is made of.
std::set<std::string> fields_of(const Json& all, const Json& schema) {
  const Json one = resolved(all, schema);
  std::set<std::string> fields = names_of(one.value("properties", Json::object()));
  for (const char* many : {"allOf", "anyOf"}) {
    for (const Json& part : one.value(many, Json::array())) fields.merge(fields_of(all, part));
  }
  return fields;
}

// An answer to it is in the document, with all of its fields and its own headers. Returns its
// status.
std::string check_answer(const Json& all, const Json& operation, const std::string& answer) {
  INFO(answer);
  REQUIRE(answer.size() > 12);
  std::string status = answer.substr(9, 3);
  REQUIRE(operation.at("responses").contains(status));
  const Json response = resolved(all, operation.at("responses").at(status));
  const std::string head = answer.substr(0, answer.find("\r\n\r\n") + 2);
  for (std::size_t at = head.find("\r\n") + 2; at < head.size(); at = head.find("\r\n", at) + 2) {
    const std::string name = head.substr(at, head.find(':', at) - at);
    // The document says once that every answer has Parley-Time.
    const bool is_own =
        (name.starts_with("Parley-") && name != "Parley-Time") || name == "Retry-After";
    INFO(name);
    CHECK((!is_own || response.value("headers", Json::object()).contains(name)));
  }
  CHECK(fake::has(head, "\r\nParley-Time: "));
  const Json body = Json::parse(fake::body_of(answer), nullptr, false);
  if (!body.is_object()) return status;
  const auto fields = fields_of(all, response.at("content").at("application/json").at("schema"));
  for (const std::string& name : names_of(body)) {
    INFO(name);
    CHECK(fields.contains(name));
  }
  return status;
}

// How the server answers one request in all the ways that there are.
std::set<std::string> statuses_of(const Json& all, const Json& operation, const std::string& method,
                                  const std::string& target) {
  const bool puts = method == "PUT", posts = method == "POST";
  const std::string line = method + " " + target + (method == "PATCH" ? "?ttl=1h&" : "");
  const bool is_of_key = target.ends_with("/k");
  const char* posted = is_of_key                    ? R"({"commands":[["APPEND","v"]]})"
                       : target.ends_with(":batch") ? R"({"key":"k","value":"v"})"
                                                    : R"({"requests":[{"key":"k"}]})";
  const std::string sound = puts ? fake::with_text("{}") : posts ? fake::with_text(posted) : "\r\n";
  std::set<std::string> seen;
  const auto ask = [&](fake::ApiWorld& http, const std::string& query, const std::string& rest) {
    const std::string slow = "Content-Length: 9\r\n\r\nslow";
    const auto patience = rest == slow ? Duration(31s) : Duration(1s);
    seen.insert(check_answer(all, operation, http.ask(line + query, rest, patience)));
  };
  fake::ApiWorld http;
  FixedGossiper& members = http.admin.gossiper();
  members.shown = http.view();
  members.chosen = std::make_shared<const membership::Layout>(
      membership::first_layout({}, {.id = KeyspaceId{{1}}, .name = "default"}));
  ask(http, "", sound);
  ask(http, "", "Parley-Node: another\r\n" + sound);
  if (target.ends_with(":keyspace")) {
    for (const ErrorCode code :
         {ErrorCode::Unknown, puts ? ErrorCode::Exists : ErrorCode::Unknown}) {
      members.chosen = Error{code, "as the test says"};
      ask(http, "", sound);
    }
  }
  ask(http, "?no-such", posts ? fake::with_text("{") : sound);
  ask(http, "", "Origin: http://page.example\r\n" + sound);
  const bool takes_json = posts || (is_of_key ? method == "DELETE" : puts);
  ask(http, "", fake::with_length(takes_json ? kBatchBytesMost + 1 : 1001));
  ask(http, "", "Content-Length: 9\r\n\r\nslow");
  ask(http, "", "Content-Encoding: br\r\n" + sound);
  http.coordinator.values = {{"k", "v"}};
  ask(http, "", sound);
  if (is_of_key) {
    for (const char* condition : {"If-None-Match: *\r\n", "If-Match: \"other\"\r\n"})
      ask(http, "", condition + sound);
    if (posts) ask(http, "?incr", "\r\n");
  }
  if (is_of_key && (method == "GET" || method == "HEAD")) {
    for (const char* query : {"?format=json", "?inspect", "?endpoints", "?before_write=put"})
      ask(http, query, sound);
  }
  if (target.ends_with("/default") && !posts) {
    ask(http, "?values&format=csv&skip_siblings", sound);
    http.coordinator.on_scan = [](const replication::ScanRequest&) {
      replication::ScanReply page;
      page.rows = {{"k", {{"a", "v1"}, {"b", "v2"}}}};
      return page;
    };
    ask(http, "?values&format=csv", sound);
  }
  http.hold({{"a", "v1"}, {"b", "v2"}});
  ask(http, "", sound);
  http.coordinator.on_read = nullptr;
  if (target.ends_with(":range")) http.coordinator.values = {{"k", "v"}};
  http.coordinator.on_write = [&http](auto, auto done) {
    replication::WriteReply reply;
    reply.outcome = replication::Outcome::Unknown;
    http.node.loop().post([done, reply] { done(reply); });
  };
  http.coordinator.on_apply = [&http](const auto&, const auto& done) {
    replication::ApplyReply reply;
    reply.outcome = replication::Outcome::Unknown;
    http.node.loop().post([done, reply] { done(reply); });
  };
  http.coordinator.on_batch = [&http](const auto&, const auto& done) {
    replication::BatchReply reply;
    reply.outcome = replication::Outcome::Unknown;
    http.node.loop().post([done, reply] { done(reply); });
  };
  ask(http, "", sound);
  http.api->drain();
  ask(http, "", "Accept: text/event-stream\r\nLast-Event-ID: p\r\n" + sound);
  ask(http, "", sound);
  return seen;
}

TEST_CASE("openapi: it has the methods and the answers of each path", "[api][http_api]") {
  const Json all = document();
  for (const auto& [path, place] : all.at("paths").items()) {
    const std::string target = fake::example_of_path(path);
    std::set<std::string> methods;
    for (const auto& [method, operation] : place.items()) {
      if (method == "parameters") continue;
      std::string capitals = method;
      for (char& letter : capitals) letter = static_cast<char>(std::toupper(letter));
      INFO(capitals << " " << path);
      methods.insert(capitals);
      std::set<std::string> told = names_of(operation.at("responses"));
      told.erase("500");  // no request brings that about
      CHECK(statuses_of(all, operation, capitals, target) == told);
    }
    fake::ApiWorld http;
    const std::string wrong = http.ask("TRACE " + target);
    const std::string taken = wrong.substr(wrong.find("Allow: ") + 7);
    CHECK(methods == split(taken.substr(0, taken.find("\r\n"))));
  }
}

}  // namespace
}  // namespace parley::api
