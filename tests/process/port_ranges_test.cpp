// Ranges and listings of a keyspace with a separator mean the same on every port.
#include <map>

#include "base/random.h"
#include "tests/paths.h"
#include "tests/process/expected.h"
#include "tests/process/ports.h"

namespace parley::process_test {
namespace {

using Siblings = std::multiset<Bytes>;
using Rows = std::vector<std::pair<Bytes, Siblings>>;

struct SortedNode : LocalCluster {
  SortedNode() : LocalCluster({.nodes = 1, .flags = {"--redis-port", "7403", "--redis-compat"}}) {
    REQUIRE(start());
    REQUIRE(cli(0, {"keyspace", "create", kRangeKeyspace, "--separator", "/", "--timeout", "20s"})
                .exit_code == 0);
    db = client({0}, 20s);
  }
  void put(const std::vector<client::PutItem>& items) const {
    for (const auto& result : db->put_batch(items, write_at("all", kRangeKeyspace)))
      REQUIRE_FALSE(result.error);
  }
  std::unique_ptr<client::Client> db;
};

Rows rows_of(const std::vector<client::ScannedKey>& listed) {
  Rows out;
  for (const auto& row : listed) {
    Siblings& values = out.emplace_back(row.key, Siblings()).second;
    for (const auto& one : row.values) values.insert(one.value);
  }
  return out;
}

RangeAnswer all_pages(RangePort& port, RangeRequest request) {
  RangeAnswer all{"ok"};
  do {
    const RangeAnswer page = port.send_range(request);
    REQUIRE(page.outcome == "ok");
    REQUIRE(page.rows.size() + page.deleted <= request.range.limit);
    REQUIRE((page.next.empty() || page.next != request.range.after));
    all.rows.insert(all.rows.end(), page.rows.begin(), page.rows.end());
    all.deleted += page.deleted;
    request.range.after = page.next;
  } while (!request.range.after.empty());
  return all;
}

void check_random_ranges(const SortedNode& node, RangePort& port, const Bytes& prefix) {
  Random random(std::uint64_t{1});
  const auto key = [&](std::uint64_t from, std::uint64_t count) {
    return prefix + std::to_string(from + random.below(count));
  };
  std::map<Bytes, Siblings> model;
  for (int step = 0; step < 16; ++step) {
    CAPTURE(step);
    std::vector<client::PutItem> items;
    for (int i = 0; i < 6; ++i) {
      const Bytes value = std::to_string(10 * step + i);
      items.push_back({key(10, 20), value, {}});
      model[items.back().key].insert(value);
    }
    node.put(items);
    client::Range range{prefix};
    if (random.below(3) > 0) range.from = key(10, 10);
    if (random.below(3) > 0) range.to = key(20, 10);
    range.reverse = random.below(2) == 0;
    range.limit = static_cast<std::uint32_t>(2 + random.below(5));
    const auto first = model.lower_bound(range.from);
    const auto end = range.to.empty() ? model.end() : model.lower_bound(range.to);
    Rows expected(first, end);
    if (range.reverse) std::ranges::reverse(expected);
    if (step % 4 == 3) {
      REQUIRE(all_pages(port, {range, true}).deleted == expected.size());
      model.erase(first, end);
      continue;
    }
    const auto rows = all_pages(port, {range}).rows;
    REQUIRE(rows_of(rows) == expected);
    if (rows.empty()) continue;
    node.put({{rows[0].key, "merged", rows[0].context}});
    model[rows[0].key] = {"merged"};
  }
  for (const bool deletes : {false, true}) {
    CHECK(port.send_range({{.prefix = "ann", .limit = 9}, deletes}).outcome == "invalidargument");
    CHECK(port.send_range({{.prefix = prefix, .limit = 9}, deletes, "7"}).outcome ==
          "invalidargument");
  }
  CHECK(rows_of(all_pages(port, {{.prefix = prefix, .limit = 99}}).rows) ==
        Rows(model.begin(), model.end()));
}

TEST_CASE("ports: random ranges read and delete what a sorted map does") {
  SortedNode node;
  for (const std::string name : {"capnp", "library", "http", "cli", "redis"}) {
    CAPTURE(name);
    const auto port = name == "redis" ? open_redis_port(node) : open_port(name, node);
    check_random_ranges(node, *port, name + "/");
  }
}

TEST_CASE("ports: listings have each row once (a partition is larger than a page)") {
  const SortedNode node;
  std::vector<client::PutItem> items;
  std::multiset<Bytes> keys, scanned;
  for (int i = 0; i < 1100; ++i) {
    items.push_back({(i < 50 ? std::to_string(i % 9) : "ann") + "/" + std::to_string(i), "v", {}});
    keys.insert(items.back().key);
  }
  node.put(items);
  const auto each_page = [&](const std::string& command, const std::string& options, auto take) {
    std::string cursor = "0";
    do {
      const Json page = ask_redis(node, command + " " + cursor + " " + options);
      INFO(page);
      REQUIRE((page.at(0) == "0" || page[0] != cursor));
      cursor = page[0];
      take(page.at(1));
    } while (cursor != "0");
  };
  each_page("SCAN", "",
            [&](const std::vector<Bytes>& page) { scanned.insert(page.begin(), page.end()); });
  CHECK(scanned == keys);
  CHECK(ask_redis(node, "KEYS *").get<std::multiset<Bytes>>() == keys);
  CHECK(ask_redis(node, "DBSIZE") == 1100);
  std::size_t count = 0;
  each_page("SCAN", "MATCH ann/*7", [&](const Json& page) { count += page.size(); });
  CHECK(std::exchange(count, 0) == 105);
  each_page("PARLEY.COUNT", "", [&](std::size_t page) { count += page; });
  CHECK(count == 1100);

  std::string exported;
  each_page("PARLEY.EXPORT", "COUNT 300", [&](const std::string& page) { exported += page; });
  CHECK(std::ranges::count(exported, '\n') == 1100);
  const std::string url = "http://" + node.address(0) + ":7404/v1/" + kRangeKeyspace;
  CHECK((local::run({"sh", source_dir() + "/examples/save.sh", url}).out == exported));

  CHECK(ask_redis(node, "FLUSHDB") == "+OK");
  CHECK(ask_redis(node, "HSET ann/1 name Ann") == 1);
  CHECK(ask_redis(node, "PARLEY.ADD ann/2 5") == 5);
  CHECK(ask_redis(node, "PARLEY.RANGE ann/ NOVALUES").dump() == R"(["0",["ann/1","ann/2"]])");
  const Json rows = ask_redis(node, "PARLEY.RANGE ann/").at(1);
  CHECK(rows.at(0).at(2).dump() == R"(["name","Ann"])");
  CHECK(rows.at(1).at(2) == 5);
  CHECK(ask_redis(node, "PARLEY.DELRANGE ann/").dump() == R"(["0",2])");
  CHECK(ask_redis(node, "PARLEY.RANGE ann/ COUNTONLY").dump() == R"(["0",0])");
}

}  // namespace
}  // namespace parley::process_test
