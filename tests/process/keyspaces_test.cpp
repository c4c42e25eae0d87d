// Keyspaces as an operator meets them: `parley keyspace`, and changes of a cluster that has
// several.
#include <filesystem>
#include <future>

#include "base/text.h"
#include "tests/process/load.h"
#include "tests/process/shrinking.h"

namespace parley::process_test {
namespace {

struct KeyspaceCluster : Shrinking {
  using Shrinking::Shrinking;

  RunResult run(const std::string& line, int exit_code = 0, std::size_t node = 0,
                const std::string& input = {}) {
    RunResult result = cli(node, split_list(line + " --timeout 60s"), input);
    INFO(line << "\n" << result.out << result.err);
    REQUIRE(result.exit_code == exit_code);
    return result;
  }
  Json json(const std::string& line, std::size_t node = 0) {
    return Json::parse(run(line + " -o json", 0, node).out);
  }
  // Also waits until all nodes that run have heard of it.
  RunResult edit(const std::string& line) {
    RunResult result = run("keyspace " + line);
    REQUIRE(eventually(20s, [&] { return json("status").at("views_agree") == true; }));
    return result;
  }
  void fill(const std::string& keyspace) {
    write_all(*client({0}, 20s), "key-", 300, keyspace, expected[keyspace], keyspace);
  }
  void check_data(std::size_t node, const std::string& level = "quorum") {
    for (const auto& one : expected) {
      INFO(one.first);
      CHECK(count_wrong(*client({node}, 20s, false), one.second, level, one.first) == 0);
    }
  }
  void lose(std::size_t node, const std::string& status = "DN") {
    kill9(node);
    REQUIRE(eventually(30s, [&] { return status_of(0, node) == status; }));
  }

  std::map<std::string, Expected> expected;
};

TEST_CASE("keyspaces: keys are kept apart, truncated, dropped and brought back", "[keyspaces]") {
  KeyspaceCluster cluster(1, 1);
  const std::string create = "create carts --rf 5 --conflicts lww --ttl 30d --read one";
  CHECK(says(cluster.edit(create).err, "1 of its 5 copies"));
  CHECK(says(cluster.edit(create).out, "carts     5   lww   one   quorum  30d"));
  cluster.run("keyspace create carts", 6);
  cluster.run("put k plain");
  cluster.run("put k cart -k carts");
  cluster.run("put kept v -k carts --ttl never");
  CHECK(cluster.json("ttl k -k carts").at("ttl_ms") > 29 * 86'400'000LL);
  CHECK(cluster.run("ttl kept -k carts").out == "never\n");
  for (int i = 0; i < 2; ++i) cluster.run("import - -k carts", 0, 0, R"({"key":"i","value":"v"})");
  CHECK(cluster.run("ttl i -k carts").out != "never\n");

  cluster.run("shell -k carts", 0, 0, "get k\nkeyspace truncate carts\nput k later\n");
  CHECK(cluster.run("count -k carts").out == "1\n");
  cluster.run("keyspace undrop carts", 6);
  cluster.edit("undrop carts --as saved");
  CHECK(cluster.run("get k -k saved").out == "cart");
  cluster.edit("drop carts --yes");
  cluster.run("get k -k carts", 2);
  CHECK(cluster.run("redis-compat").out == "off\n");
  cluster.run("redis-compat on");

  cluster.kill9(0);
  cluster.launch(0);
  REQUIRE(cluster.wait_ready(0));
  CHECK(cluster.run("redis-compat").out == "on\n");
  CHECK(cluster.json("keyspace list").at("trash").at(0).at("keyspace") == "carts");
  cluster.edit("undrop carts");
  CHECK(cluster.run("get k -k carts").out == "later");
  CHECK(cluster.json("keyspace alter carts --ttl never").at("ttl_ms").is_null());
  CHECK(cluster.json("keyspace alter carts --feed 2MiB").at("feed_bytes") == 2 << 20);
  CHECK(cluster.json("keyspace alter carts --feed off").at("feed_bytes").is_null());
  cluster.edit("drop saved --yes");
  cluster.edit("erase saved --yes");

  const Json before = cluster.json("keyspace list");
  for (const char* wrong : {"create Big",
                            "create status",
                            "create system",
                            "create x --rf 0",
                            "create x --rf 8",
                            "create x --rf many",
                            "create x --ttl 0s",
                            "create x --conflicts crdt",
                            "create x --read 4",
                            "create x --read 65521",
                            "create x --feed 64",
                            "alter carts",
                            "alter carts --conflicts siblings",
                            "alter x --rf 2",
                            "truncate",
                            "truncate x",
                            "drop carts",
                            "drop default --yes",
                            "undrop saved",
                            "erase carts --yes"}) {
    CHECK(std::ranges::count(cluster.run(std::string("keyspace ") + wrong, 2).err, '\n') == 1);
  }
  for (const char* wrong : {"redis-compat maybe", "status -k x", "ring -k x"})
    cluster.run(wrong, 2);
  CHECK(cluster.cli(0, {"keyspace", "truncate", ""}).exit_code == 2);
  CHECK(cluster.json("keyspace list") == before);
  CHECK(cluster.run("get k").out == "plain");
}

TEST_CASE("keyspaces: racing creations have one winner, and a minority has none", "[keyspaces]") {
  KeyspaceCluster cluster(3, 3);
  for (const char* name : {"a", "b", "c"}) {
    std::array<std::future<Result<client::KeyspaceInfo>>, 3> racers;
    for (std::uint32_t i = 0; i < 3; ++i) {
      racers[i] = std::async(std::launch::async, [&, i] {
        return cluster.client({i}, 30s)->create_keyspace(name, {i + 1});
      });
    }
    std::multiset<std::string> outcomes;
    for (auto& racer : racers) {
      const auto made = racer.get();
      outcomes.insert(made ? "ok" : to_text(made.error().code));
    }
    CHECK(outcomes == std::multiset<std::string>{"ok", "exists", "exists"});
  }
  cluster.run("put k v -c all");
  cluster.lose(2);
  cluster.edit("create late");
  cluster.edit("truncate default");
  cluster.lose(1);
  cluster.run("keyspace create never", 4);
  cluster.run("keyspace truncate late", 4);
  cluster.run("put k v -k late -c one");
  for (const std::size_t node : {1U, 2U}) cluster.launch(node);
  REQUIRE(cluster.wait_settled());
  CHECK(cluster.run("keyspace list -o raw", 0, 2).out == "a\nb\nc\ndefault\nlate\n");
  CHECK(cluster.json("keyspace list", 2) == cluster.json("keyspace list"));
  cluster.run("get k -c all", 1, 2);
  CHECK(eventually(30s, [&] {
    return cluster.cli(2, {"inspect", "k", "-k", "late"}).exit_code == 0;
  }));
}

TEST_CASE("keyspaces: no acknowledged write is lost (the factor changes under load)",
          "[keyspaces]") {
  KeyspaceCluster cluster(5, 5);
  cluster.edit("create carts --rf 1");
  cluster.fill("carts");
  Load load(cluster.client({}, 20s), "", "carts");
  for (const std::size_t factor : {5U, 2U, 4U, 1U}) {
    const std::size_t then = load.done();
    REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
    const Json altered = cluster.json("keyspace alter carts --rf " + std::to_string(factor));
    CHECK(altered.at("replication_factor") == factor);
    CHECK(cluster.json("endpoints k -k carts").at("replicas").size() == factor);
    cluster.check_data(1, "one");
  }
  cluster.expected["carts"].merge(load.stop());
  INFO(load.why().substr(0, 4000));
  CHECK(load.failed() == 0);
  cluster.check_data(2);
  CHECK(cluster.json("status -k carts").at("nodes").at(0).at("owns") < 0.3);
}

TEST_CASE("keyspaces: a rebuild and a join bring each one, also from the trash", "[keyspaces]") {
  KeyspaceCluster cluster(4, 3);
  for (const char* line : {"create two --rf 2", "create five --rf 5", "create bin --rf 2"})
    cluster.edit(line);
  for (const char* name : {"default", "two", "five", "bin"}) cluster.fill(name);
  cluster.edit("drop bin --yes");
  cluster.kill9(2);
  std::filesystem::remove_all(cluster.data_dir(2));
  for (const std::size_t node : {2U, 3U}) {
    cluster.launch(node);
    REQUIRE(cluster.wait_ready(node, 60s));
  }
  REQUIRE(cluster.wait_settled());
  cluster.edit("undrop bin");
  for (const std::size_t node : {2U, 3U}) cluster.check_data(node, "one");
}

TEST_CASE("keyspaces: a change names the one that waits, and can be aborted", "[keyspaces]") {
  KeyspaceCluster cluster(5, 3);
  cluster.edit("create cache --rf 1");
  cluster.fill("cache");
  cluster.lose(2);
  CHECK(says(cluster.run("remove " + cluster.address(2)).err, "in 'cache': lost are"));
  const std::string waits = "'cache' waits for " + cluster.address(2);

  CHECK(says(cluster.edit("alter cache --rf 3 --no-wait").out, "1->3"));
  const std::string status = cluster.run("status").err;
  INFO(status);
  CHECK(says(status, "changes its factor from 1 to 3"));
  CHECK(says(status, waits));
  cluster.run("keyspace alter default --rf 2", 4);
  CHECK(cluster.run("topology abort").out == "the keyspace 'cache' keeps the factor 1\n");

  for (const std::size_t node : {3U, 4U}) cluster.launch(node);
  REQUIRE(
      eventually(30s, [&] { return cluster.json("topology status").at("changing").size() == 2; }));
  CHECK(eventually(20s, [&] { return says(cluster.run("topology status").err, waits); }));
  cluster.lose(4, "DJ");
  CHECK(says(cluster.run("topology abort").out, " do not join"));
  CHECK(cluster.process(3)->wait(30s) == 0);
  cluster.launch(2);
  REQUIRE(eventually(30s, [&] { return cluster.consists_of({0, 1, 2}); }));
  cluster.check_data(0);
}

}  // namespace
}  // namespace parley::process_test
