// The same request means the same on every port, apart from the table in docs/concepts/values.md.
#include "tests/process/ports.h"

#include <future>
#include <map>

#include "base/collection.h"
#include "base/plain_op.h"
#include "base/random.h"
#include "tests/process/expected.h"

namespace parley::process_test {
namespace {

using Verb = PortRequest::Verb;
using Form = PortRequest::Form;
using Values = std::multiset<std::string>;
using Text = std::optional<std::string>;

struct Node : LocalCluster {
  Node() : LocalCluster({.nodes = 1}) {
    REQUIRE(start());
    db = client({0}, 20s);
    for (const std::string rule : {"siblings", "lww"}) {
      REQUIRE(cli(0, {"keyspace", "create", rule, "--conflicts", rule, "--ttl", "5h", "--timeout",
                      "20s"})
                  .exit_code == 0);
    }
    for (const char* name : {"capnp", "library", "http", "cli"})
      ports[name] = open_port(name, *this);
  }
  // Each with its type, unless it is a string, and the hours that it has left.
  Values values(const std::string& key, const std::string& keyspace = "default") const {
    Values out;
    for (const auto& one : db->get(key, read_at("all", keyspace)).values) {
      std::string text = one.value;
      if (one.type != ValueType::String) text.append(" ").append(to_text(one.type));
      if (one.ttl_ms > 0) text += " " + std::to_string((one.ttl_ms + 1'800'000) / 3'600'000) + "h";
      out.insert(text);
    }
    return out;
  }
  std::unique_ptr<client::Client> db;
  std::map<std::string, std::unique_ptr<Port>> ports;
};

// Each port has keys of its own, and so its own contexts and versions.
enum class Context : std::uint8_t { Absent, Empty, Fresh, Earlier, Damaged };
struct Draw {
  PortRequest request = {};
  Context context = Context::Absent;
};

template <typename T>
T pick(Random& random, std::initializer_list<T> choices) {
  return *(choices.begin() + random.below(choices.size()));
}

Draw draw(Random& random, WallTime later) {
  Draw out;
  PortRequest& to = out.request;
  const Verb verb = to.verb =
      pick(random, {Verb::Put, Verb::Put, Verb::Put, Verb::Put, Verb::Delete, Verb::Delete,
                    Verb::Get, Verb::Expire, Verb::Increment, Verb::Add});
  to.keyspace = pick<Text>(random, {{}, {}, "", "default", "siblings", "siblings", "lww", "lww"});
  to.level = pick<Text>(random, {{}, {}, "", "", "any", "one", "quorum", "all", "1"});
  if (random.below(30) == 0) to.keyspace = "missing";
  if (random.below(10) == 0) to.level = pick<Text>(random, {"serial", "2", "7"});
  if (verb == Verb::Put && random.below(8) > 0) to.value = std::to_string(random.below(1000));
  if (verb == Verb::Expire || (verb == Verb::Put && random.below(2) == 0))
    to.expiry =
        pick(random, {Expiry::never(), Expiry::after(1h), Expiry::at(later), Expiry::at({1000})});
  if (verb == Verb::Increment) {
    to.expiry =
        pick<std::optional<Expiry>>(random, {std::nullopt, Expiry::never(), Expiry::after(1h)});
    if (random.below(2) == 0) to.op = Random(random.below(2)).id<OpId>();
  }
  if (verb != Verb::Put && verb != Verb::Delete) return out;
  if (random.below(6) == 0) {
    to.condition =
        pick<client::Condition>(random, {{.if_version = "of the key"}, {.fence = random.below(3)}});
    if (verb == Verb::Put && random.below(3) == 0) to.condition = {.if_absent = true};
    return out;
  }
  to.form =
      pick(random, {Form::Single, Form::Single, Form::Single, Form::Bulk, Form::Bulk, Form::Batch});
  if (to.form == Form::Batch) return out;
  to.is_in_memory = random.below(4) == 0;
  to.says_none = random.below(3) == 0;
  out.context = pick(random, {Context::Absent, Context::Empty, Context::Fresh, Context::Earlier});
  if (random.below(20) == 0) out.context = Context::Damaged;
  return out;
}

// The answer, and what is stored afterwards. `earlier`: the contexts of the last gets.
Json carry_out(Node& node, const std::string& name, Draw drawn, std::map<Bytes, Bytes>& earlier) {
  PortRequest& request = drawn.request;
  Port& port = *node.ports.at(name);
  const std::string key = request.key += name, given = request.keyspace.value_or("");
  const std::string keyspace = given.empty() ? "default" : given;
  const auto before = node.db->get(key, read_at("all", keyspace));
  if (drawn.context == Context::Empty) request.context = "";
  if (drawn.context == Context::Damaged) request.context = "damaged";
  if (drawn.context == Context::Fresh)
    earlier[keyspace + key] = port.send({.key = key, .keyspace = keyspace}).context;
  if (drawn.context == Context::Fresh || drawn.context == Context::Earlier)
    request.context = earlier[keyspace + key];
  if (request.condition && !request.condition->if_version.empty())
    request.condition->if_version = before.found ? before.values.front().version : "0:0:0";
  if (!request.context && !request.condition && request.form != Form::Batch) {
    if (request.verb == Verb::Put) request.flag = "blind";
    if (request.verb == Verb::Delete && before.values.size() > 1) request.flag = "replace";
  }
  // Where people type a name, an empty one is refused.
  if ((name == "http" || name == "cli") && request.level == "") request.level.reset();
  if (name == "cli" && request.keyspace == "") request.keyspace.reset();
  PortAnswer answer = port.send(request);
  const bool is_command = request.verb == Verb::Increment || request.verb == Verb::Add;
  if (is_command && (answer.outcome == "conflict" || answer.outcome == "command_failed"))
    answer.outcome = "invalid_argument";
  // Reads find such a write only after the next commit.
  if (request.is_in_memory) REQUIRE_FALSE(node.db->del("commit").error);
  if (request.verb == Verb::Get) earlier[keyspace + key] = answer.context;
  const auto stored = node.db->inspect(key, keyspace);
  return {answer.outcome, answer.data, node.values(key, keyspace),
          stored.ok() && stored->replicas.at(0).is_serial};
}

TEST_CASE("ports: random requests have the same outcomes, and store the same") {
  Node node;
  Random random(std::uint64_t{1});
  const WallTime later{(std::time(nullptr) + 3L * 3600) * 1000};
  std::map<Bytes, Bytes> earlier;
  std::set<std::string> outcomes;
  for (int step = 0; step < 300; ++step) {
    Draw drawn = draw(random, later);
    const PortRequest& request = drawn.request;
    drawn.request.key = std::to_string(step / 20);
    Json all;
    for (const auto& port : node.ports)
      all[port.first] = carry_out(node, port.first, drawn, earlier);
    CAPTURE(step, request.verb, request.form, drawn.context, request.keyspace.value_or("-"),
            request.level.value_or("-"), all);
    REQUIRE(std::count(all.begin(), all.end(), all.front()) == 4);
    outcomes.insert(all.front().at(0).get<std::string>());
  }
  CHECK(outcomes == std::set<std::string>{"absent", "bad_context", "condition_failed",
                                          "invalid_argument", "not_found", "ok", "unavailable"});
}

TEST_CASE("ports: an empty context replaces nothing, and a delete without one deletes") {
  Node node;
  for (const auto& entry : node.ports) {
    for (const Form form : {Form::Single, Form::Bulk}) {
      const std::string key = entry.first + (form == Form::Bulk ? "-bulk" : "");
      CAPTURE(key);
      Port& port = *entry.second;
      const auto send = [&](Verb verb, const char* value, const Text& context = {},
                            const char* flag = "") {
        return port.send({verb, key, value, context, flag, form}).outcome;
      };
      const Bytes nothing = port.send({Verb::Get, key}).context;
      CHECK(send(Verb::Put, "tea", nothing) == "ok");
      CHECK(send(Verb::Put, "milk", nothing) == "ok");
      CHECK(send(Verb::Delete, "", nothing) == "ok");
      CHECK(node.values(key) == Values{"milk", "tea"});

      const bool is_text = entry.first == "http" || entry.first == "cli";
      CHECK(send(Verb::Put, "rum") == (is_text ? "conflict" : "ok"));
      CHECK(send(Verb::Delete, "") == (is_text ? "conflict" : "ok"));
      CHECK(node.values(key).size() == (is_text ? 2 : 0));
      CHECK(send(Verb::Put, "gin", {}, "replace") == "ok");
      CHECK(send(Verb::Delete, "") == "ok");
      CHECK(node.values(key).empty());
    }
  }
}

TEST_CASE("ports: a writer that passes on its receipts leaves one value beside a foreign one") {
  Node node;
  for (const std::string name : {"capnp", "library", "http", "cli"}) {
    CAPTURE(name);
    REQUIRE_FALSE(node.db->put(name, "foreign").error);
    Bytes context;
    for (const char* value : {"1", "2", "3"})
      context = node.ports[name]->send({Verb::Put, name, value, context}).context;
    CHECK(node.values(name) == Values{"3", "foreign"});
  }
}

TEST_CASE("ports: a repeat under the caller's op-id changes nothing") {
  Node node;
  Random random(1);
  for (const std::string name : {"capnp", "library", "http"}) {
    for (const std::string keyspace : {"siblings", "lww"}) {
      for (const Form form : {Form::Single, Form::Bulk}) {
        const std::string key = std::to_string(random.next());
        CAPTURE(name, keyspace, form);
        Port& port = *node.ports[name];
        PortRequest put{Verb::Put, key, "first", "", "", form, keyspace};
        PortRequest erase{Verb::Delete, key, "", {}, "", form, keyspace};
        put.op = random.id<OpId>();
        if (name != "http") erase.op = random.id<OpId>();
        for (const PortRequest* one : {&put, &erase, &put}) CHECK(port.send(*one).outcome == "ok");
        CHECK(node.values(key, keyspace).empty());
        CHECK(port.send({Verb::Put, key, "later", {}, "", form, keyspace}).outcome == "ok");
        CHECK(port.send(name == "http" ? put : erase).outcome == "ok");
        CHECK(node.values(key, keyspace) == Values{"later 5h"});
      }
    }
  }
  const client::WriteOptions once{.op = random.id<OpId>(), .replace = true};
  CHECK_FALSE(node.db->put("k", "first", once).error);
  CHECK_FALSE(node.db->del("k").error);
  CHECK_FALSE(node.db->put("k", "first", once).error);
  CHECK(node.values("k").empty());
}

// The second click has read the key before the first one wrote it.
TEST_CASE("ports: equal plain puts leave one value") {
  Node node;
  CHECK(node.ports["http"]->send({Verb::Put, "http", "on"}).outcome == "ok");
  CHECK(node.ports["http"]->send({Verb::Put, "bulk", "on", {}, "", Form::Bulk}).outcome == "ok");
  CHECK(node.ports["cli"]->send({Verb::Put, "cli", "on"}).outcome == "ok");
  CHECK_FALSE(node.db->put("library", "on", {.replace = true}).error);
  CHECK_FALSE(node.db->put_batch({{"items", "on", {}}}, {.replace = true}).at(0).error);
  CHECK_FALSE(node.db->put("own id", "on", {.op = {{1}}, .replace = true}).error);
  CHECK_FALSE(node.db->update("update", [](const auto&) { return Bytes("on"); }).error);
  for (const std::string key : {"http", "bulk", "cli", "library", "items", "own id", "update"}) {
    CAPTURE(key);
    CHECK_FALSE(node.db->put(key, "on", {.op = make_plain_op("on", {})}).error);
    CHECK(node.values(key).size() == (key == "own id" || key == "update" ? 2 : 1));
  }
  CHECK(node.ports["http"]->send({Verb::Put, "cli", "off"}).outcome == "ok");
  CHECK(node.values("cli") == Values{"off"});
}

TEST_CASE("ports: the levels of centres mean quorum, and a centre's name is ignored (no centres)") {
  Node node;
  for (const auto& entry : node.ports) {
    for (const char* level : {"local_quorum", "each_quorum"}) {
      CAPTURE(entry.first, level);
      PortRequest request{.verb = Verb::Put, .key = entry.first, .level = level, .dc = "west"};
      CHECK(entry.second->send(request).outcome == "ok");
      request.verb = Verb::Get;
      CHECK(entry.second->send(request).receipt == "quorum :");
    }
  }
}

TEST_CASE("ports: an empty Parley-Context goes with a condition or a flag") {
  Node node;
  Port& http = *node.ports.at("http");
  PortRequest put{Verb::Put, "k", "a", ""};
  put.condition = {.if_absent = true};
  CHECK(http.send(put).outcome == "ok");
  CHECK(http.send({Verb::Put, "k", "b", "", "replace"}).outcome == "ok");
  CHECK(http.send({Verb::Put, "k", "c", "", "blind"}).outcome == "ok");
  CHECK(node.ports.at("cli")->send({Verb::Delete, "k", "", {}, "blind"}).outcome == "ok");
  CHECK(node.values("k") == Values{"b", "c"});
}

TEST_CASE("ports: a delete of Cap'n Proto with an op-id and no context deletes all values") {
  Node node;
  Port &http = *node.ports.at("http"), &raw = *node.ports.at("capnp");
  std::uint8_t ops = 0;
  for (PortRequest del :
       {PortRequest{Verb::Delete, "k"}, PortRequest{Verb::Delete, "k", "", {}, "isDelete"},
        PortRequest{Verb::Delete, "k", "", {}, "", Form::Bulk}}) {
    del.op.octets[0] = ++ops;
    CAPTURE(ops);
    for (const char* value : {"a", "b"})
      CHECK(http.send({Verb::Put, "k", value, {}, "blind"}).outcome == "ok");
    CHECK(raw.send(del).outcome == "ok");
    CHECK(node.values("k").empty());
  }
}

TEST_CASE("ports: a delete without a context spares the puts behind it") {
  Node node;
  for (const std::string keyspace : {"siblings", "lww"}) {
    CAPTURE(keyspace);
    const auto options = write_at("quorum", keyspace);
    REQUIRE_FALSE(node.db->put("k", "old", options).error);
    std::promise<void> deleted;
    node.db->del_async("k", options, [&deleted](const auto&) { deleted.set_value(); });
    CHECK_FALSE(node.db->put("k", "new", options).error);
    deleted.get_future().wait();
    CHECK(node.values("k", keyspace) == Values{"new 5h"});

    std::promise<void> deleted_again;
    node.db->del_async("k", options, [&deleted_again](const auto&) { deleted_again.set_value(); });
    CHECK_FALSE(node.db->put_batch({{"k", "bulk", {}}}, options).at(0).error);
    deleted_again.get_future().wait();
    CHECK(node.values("k", keyspace) == Values{"bulk 5h"});

    PortRequest last{Verb::Put, "k", "last", {}, "", Form::Bulk, keyspace};
    last.deletes_before = 2;
    CHECK(node.ports.at("capnp")->send(last).outcome == "ok");
    CHECK(node.values("k", keyspace) == Values{"last 5h"});

    std::vector<client::PutItem> puts, mixed = {{"", {}, {}}};
    for (int i = 0; i < 300; ++i) {
      puts.push_back({std::to_string(i), "old", {}});
      mixed.push_back({std::to_string(i), {}, {}});
      if (i % 2 == 0) mixed.push_back({std::to_string(i), "new", {}});
    }
    for (const auto& result : node.db->put_batch(puts, options)) REQUIRE_FALSE(result.error);
    const auto results = node.db->put_batch(mixed, options);
    for (std::size_t i = 0; i < mixed.size(); ++i)
      REQUIRE(results.at(i).error.has_value() == (i == 0));
    for (int i = 0; i < 300; ++i)
      REQUIRE(node.values(std::to_string(i), keyspace) ==
              (i % 2 == 0 ? Values{"new 5h"} : Values{}));
  }
}

TEST_CASE("ports: a delete whose read gets no answer is not written (the node stands still)") {
  Node node;
  REQUIRE_FALSE(node.db->put("k", "v").error);
  node.stop(0);
  client::WriteOptions brief;
  brief.timeout = 100ms;
  CHECK(node.db->del("k", brief).outcome == client::Outcome::NotWritten);
  CHECK(node.db->put_batch({{"k", {}, {}}}, brief).at(0).outcome == client::Outcome::NotWritten);
  int refused = 0;
  for (int i = 0; i < 3; ++i) {
    node.db->del_async("k", {}, [&refused](const client::WriteResult& result) {
      refused += result.outcome == client::Outcome::NotWritten ? 1 : 0;
    });
  }
  CHECK(node.db->get("k", {"", "default", 100ms}).error);
  node.db = node.client({0}, 20s);
  CHECK(refused == 3);
  node.resume(0);
  CHECK(node.values("k") == Values{"v"});
}

}  // namespace
}  // namespace parley::process_test
