// Every request of every port by every kind of user, against a model that takes nothing from the
// product's own tables. And what strangers can send before a login.
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>

#include "api/redis/redis_commands.h"
#include "base/text.h"
#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/api/secured_world.h"
#include "tests/unit/base/mutated.h"

namespace parley::fake {
namespace {

template <typename... First>
constexpr bool kMakesRow = requires(First... first) {
  api::RedisRow{first..., {"GET", 2, 2}, api::get_command, "string", "Reads."};
};
static_assert(kMakesRow<api::Right> && !kMakesRow<>, "a Redis command must name its right");

// The guesser has a wrong password. The removed user was an admin, and has logged in as one.
constexpr std::string_view kAnybody =
    "stranger guesser removed reader writer neighbour observer admin operator";
constexpr std::string_view kUsers = "reader writer neighbour observer admin operator";
constexpr std::string_view kReaders = "reader writer admin operator";
constexpr std::string_view kWriters = "writer admin operator";
constexpr std::string_view kNeighbours = "neighbour admin operator";  // of the keyspace "other"
constexpr std::string_view kObservers = "observer admin operator";
constexpr std::string_view kAdmins = "admin operator";

bool is_among(std::string_view group, const std::string& who) {
  return group.find(who) != group.npos;
}

struct Rule {
  std::string_view allowed;
  std::vector<std::string> requests;
  bool is_counted = true;  // when it is carried out
};

// How a protocol spells its two refusals.
struct Refusals {
  const char *no_login, *no_right;
};

void check_answer(const Rule& rule, const std::string& who, const Refusals& words,
                  const std::string& answer, int calls) {
  INFO(answer.substr(0, 600));
  const bool is_allowed = is_among(rule.allowed, who), is_user = is_among(kUsers, who);
  CHECK_FALSE(answer.empty());
  CHECK(has(answer, words.no_login) == (!is_allowed && !is_user));
  CHECK(has(answer, words.no_right) == (!is_allowed && is_user));
  if (!is_allowed) CHECK(calls == 0);
  if (is_allowed && rule.is_counted) CHECK(calls > 0);
}

struct Exchange {
  Bytes answer;
  int calls = 0;
};

// On a new connection. The removed user is removed between the two writes.
Exchange exchange(SecuredWorld& node, std::uint16_t port, const Bytes& first, const Bytes& second) {
  const auto users = node.users;
  const auto visitor = node.visit(port);
  node.ask(*visitor, first);
  node.users.remove("removed");
  const int before = node.calls();
  Bytes answer = node.ask(*visitor, second);
  node.users = users;
  return {std::move(answer), node.calls() - before};
}

// The two writes, for each order in which a login and a request can come. After a settled login,
// Cap'n Proto's simple calls take the short way.
std::vector<std::pair<Bytes, Bytes>> orders(const std::string& who, const Bytes& opening,
                                            const Bytes& login, const Bytes& admin_login,
                                            const Bytes& request) {
  if (who == "stranger") return {{opening, request}, {"", opening + request}};
  std::vector<std::pair<Bytes, Bytes>> out = {{opening + login, request},
                                              {"", opening + login + request}};
  if (!opening.empty()) out.emplace_back(opening, login + request);
  if (is_among(kUsers, who)) out.emplace_back(opening + admin_login, login + request);
  return out;
}

std::vector<Rule> rpc_model(const std::string& keyspace) {
  return {
      {keyspace == "other" ? kNeighbours : kWriters,
       split_list("put delete putMany putExpiring putManyExpiring expire batch deleteRange")},
      {keyspace == "other" ? kNeighbours : kWriters, {"publish"}, false},
      {keyspace == "other" ? kNeighbours : kReaders, {"watch", "subscribe"}, false},
      {keyspace == "other" ? kNeighbours : kReaders,
       split_list(
           "get getMany apply scan range endpoints inspect conflicts slotSums intervalSums")},
      {kUsers, {"topology", "keyspace"}, false},
      {kObservers,
       split_list("status ring info gossip hints repairStatus faults latencies "
                  "ringChange ringHistory security keyspaces doctor dcStatus canStop slowRequests "
                  "snapshots")},
      {kAdmins, split_list("dropHints repair setConsistency injectFault healFaults changeRing "
                           "purge users addUser removeUser createKeyspace alterKeyspace "
                           "truncateKeyspace dropKeyspace undropKeyspace eraseKeyspace "
                           "setRedisCompat changeRights createSortedKeyspace "
                           "createKeyspaceInDcs alterKeyspaceInDcs addDc removeDc clearFinding "
                           "compact takeSnapshot removeSnapshot")}};
}

// Empty: the question got no results.
std::string results_of(const Bytes& messages, std::uint32_t question, capnp::StructSchema type) {
  auto left = kj::arrayPtr(reinterpret_cast<const capnp::word*>(messages.data()),
                           messages.size() / sizeof(capnp::word));
  while (left.size() > 0) {
    capnp::FlatArrayMessageReader reader(left);
    left = kj::arrayPtr(reader.getEnd(), left.end());
    const auto message = reader.getRoot<RpcMessage>();
    if (!message.isReturn()) continue;
    const auto answer = message.getReturn();
    if (answer.getAnswerId() != question || !answer.isResults()) continue;
    // A capability, such as that of a watch, cannot be printed without its connection.
    if (answer.getResults().getCapTable().size() > 0) return "a capability";
    return kj::str(answer.getResults().getContent().getAs<capnp::DynamicStruct>(type)).cStr();
  }
  return "";
}

TEST_CASE("rights: each method of the schema serves only those whom the model names",
          "[api][rights]") {
  const std::string keyspace = GENERATE("", "other");
  SecuredWorld node;
  auto methods = service_methods();
  const Bytes admin_login = login_call(2, node.password("admin"));
  for (const Rule& rule : rpc_model(keyspace)) {
    for (const std::string& name : rule.requests) {
      const ServiceMethod& one = methods.at(name);
      for (const std::string& who : split_list(kAnybody)) {
        int order = 0;
        for (const auto& [first, second] :
             orders(who, one.opening, login_call(3, node.password(who)), admin_login,
                    one.call(4, keyspace))) {
          ++order;
          CAPTURE(name, keyspace, who, order);
          const auto got = exchange(node, kRpcPort, first, second);
          check_answer(rule, who, {"unauthenticated", "permissionDenied"},
                       results_of(got.answer, 4, one.method.getResultType()), got.calls);
        }
      }
      methods.erase(name);
    }
  }
  for (const auto& left : methods) FAIL_CHECK("the model lacks the method " << left.first);
}

TEST_CASE("rights: apply needs the right to write if any command may write", "[api][rights]") {
  using api::schema::KeyValue;
  const std::string last = GENERATE("STRLEN", "INCR", "DELETE");
  SecuredWorld node;
  const ServiceMethod one = service_methods().at("apply");
  const Bytes request = rpc_message([&](RpcMessage::Builder out) {
    auto call = begin_call<KeyValue>(out, 4, one.method.getOrdinal(), {1, true});
    auto params = call.initParams().getContent().initAs<KeyValue::ApplyParams>();
    client::write_commands({{"GET"}, {last}}, params.initRequest());
  });
  for (const std::string& who : split_list(kAnybody)) {
    for (const auto& order : orders(who, one.opening, login_call(3, node.password(who)),
                                    login_call(2, node.password("admin")), request)) {
      CAPTURE(last, who);
      const auto got = exchange(node, kRpcPort, order.first, order.second);
      check_answer({last == "STRLEN" ? kReaders : kWriters, {}}, who,
                   {"unauthenticated", "permissionDenied"},
                   results_of(got.answer, 4, one.method.getResultType()), got.calls);
    }
  }
}

// Each of these commands with the same arguments.
std::vector<std::string> each_with(std::string_view names, const std::string& arguments) {
  std::vector<std::string> lines = split_list(names);
  for (std::string& line : lines) line += " " + arguments;
  return lines;
}

std::vector<Rule> redis_model() {
  return {
      {kAnybody, {"QUIT", "RESET", "AUTH wrong"}, false},
      {kUsers,
       {"PING", "ECHO x", "SELECT 1", "HELLO 3", "CLIENT ID", "CONFIG GET x", "TIME", "READONLY",
        "READWRITE", "MULTI", "EXEC", "DISCARD", "UNWATCH", "COMMAND COUNT", "INFO server",
        "PARLEY.RECEIPT", "PARLEY.LEVEL", "SWAPDB 0 1", "UNHEARD"},
       false},
      {kReaders, {"WAIT 0 1", "WAITAOF 0 0 1", "SCRIPT LOAD return", "EVALSHA_RO x 1 k"}, false},
      {kUsers, {"UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"}, false},
      {kUsers, {"SENTINEL MASTERS", "CLUSTER SLOTS", "ROLE"}, false},
      {kReaders, {"SUBSCRIBE c", "PSUBSCRIBE c", "SSUBSCRIBE c", "PUBSUB NUMPAT"}, false},
      {kWriters, {"PUBLISH c m", "SPUBLISH c m", "MULTI \nPUBLISH c m\nEXEC"}, false},
      {kReaders, {"PARLEY.TOTAL k", "PARLEY.MEMBERS k", "MULTI \nMGET k l\nEXEC"}},
      {kWriters, each_with("PARLEY.ADD PARLEY.ADDMEMBER PARLEY.REMOVEMEMBER", "k 1")},
      {kWriters, {"MULTI \nMSET k 1 l 1\nEXEC"}},
      {kWriters, {"SCRIPT FLUSH", "EVALSHA x 1 k"}, false},
      {kReaders, each_with("WATCH HGETALL HKEYS HVALS HLEN SMEMBERS SCARD SRANDMEMBER "
                           "PARLEY.IFABSENT PARLEY.IFPRESENT PARLEY.CHANGETAG PARLEY.FIELDS",
                           "k")},
      {kReaders, each_with("HGET HMGET HEXISTS HSTRLEN HSCAN SISMEMBER SMISMEMBER SSCAN "
                           "PARLEY.IFVERSION PARLEY.IFMATCH PARLEY.IFNONEMATCH PARLEY.IFUNCHANGED",
                           "k 0")},
      {kReaders, {"GETRANGE k 0 1", "EVAL_RO return 1 k", "MULTI \nGET k\nEXEC"}},
      {kWriters, each_with("INCR DECR GETDEL SPOP PARLEY.DELETE", "k")},
      {kWriters, each_with("INCRBY DECRBY INCRBYFLOAT SETNX GETSET APPEND HDEL SADD SREM "
                           "PARLEY.PUT PARLEY.FENCE PARLEY.UNFENCE PARLEY.UNLOCK PARLEY.IDS",
                           "k 1")},
      {kWriters, each_with("HSET HMSET HSETNX HINCRBY HINCRBYFLOAT SETRANGE PARLEY.LOCK "
                           "PARLEY.RENEW PARLEY.SETFIELD PARLEY.ADDTOFIELD PARLEY.REMOVEFIELD",
                           "k 1 1")},
      {kWriters, {"SET k v NX", "EVAL return 1 k", "MULTI \nGET k\nINCR k\nEXEC"}},
      {kReaders,
       {"GET k", "MGET k l", "EXISTS k", "STRLEN k", "TYPE k", "TTL k", "PTTL k", "EXPIRETIME k",
        "PEXPIRETIME k", "PARLEY.GET k", "PARLEY.INSPECT k", "SCAN 0", "KEYS *", "DBSIZE",
        "PARLEY.EXPORT 0", "PARLEY.COUNT 0", "PARLEY.RANGE k/"}},
      {kWriters,
       {"SET k v", "SETEX k 9 v", "PSETEX k 9 v", "MSET k v l w", "DEL k", "UNLINK k", "EXPIRE k 9",
        "PEXPIRE k 9", "EXPIREAT k 1", "PEXPIREAT k 1", "PERSIST k", "GETEX k EX 9", "FLUSHDB",
        "FLUSHALL", "PARLEY.SET k v", "PARLEY.DEL k", "PARLEY.DELRANGE k/",
        R"(PARLEY.IMPORT '{"key":"k","value":"v"}')"}}};
}

Bytes auth_command(const SecuredWorld& node, const std::string& who) {
  return resp({"AUTH", node.password(who)});
}

TEST_CASE("rights: each Redis command serves only those whom the model names", "[api][rights]") {
  SecuredWorld node;
  node.view->redis_compat = true;
  const Bytes admin_login = auth_command(node, "admin");
  std::set<std::string> modelled;
  for (const Rule& rule : redis_model()) {
    for (const std::string& line : rule.requests) {
      const std::string name = line.substr(0, line.find(' '));
      if (api::word_of(name) != nullptr) modelled.insert(name);
      for (const std::string& who : split_list(kAnybody)) {
        for (const auto& order :
             orders(who, "", auth_command(node, who), admin_login, line + "\r\n")) {
          CAPTURE(who, order.first, order.second);
          const auto got = exchange(node, kRedisPort, order.first, order.second);
          check_answer(rule, who, {"-NOAUTH ", "-NOPERM "}, got.answer, got.calls);
        }
      }
    }
  }
  INFO("the model must have every command");
  CHECK(exchange(node, kRedisPort, admin_login, "COMMAND COUNT\r\n").answer ==
        ":" + std::to_string(modelled.size()) + "\r\n");
}

TEST_CASE("rights: INFO leaves out what its user may not see, and RESET logs out",
          "[api][rights]") {
  SecuredWorld node;
  for (const std::string& who : split_list(kUsers)) {
    CAPTURE(who);
    const Bytes hello = resp({"HELLO", "2", "AUTH", "admin", node.password(who)});
    const int before = node.coordinator.calls;
    CHECK(has(exchange(node, kRedisPort, hello, "INFO all\r\n").answer, "connected_clients") ==
          is_among(kObservers, who));
    CHECK((node.coordinator.calls > before) == is_among(kReaders, who));
    CHECK(starts(exchange(node, kRedisPort, hello, "RESET\r\nGET k\r\n").answer,
                 "+RESET\r\n-NOAUTH"));
  }
}

// A request is its line, and behind a bar its body.
std::vector<Rule> api_model() {
  return {
      {kReaders,
       {"GET /v1/default/k", "HEAD /v1/default/k", "GET /v1/default/k?inspect",
        "GET /v1/default/k?endpoints", "GET /v1/default", "HEAD /v1/default",
        "GET /v1/default?count", "GET /v1/default?values&format=jsonl", "GET /v1/%64efault/k",
        R"(POST /v1/default|{"requests":[{"key":"k"}]})",
        R"(POST /v1/default/k|{"commands":[["GET"]]})",
        R"(POST /v1/default|{"requests":[{"key":"k","inspect":true}]})",
        R"(POST /v1/default|{"requests":[{"key":"k","endpoints":true}]})"}},
      {kWriters,
       {"PUT /v1/default/k|v", "PUT /v1/default/k?blind|v", "DELETE /v1/default/k",
        "PATCH /v1/default/k?ttl=1h", R"(POST /v1/default|{"requests":[{"key":"k","value":"v"}]})",
        R"(POST /v1/default|{"requests":[{"method":"DELETE","key":"k"}]})",
        R"(POST /v1/default|{"requests":[{"method":"PATCH","key":"k","ttl":"1h"}]})",
        R"(POST /v1/default/k|{"commands":[["GET"],["DEL"]]})", "POST /v1/default/k?incr",
        "POST /v1/default/id:k?ids", "POST /v1/default/lock:k?lock=me",
        R"(POST /v1/other:batch|{"keyspace":"default","key":"k","value":"v"})",
        R"(POST /v1/default:batch|{"key":"k","delete":true})",
        R"(POST /v1/default?format=jsonl|{"key":"k","value":"v"})",
        "POST /v1/default?format=csv|key,value\nk,v\n"}},
      {kNeighbours,
       {"GET /v1/other/k", "PUT /v1/other/k|v", "GET /v1/other",
        R"(POST /v1/other|{"requests":[{"key":"k","value":"v"}]})"}},
      {kReaders, {"GET /v1/default:range?prefix=k/", "HEAD /v1/default:range?prefix=k/"}},
      {kWriters, {"DELETE /v1/default:range?prefix=k/"}},
      {kReaders, {"GET /v1/default:watch"}, false},
      {kObservers, {"GET /v1/status", "HEAD /v1/status"}},
      {kWriters,
       {"GET /v1/default/k?before_write=put", "GET /v1/default/k?before_write=update",
        R"(POST /v1/default?before_write=delete|{"requests":[{"key":"k"}]})"}},
      {kUsers, {"GET /v1/default:nodes", "HEAD /v1/default:nodes"}, false},
      {kUsers, {"GET /v1/default:keyspace", "HEAD /v1/default:keyspace"}},
      {kObservers, {"GET /v1/:keyspaces", "HEAD /v1/:keyspaces"}},
      {kAdmins, {"PUT /v1/default:keyspace", "DELETE /v1/default:keyspace"}},
      {kAdmins, {"POST /v1/give-up-port"}},
      {kUsers, {"GET /", "GET /v1/missing/k", "OPTIONS /v1/default/k"}, false}};
}

std::vector<Rule> console_model() {
  return {
      {kAnybody, {"GET /", "GET /healthz", "GET /readyz", "GET /missing"}, false},
      {kUsers, {"GET /api/v1/missing"}, false},
      {kObservers, {"HEAD /console"}, false},
      {kObservers, {"GET /metrics", "HEAD /metrics", "GET /api/v1/cluster", "GET /api/v1/ring"}},
      {kReaders, {"GET /api/v1/key?key=k", "GET /api/v1/key?key=k&keyspace="}},
      {kNeighbours, {"GET /api/v1/key?key=k&keyspace=other"}},
      {kAdmins, {R"(POST /api/v1/fault|{"do":"cut","a":"127.0.0.1","b":"127.0.0.2"})"}}};
}

Bytes request_of(const std::string& modelled, const std::string& authorization) {
  const auto bar = modelled.find('|');
  return http_request(modelled.substr(0, bar), authorization,
                      bar == modelled.npos ? "" : modelled.substr(bar + 1));
}

Refusals refusals_in(const Bytes& answer, const std::string& request, const std::string& who) {
  if (!has(request, "/api/v1/fault") || who == "stranger")
    return {"HTTP/1.1 401", has(answer, R"("answers")") ? R"("status":403)" : "HTTP/1.1 403"};
  // A wrong password in an order gets 403 too, so that a browser keeps its own login.
  CHECK(has(answer, "HTTP/1.1 403") == !is_among(kAdmins, who));
  return {who == "removed" ? "was removed" : "knows no user", "lacks the right 'admin'"};
}

TEST_CASE("rights: each HTTP route and batch item serves only those whom the model names",
          "[api][rights]") {
  const std::uint16_t port = GENERATE(as<std::uint16_t>(), kApiPort, kConsolePort);
  // A proxy sends the requests of many users over one connection.
  const bool by_proxy = GENERATE(false, true);
  for (const std::string& who : split_list(kAnybody)) {
    for (const Rule& rule : port == kApiPort ? api_model() : console_model()) {
      SecuredWorld node;
      const Bytes earlier =
          by_proxy ? http_request("GET /metrics", "Bearer " + node.password("admin")) : "";
      const std::string authorization = by_proxy
                                            ? "Basic " + to_base64("admin:" + node.password(who))
                                            : "Bearer " + node.password(who);
      for (const std::string& request : rule.requests) {
        CAPTURE(request, who, by_proxy);
        const auto got = exchange(node, port, earlier,
                                  request_of(request, who == "stranger" ? "" : authorization));
        check_answer(rule, who, refusals_in(got.answer, request, who), got.answer, got.calls);
      }
    }
  }
}

TEST_CASE("rights: the model has each operation of the OpenAPI document", "[api][rights]") {
  std::set<std::string> modelled;
  for (const Rule& rule : api_model()) {
    for (const auto& one : rule.requests)
      modelled.insert(lower_case(one.substr(0, one.find_first_of("?|"))));
  }
  const auto document = nlohmann::json::parse(std::ifstream(source_dir() + "/docs/openapi.json"));
  for (const auto& path : document.at("paths").items()) {
    for (const auto& method : path.value().items()) {
      CAPTURE(path.key(), method.key());
      if (method.value().contains("responses"))
        CHECK(modelled.contains(method.key() + " " + example_of_path(path.key())));
    }
  }
}

TEST_CASE("rights: nothing is written for a user who was removed while the body came",
          "[api][rights]") {
  SecuredWorld node;
  for (const char* line : {"PUT /v1/default/k|v", "POST /v1/default?format=csv|key,value\nk,v\n",
                           R"(POST /api/v1/fault|{"do":"cut","a":"127.0.0.1","b":"127.0.0.2"})"}) {
    CAPTURE(line);
    const Bytes all = request_of(line, "Bearer " + node.password("removed"));
    const auto got = exchange(node, has(line, "/api/") ? kConsolePort : kApiPort,
                              all.substr(0, all.size() - 1), {all.back()});
    CHECK(starts(got.answer, has(line, "/api/") ? "HTTP/1.1 403" : "HTTP/1.1 401"));
    CHECK(node.calls() == 0);
  }
}

// Each request of the models, with this password, as the first bytes of a connection.
std::vector<Bytes> all_requests(std::uint16_t port, const std::string& password) {
  std::vector<Bytes> out;
  if (port == kRpcPort) {
    for (const auto& [name, one] : service_methods()) {
      out.push_back(one.opening + login_call(2, password) + one.call(3) + finish(2) + release(0));
    }
    return out;
  }
  const auto http_model = port == kApiPort ? api_model : console_model;
  for (const Rule& rule : port == kRedisPort ? redis_model() : http_model()) {
    for (const std::string& one : rule.requests) {
      if (port == kRedisPort) {
        out.push_back(resp({"AUTH", password}) + one + "\r\n");
        out.push_back(resp({"HELLO", "3", "AUTH", "admin", password}) + resp(split_list(one)));
      } else {
        out.push_back(request_of(one, "Bearer " + password));
        out.push_back(request_of(one, "Basic " + to_base64("admin:" + password)));
      }
    }
  }
  return out;
}

TEST_CASE("rights: the operator's password opens nothing (no TLS)", "[api][rights]") {
  SecuredWorld node;
  node.network.is_encrypted = false;
  for (const auto port : {kRpcPort, kRedisPort, kApiPort, kConsolePort}) {
    for (const Bytes& request : all_requests(port, node.password("operator"))) {
      CHECK(exchange(node, port, "", request).calls == 0);
    }
  }
}

TEST_CASE("rights: a stranger is not told why a node does not serve", "[api][rights]") {
  SecuredWorld node;
  node.view = nullptr;
  for (const auto port : {kRpcPort, kRedisPort, kApiPort, kConsolePort}) {
    const auto is_told = [&](const Bytes& request) {
      return has(exchange(node, port, "", request).answer, "its seeds");
    };
    CAPTURE(port);
    CHECK(std::ranges::none_of(all_requests(port, node.password("guesser")), is_told));
    CHECK(std::ranges::any_of(all_requests(port, node.password("admin")), is_told));
  }
}

TEST_CASE("before login: a batch of empty items gets one short refusal", "[api][rights]") {
  const unsigned items = GENERATE(100U, 1'000'000U);
  SecuredWorld node;
  const Bytes batch = get(2, {1, true}, "k", [items](capnp::rpc::Call::Builder call) {
    call.setMethodId(kPutMany);
    auto params = call.getParams().getContent().initAsAnyStruct(0, 2);
    params.getPointerSection()[0].initAsListOfAnyStruct(0, 0, items);
  });
  const auto got = exchange(node, kRpcPort, bootstrap(0) + key_value(1, kBootstrapped), batch);
  CHECK(has(got.answer, items == 100 ? "needs a login" : "a batch of"));
  CHECK(got.answer.size() < 1_KiB);
}

TEST_CASE("fuzz: a stranger gets nothing done, short answers and no lasting connection",
          "[api][rights][fuzz]") {
  const std::uint16_t port =
      GENERATE(as<std::uint16_t>(), kRpcPort, kRedisPort, kApiPort, kConsolePort);
  SecuredWorld node;
  const auto sound = all_requests(port, node.password("guesser"));
  Random random(port);
  for (auto left = fuzz_runs() / 10; left > 0; --left) {
    const Bytes input = mutated(sound[random.below(sound.size())], random);
    CAPTURE(port, to_hex(input));
    node.network.is_encrypted = random.below(8) != 0;
    const auto visitor = node.visit(port);
    const auto cut = random.below(input.size() + 1);
    Bytes answer = node.ask(*visitor, input.substr(0, cut));
    answer += node.ask(*visitor, input.substr(cut));
    if (left % 2 == 0) REQUIRE(node.world.run_until([&] { return visitor->closed; }, 11s));
    REQUIRE(answer.size() + visitor->received.size() <= 4_KiB);
    REQUIRE(node.calls() == 0);
  }
  node.world.run_for(1min);
  CHECK(node.world.open_streams() == 0);
  node.network.is_encrypted = true;
  CHECK(std::ranges::any_of(all_requests(port, node.password("admin")), [&](const Bytes& request) {
    return exchange(node, port, "", request).calls > 0;
  }));
}

}  // namespace
}  // namespace parley::fake
