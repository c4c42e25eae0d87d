// What applications see of data centres, on every port. The ports go to a node in east, and the
// home of their keyspace is west.
#include <map>

#include "tests/process/expected.h"
#include "tests/process/ports.h"
#include "tests/process/sockets.h"
#include "tests/resp_json.h"

namespace parley::process_test {
namespace {

struct TwoCentres : LocalCluster {
  using Verb = PortRequest::Verb;
  using Form = PortRequest::Form;
  static constexpr std::size_t kWest = 3;

  TwoCentres()
      : LocalCluster({.flags = {"--redis-port", "7403", "--redis-compat", "--redis-cluster"},
                      .dcs = {{"east", 3}, {"west", 1}}}) {
    const bool has_started = start(120s);
    INFO(why());
    REQUIRE(has_started);
    order({"keyspace", "create", "single", "--rf", "east=1,west=1"});
    order({"keyspace", "create", "far", "--rf", "west=1", "--home", "west"});
    order({"keyspace", "create", kRangeKeyspace, "--separator", "/", "--rf", "east=3,west=1",
           "--home", "west", "--read", "LOCAL_QUORUM", "--write", "local_quorum"});
    for (std::size_t i = 0; i < size(); ++i)
      REQUIRE(eventually(20s, [&] { return client({i})->keyspace(kRangeKeyspace).ok(); }));
    for (const char* name : {"capnp", "library", "http", "cli"})
      ports[name] = open_port(name, *this);
  }
  void order(std::vector<std::string> words) {
    words.insert(words.end(), {"--timeout", "20s"});
    const auto result = cli(0, words);
    CAPTURE(words, result.err);
    REQUIRE(result.exit_code == 0);
  }
  std::unique_ptr<client::Client> client_in(const std::string& dc,
                                            const std::vector<std::size_t>& nodes) const {
    client::ClientOptions options{.endpoints = {}, .timeout = 20s, .dc = dc};
    for (const std::size_t i : nodes) options.endpoints.push_back(client_endpoint(i));
    return std::move(*client::Client::make(options));
  }
  // The reply to the last command.
  std::string redis(const std::vector<std::string>& commands, std::size_t node = 0) const {
    std::string text = "SELECT 1\r\n";
    for (const std::string& command : commands) text += command + "\r\n";
    const auto got = send_tcp(address(node), 7403, text + "QUIT\r\n", 30s);
    std::string_view replies = got.answer;
    for (std::size_t i = 0; i < commands.size(); ++i) take_resp<Json>(replies);
    const Json last = take_resp<Json>(replies);
    return last.is_string() ? last.get<std::string>() : last.dump();
  }
  // Each port has a partition of its own. The result is the receipt, or else the outcome.
  void expect(const std::string& result, PortRequest request) {
    if (!request.keyspace) request.keyspace = kRangeKeyspace;
    const std::string row = request.key;
    for (const auto& [name, port] : ports) {
      request.key = name + "/" + row;
      CAPTURE(request.key, request.verb, request.form, request.level.value_or(""), request.dc);
      const PortAnswer answer = port->send(request);
      CHECK((answer.outcome == "ok" ? answer.receipt : answer.outcome) == result);
    }
  }

  void check_levels();
  void check_routing();
  void check_ports_in_cut();
  void check_redis_in_cut() const;
  void check_library_in_cut(client::Client& db) const;
  void check_loss_of_west();

  std::map<std::string, std::unique_ptr<Port>> ports;
};

void TwoCentres::check_levels() {
  for (const std::string level : {"local_quorum", "each_quorum", "quorum"}) {
    for (const Form form : {Form::Single, Form::Bulk}) {
      PortRequest put{.verb = Verb::Put, .key = level, .value = "v", .form = form, .level = level};
      expect(level + " east: east east east west", put);
      put.dc = "west";
      expect(level == "local_quorum" ? "unavailable" : level + " east: east east east west", put);
    }
    expect(level + " east:", {.key = level, .level = level, .dc = "east"});
    CHECK(redis({"PARLEY.LEVEL READ " + level + " WRITE " + level, "SET r/k v", "GET r/k"}) == "v");
  }
  expect("unavailable", {.key = "k", .dc = "west"});
  expect("unavailable", {.key = "k", .level = "2", .dc = "west"});
  expect("unavailable", {.verb = Verb::Add, .key = "n", .dc = "west"});
  expect("absent", {.key = "k", .keyspace = "far"});
  for (const char* command : {"GET r/k", "SET r/k v", "PARLEY.RANGE r/", "PARLEY.COUNT 0"})
    CHECK(says(redis({"PARLEY.LEVEL DC west", command}), "-UNAVAILABLE"));
  const auto http = [&](const std::string& rest) {
    return send_tcp(address(0), 7404, "GET /v1/db1" + rest + " HTTP/1.0\r\n\r\n", 30s).answer;
  };
  CHECK(says(http(":watch?dc=west"), "\"unavailable\""));
  CHECK(says(http(":range?prefix=r/&dc=west"), "\"unavailable\""));
  CHECK(says(http("/r/k?level=LOCAL_QUORUM"), "Parley-DC: east"));
  const auto db = client({0}, 20s);
  CHECK(db->get("k", read_at("EACH_QUORUM")).level == "each_quorum");
  for (const std::string word : {"ONE", "SERIAL"}) {
    const std::string level = "LOCAL_" + word, advice = word == "ONE" ? "use one," : "use serial,";
    CHECK(says(http("/k?level=" + level), advice));
    CHECK(says(redis({"PARLEY.LEVEL READ " + level}), advice));
    CHECK(says(cli(0, {"get", "k", "-c", level}).err, advice));
    CHECK(says(cli(0, {"shell"}, "CONSISTENCY " + level + "\n").err, advice));
    CHECK(says(db->get("k", read_at(level)).error.value_or(Error{}).message, advice));
  }
}

void TwoCentres::check_routing() {
  CHECK(client_in("", {kWest, 0})->get("k", read_at("one")).dc == "west");
  const auto db = client_in("east", {kWest});
  CHECK(db->get("k", read_at("one", "single")).dc == "east");
  CHECK(db->put("k", "v", write_at("quorum", "far")).dc == "east");
  CHECK(says(
      client_in("eats", {0})->get("k", read_at("local_quorum")).error.value_or(Error{}).message,
      "eats"));
  CHECK(redis({"SENTINEL REPLICAS local"}, kWest) == "[]");
  for (const char* command : {"SENTINEL MASTERS", "CLUSTER NODES", "CLUSTER SLOTS"}) {
    CHECK(says(redis({command}, kWest), address(kWest)));
    CHECK_FALSE(says(redis({command}), address(kWest)));
  }
  CHECK(redis({"PARLEY.LEVEL WRITE all", "SET r/k v", "WAIT 9 20000"}) == "2");
  CHECK(redis({"PARLEY.LEVEL WRITE quorum", "SET r/k v", "WAIT 2 20000"}) == "2");
  CHECK(redis({"INCR serial/n"}) == "1");
}

void TwoCentres::check_ports_in_cut() {
  const std::string written = "local_quorum east: east east east west";
  for (const Form form : {Form::Single, Form::Bulk}) {
    expect(written, {.verb = Verb::Put, .key = "cut", .form = form, .expiry = Expiry::after(1h)});
    expect(written, {.verb = Verb::Expire, .key = "cut", .expiry = Expiry::never()});
    expect(written, {.verb = Verb::Delete, .key = "cut", .form = form});
    expect("absent", {.key = "cut"});
  }
  for (const auto& entry : ports) {
    CAPTURE(entry.first);
    Port& port = *entry.second;
    RangeRequest all{{.prefix = entry.first + "/", .limit = 9}, false, "local_quorum"};
    CHECK(port.send_range(all).rows.size() == 3);
    all.deletes = true;
    CHECK(port.send_range(all).deleted == 3);
    CHECK(port.send({.verb = Verb::Add, .key = entry.first, .keyspace = kRangeKeyspace}).data ==
          "1");
  }
}

void TwoCentres::check_redis_in_cut() const {
  const std::pair<const char*, const char*> steps[] = {
      {"SET c/a 1 EX 999", "+OK"}, {"MSET c/b 2 c/c 3", "+OK"}, {"MGET c/a c/b", R"(["1","2"])"},
      {"PERSIST c/a", "1"},        {"EXPIRE c/b 999", "1"},     {"GETEX c/a EX 999", "1"},
      {"DEL c/b c/c", "2"},        {"KEYS c/*", R"(["c/a"])"},  {"HGETALL c/h", "[]"},
      {"PARLEY.ADD c/n 5", "5"},   {"PUBLISH news x", "0"},     {"PUBSUB NUMPAT", "0"},
      {"GET serial/n", "1"}};
  for (const auto& step : steps) {
    CAPTURE(step.first);
    CHECK(redis({step.first}) == step.second);
  }
  std::string cursor = "0";
  int count = 0;
  do {
    const Json page = Json::parse(redis({"PARLEY.COUNT " + cursor + " MATCH c/*"}));
    cursor = page.at(0).get<std::string>();
    count += page.at(1).get<int>();
  } while (cursor != "0");
  CHECK(count == 2);
  CHECK(redis({"SET c/a 2", "WAIT 2 20000"}) == "2");
  CHECK(says(redis({"SET serial/n 7"}), "written=no"));
}

void TwoCentres::check_library_in_cut(client::Client& db) const {
  client::Watch watch(db, {.prefix = "w/", .keyspace = kRangeKeyspace});
  REQUIRE(watch.next().ok());
  const auto append = [](const std::vector<Bytes>& old) {
    return old.empty() ? "a" : old[0] + "b";
  };
  for (int i = 0; i < 2; ++i)
    CHECK_FALSE(db.update("w/k", append, write_at("", kRangeKeyspace)).error);
  CHECK(eventually(20s, [&] {
    const auto page = watch.next(1s);
    return page && !page->events.empty() && page->events.back().values.at(0).value == "ab";
  }));
}

void TwoCentres::check_loss_of_west() {
  const auto running = client_in("", {kWest, 0});
  REQUIRE(running->get("k", read_at("local_quorum")).dc == "west");
  kill9(kWest);
  const auto fresh = client_in("", {kWest, 0});
  for (client::Client* db : {running.get(), fresh.get()}) {
    const auto refused = db->get("k", read_at("", kRangeKeyspace));
    CHECK(says(refused.error.value_or(Error{}).message, "west"));
    CHECK(db->put("k", "v", write_at("local_quorum")).outcome == client::Outcome::NotWritten);
    CHECK(db->put("k", "v", write_at("quorum")).dc == "east");
    CHECK_FALSE(client::Watch(*db, {.keyspace = kRangeKeyspace, .timeout = 200ms}).next().ok());
  }
  REQUIRE(wait_settled(60s));
  expect("unavailable", {.key = "k", .level = "each_quorum"});
  CHECK(says(redis({"WATCH c/a"}), "-UNAVAILABLE"));
  CHECK(says(redis({"INCR c/i"}), "-UNAVAILABLE written=no"));
  kill9(1);
  CHECK(client_in("", {1, 0})->put("k", "v", write_at("local_quorum")).outcome ==
        client::Outcome::Ok);
}

TEST_CASE(
    "ports: local levels work alike, and clients keep to their centre (whole, cut and lost)") {
  TwoCentres cluster;
  cluster.check_levels();
  cluster.check_routing();
  const auto db = cluster.client_in("", {0, TwoCentres::kWest});
  cluster.order({"fault", "partition", "east", "/", "west"});
  cluster.check_redis_in_cut();
  cluster.check_ports_in_cut();
  cluster.check_library_in_cut(*db);
  cluster.check_loss_of_west();
}

}  // namespace
}  // namespace parley::process_test
