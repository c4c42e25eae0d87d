// The programs in examples/ do what docs/use/examples.md says of them. Those in Go, Java and
// Node.js are tested in tests/python/http_examples_test.py.
#include <sstream>

#include "tests/paths.h"
#include "tests/process/expected.h"
#include "tests/process/secured_cluster.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

bool has_program(const std::string& command) {
  if (local::run({"sh", "-c", command + " >/dev/null 2>&1"}).exit_code == 0) return true;
  report_skip("this fails: " + command);
  return false;
}

std::string example(const std::string& name) { return source_dir() + "/examples/" + name; }

struct Served {
  Served() : cluster(options()) { REQUIRE(cluster.start()); }
  static LocalClusterOptions options() {
    LocalClusterOptions out;
    out.nodes = 3;
    out.flags = {"--redis-port", "7403"};
    return out;
  }
  std::string url(std::size_t i, const std::string& key) const {
    return "http://" + cluster.address(i) + ":7404/v1/default/" + key;
  }
  std::string value(const std::string& key) {
    return cluster.cli(0, {"get", key, "-c", "all", "-o", "raw"}).out;
  }
  LocalCluster cluster;
};

std::string run(const std::vector<std::string>& words) {
  const RunResult result = local::run(words, {}, std::chrono::seconds(60));
  INFO(result.out << result.err);
  CHECK(result.exit_code == 0);
  return result.out;
}

struct Secured {
  Secured() {
    cluster.start();
    login = cluster.add_user("app", "--write default");
  }
  // Runs a program on a new key, whose URL follows `words`, and returns the key's value.
  std::string written_by(std::vector<std::string> words,
                         const std::vector<std::string>& arguments) {
    const std::string key = "key" + std::to_string(++keys);
    words.insert(words.begin(), {"env", "no_proxy=*", "PARLEY_PASSWORD=" + login.password,
                                 "PARLEY_CA_FILE=" + login.ca_file});
    words.push_back("https://" + cluster.nodes().address(0) + ":7404/v1/default/" + key);
    words.insert(words.end(), arguments.begin(), arguments.end());
    run(words);
    return cluster.ok("as app get -o raw " + key);
  }
  SecuredCluster cluster{1};
  client::Credentials login;
  int keys = 0;
};

TEST_CASE("examples: redis-py misses no visitor, however many come at once", "[examples]") {
  if (!has_program("/usr/bin/python3 -c 'import redis'")) return;
  Served served;
  const auto visit = [&](std::size_t i, const std::string& name) {
    return "/usr/bin/python3 " + example("visits.py") + " redis://" + served.cluster.address(i) +
           ":7403 " + name;
  };
  CHECK(run({"sh", "-c", visit(0, "ann")}) == "visitors: 1\nann\n");
  std::string together;
  for (std::size_t i = 0; i < 8; ++i) together += visit(i % 3, "guest" + std::to_string(i)) + " & ";
  run({"sh", "-c", together + "wait"});
  CHECK(run({"sh", "-c", visit(1, "zoe")}) ==
        "visitors: 10\nann guest0 guest1 guest2 guest3 guest4 guest5 guest6 guest7 zoe\n");

  Secured secured;
  const std::string url = "rediss://:" + secured.login.password + "@" +
                          secured.cluster.nodes().address(0) +
                          ":7403?ssl_check_hostname=true&ssl_ca_certs=" + secured.login.ca_file;
  CHECK(run({"/usr/bin/python3", example("visits.py"), url, "ann"}) == "visitors: 1\nann\n");
}

TEST_CASE("examples: curl saves what parley imports", "[examples]") {
  if (!has_program("curl --version")) return;
  Served served;
  Expected expected;
  write_all(*served.cluster.client({}, 20s), "k", 2500, "value ", expected);
  const std::string url = "http://" + served.cluster.address(0) + ":7404/v1/default";
  const std::string saved = run({"sh", example("save.sh"), url});
  const auto taken = served.cluster.cli(1, {"import", "-"}, saved);
  INFO(taken.err);
  CHECK(taken.exit_code == 0);
  CHECK(says(taken.err, "0 written, 2500 were there already"));
}

TEST_CASE("examples: Python extends a note, stores a payment once and joins lists", "[examples]") {
  if (!has_program("python3 --version")) return;
  Served served;
  CHECK(run({"python3", example("note.py"), served.url(0, "note"), "one"}) == "one\n");
  CHECK(run({"python3", example("note.py"), served.url(1, "note"), "two"}) == "one\ntwo\n");
  CHECK(served.value("note") == "one\ntwo\n");

  const auto pay = [&](std::size_t i, const std::string& value) {
    return local::run({"python3", example("payment.py"), served.url(i, "payment?level=all"), value,
                       "7d0a3f52-5f0e-4b61-9d0e-0b3f5a1c2d3e"});
  };
  for (std::size_t i = 0; i < 3; ++i) CHECK(pay(i, "10 EUR").out == "stored\n");
  CHECK(says(pay(0, "99 EUR").err, "refused"));
  CHECK(served.value("payment") == "10 EUR");

  const auto client = served.cluster.client({}, 20s);
  for (const char* list : {R"(["a"])", R"(["b"])"}) REQUIRE_FALSE(client->put("list", list).error);
  CHECK(run({"python3", example("shared_list.py"), served.url(2, "list"), "c"}) == "a b c\n");
  CHECK(served.value("list") == R"(["a", "b", "c"])");

  Secured secured;
  CHECK(secured.written_by({"python3", example("note.py")}, {"one"}) == "one\n");
  CHECK(secured.written_by({"python3", example("shared_list.py")}, {"a"}) == R"(["a"])");
  CHECK(secured.written_by({"python3", example("payment.py")}, {"1", to_text(OpId{{1}})}) == "1");
}

// The lines of `parley export`, without the order of keys and of siblings.
std::multiset<std::string> rows_of(LocalCluster& cluster) {
  const RunResult exported = cluster.cli(0, {"export", "-"});
  REQUIRE(exported.exit_code == 0);
  std::multiset<std::string> rows;
  std::istringstream lines(exported.out);
  for (std::string line; std::getline(lines, line);) {
    Json row = Json::parse(line);
    if (row.contains("values")) {
      std::multiset<std::string> values;
      for (const Json& value : row["values"]) values.insert(value.dump());
      row["values"] = values;
    }
    rows.insert(row.dump());
  }
  return rows;
}

// The shell commands find the address of a node in $1.
void check_round_trip(const std::string& save, const std::string& load) {
  Served from;
  const auto client = from.cluster.client({}, 20s);
  Expected expected;
  write_all(*client, "k", 1100, "value ", expected);  // more than a page or a batch
  std::string all_bytes;
  for (int i = 0; i < 256; ++i) all_bytes += static_cast<char>(i);
  const std::vector<std::pair<std::string, std::string>> unusual = {
      {all_bytes, all_bytes},
      {"empty", ""},
      {"a/../b?c+d%20 \xc3\xa4\n", all_bytes.substr(0, 128)},
      {"large", std::string(1_MiB, '\xff')},
      {"several", "a"},
      {"several", ""},
      {"several", all_bytes}};
  for (const auto& one : unusual) REQUIRE_FALSE(client->put(one.first, one.second).error);
  const auto rows = rows_of(from.cluster);
  REQUIRE(rows.size() == 1105);

  const local::ScratchDirectory folder;
  const std::string file = folder.path() + "/all.jsonl";
  run({"sh", "-c", save + " > \"$2\"", "sh", from.cluster.address(0), file});
  LocalCluster to({.nodes = 1, .flags = Served::options().flags});
  REQUIRE(to.start());
  // What an interrupted import may leave.
  for (const char* value : {"a", ""})
    REQUIRE_FALSE(to.client({}, 20s)->put("several", value).error);
  run({"sh", "-c", load + " < \"$2\"", "sh", to.address(0), file});
  CHECK((rows_of(to) == rows));
  CHECK(to.cli(0, {"import", file}).exit_code == 0);  // it finds no other value anywhere
}

TEST_CASE("examples: HTTP copies all keys to another cluster (any bytes, siblings)", "[examples]") {
  if (!has_program("curl --version")) return;
  const std::string url = " http://$1:7404/v1/default";
  check_round_trip("sh " + example("save.sh") + url, "sh " + example("load.sh") + url);
}

TEST_CASE("examples: redis-py copies all keys to another cluster (any bytes, siblings)",
          "[examples]") {
  if (!has_program("/usr/bin/python3 -c 'import redis'")) return;
  const std::string python = "/usr/bin/python3 ", url = " redis://$1:7403";
  check_round_trip(python + example("redis_save.py") + url,
                   python + example("redis_load.py") + url);
}

}  // namespace
