// Ranges, and scans of a keyspace with a separator, on five nodes.
#include "tests/unit/replication/range_cluster.h"

#include "replication/version/cleared.h"
#include "replication/version/context_token.h"
#include "storage/forwarding_store.h"

namespace parley::replication::test {
namespace {

using runtime::Verb;

TEST_CASE_METHOD(RangeCluster, "range: gives the rows of a model (random bounds, replicas differ)",
                 "[range]") {
  Random random(5);
  const auto pick = [&](std::size_t count) { return random.next() % count; };
  const auto any_key = [&](std::size_t max_size) {
    Bytes key = "k/";
    for (auto left = pick(max_size + 1); left > 0; --left)
      key += ByteView("\0ab\xff\xff", 5)[pick(5)];
    return key;
  };
  for (const char* neighbour : {"k", "k0", "k./a", "l/a"})
    hold_at_owners(neighbour, version(1, "v"));
  std::map<Bytes, bool> model;
  std::uint64_t counter = 0;
  for (int round = 0; round < 120; ++round) {
    for (int i = 0; i < 3; ++i) {
      const Bytes key = any_key(4);
      model[key] = pick(2) == 0;
      const Bytes set = version(++counter, model[key] ? std::optional<Bytes>("v") : std::nullopt);
      const std::size_t missed = pick(3);
      for (const std::size_t step : {1U, 2U}) hold(own[(missed + step) % 3], key, set);
    }
    KeyRange bounds{pick(2) == 0 ? any_key(2) : "", pick(2) == 0 ? any_key(3) : "", pick(2) == 0};
    if (!bounds.to.empty() && bounds.to < bounds.from) std::swap(bounds.from, bounds.to);
    ScanRequest wanted = range(1 + pick(5), bounds);
    wanted.filter.prefix = any_key(1);
    if (pick(2) == 0) wanted.wants = ScanWants::Keys;
    Keys expected;
    for (const auto& [key, is_live] : model) {
      if (is_live && key.starts_with(wanted.filter.prefix) && key >= bounds.from &&
          (bounds.to.empty() || key < bounds.to))
        expected.push_back(key);
    }
    if (bounds.is_reverse) std::ranges::reverse(expected);
    INFO(round);
    REQUIRE(all_pages(wanted) == expected);
  }
}

TEST_CASE("range: values and contexts are those of a get (every kind of row)", "[range]") {
  const bool last_writer = GENERATE(false, true);
  RangeCluster c(last_writer);
  for (const char* key : {"k/plain", "k/siblings", "k/siblings"}) c.put(c.own[0], key, "v", "all");
  c.put(c.own[1], "k/replaced", "", "all", c.put(c.own[0], "k/replaced", "old", "all").context);
  for (const std::int64_t millis : {100, 100'000}) {
    WriteRequest expiring = c.request("k/ttl" + std::to_string(millis), "v", "all");
    expiring.expiry = {Expiry::Kind::After, millis};
    REQUIRE(c.write(c.own[0], expiring).outcome == Outcome::Ok);
  }
  c.command("k/serial", {"INCR"});
  c.command("k/sum", last_writer ? Command{"HSET", "f", "v"} : Command{"ADD", "5"});
  c.world.run_for(1s);
  ScanRequest wanted = c.range(10, {}, "serial");
  const ScanReply page = c.page(c.other, wanted);
  CHECK(page.level == *parse_level("quorum"));
  CHECK(page.skipped == 1);
  REQUIRE(page.rows.size() == 6);
  for (const ScannedKey& row : page.rows) {
    INFO(row.key);
    const ReadReply got = c.get(c.other, row.key, "quorum");
    const auto fields = [](const ReadValue& v) {
      return std::tie(v.value, v.version, v.expires, v.type);
    };
    CHECK(std::ranges::equal(row.values, got.values, {}, fields, fields));
    const auto opened = [&](ByteView token) {
      CausalContext context = *open_context(c.base.cluster_key, c.keyspace(), row.key, token);
      const ClearedPtr cleared = std::exchange(context.cleared, nullptr);
      return std::pair(context, cleared ? cleared->encode() : Bytes());
    };
    CHECK(opened(row.context) == opened(got.context));
    CHECK(row.is_serial == got.is_serial);
  }
  wanted.wants = ScanWants::Count;
  CHECK(c.page(c.other, wanted).count == 6);
}

TEST_CASE_METHOD(RangeCluster, "range: only its leader lets a serial row expire", "[range]") {
  command("k/lease", {"INCR"});
  command("k/lease", {"PEXPIRE", "500"});
  ScanRequest wanted = range(10);
  wanted.wants = GENERATE(ScanWants::Keys, ScanWants::Values);
  CHECK(page(other, wanted).count == 1);
  world.run_for(600ms);
  calls(other, Verb::Lead);
  CHECK(page(other, wanted).skipped == 1);
  CHECK(calls(other, Verb::Lead) == 1);
}

TEST_CASE_METHOD(RangeCluster, "range: tombstones take few rounds, and never look like the end",
                 "[range]") {
  fill(250, std::nullopt);
  hold_at_owners(row(250), version(1, "v"));
  for (const char* level : {"one", "quorum"}) {
    const ScanReply reply = page(other, range(1, {}, level));
    CHECK(reply.count == 1);
    CHECK(reply.skipped == 250);
    CHECK(reply.is_last());
    CHECK(calls(other, Verb::ListRows) == 8 * static_cast<int>(reply.required));
  }
  for (const std::size_t owner : own) delay(owner, Verb::ListRows, 100ms);
  const ScanReply slow = page(other, range(1));
  CHECK(slow.rows.empty());
  CHECK(slow.after == row(slow.skipped - 1));
  CHECK(all_pages(range(1)) == Keys{row(250)});
}

TEST_CASE_METHOD(RangeCluster, "range: reads differing rows only within its limit", "[range]") {
  for (std::size_t i = 0; i < 30; ++i) hold(own[i % 3], row(i), version(1, "v"));
  const ScanReply reply = page(other, range(5, {}, "all"));
  CHECK(reply.count == 5);
  CHECK(reply.after == row(4));
  CHECK(calls(other, Verb::ReadCopy) == 5 * 3);
  const std::string metrics = nodes[other].metrics->render();
  for (const char* line : {"range_rows_total 5\n", "range_row_reads_total 5\n", "op=\"range\""})
    CHECK(metrics.find(line) != std::string::npos);
  page(other, range(5, {}, "all"));
  CHECK(calls(other, Verb::ReadCopy) == 0);
}

TEST_CASE_METHOD(RangeCluster, "range: a row that cannot be read ends the page, and fails the next",
                 "[range]") {
  const Keys keys = fill(5);
  damage(own[0], row(2));
  CHECK(all_pages(range(3)) == keys);
  CHECK(page(own[0], range(9, {}, "one")).count == 5);
  SECTION("all copies are damaged") {
    for (const std::size_t owner : own) damage(owner, row(2));
  }
  SECTION("its read gets no answer") {
    for (const std::size_t owner : own) {
      hold(owner, row(2), version(owner + 1, "v"));
      refuse(owner, Verb::ReadCopy, std::nullopt);
    }
  }
  for (const bool is_reverse : {false, true}) {
    ScanRequest wanted = range(9, {.is_reverse = is_reverse});
    const ScanReply before = page(other, wanted);
    CHECK(before.count == 2);
    CHECK(before.after == row(is_reverse ? 3 : 1));
    wanted.after = before.after;
    CHECK(page(other, wanted).outcome == Outcome::NotWritten);
    wanted.after = row(2);
    CHECK(page(other, wanted).count == 2);
  }
}

TEST_CASE_METHOD(RangeCluster, "range: hedges as early as a get, and needs its level", "[range]") {
  const Keys keys = fill(5);
  refuse(own[0], Verb::ListRows, std::nullopt);
  const Instant begun = world.now();
  CHECK(page(other, range(9)).count == 5);
  CHECK(world.now() - begun < 2 * options.read_hedge());
  down(own[0]);
  CHECK(all_pages(range(2)) == keys);
  down(own[1]);
  CHECK(page(other, range(9)).error.value_or(Error{}).code == ErrorCode::Unavailable);
  CHECK(all_pages(range(2, {}, "any")) == keys);
}

// Its first scan takes 25 ms, which is just less than the pause before a hedge.
struct ColdStore final : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  void scan(storage::RecordScan request,
            storage::Completion<std::vector<storage::ListedRecord>> done) override {
    if (loop == nullptr) return ForwardingStore::scan(std::move(request), std::move(done));
    runtime::Loop& slow = *std::exchange(loop, nullptr);
    slow.start_timer(slow.now() + 25ms, [this, request, done] { scan(request, done); });
  }
  runtime::Loop* loop = nullptr;
};

TEST_CASE_METHOD(RangeCluster, "range: a replica that is asked for a sum has its full time",
                 "[range]") {
  fill(5);
  auto& node = nodes[own[0]];
  node.store->put_behind<ColdStore>();
  restart_all();
  dynamic_cast<ColdStore&>(node.store->get()).loop = &node.host->loop();
  for (const std::size_t peer : {own[1], own[2]}) delay(peer, Verb::ListRows, 10ms);
  node.rpc->calls.clear();
  const Instant begun = world.now();
  CHECK(page(own[0], range(9)).count == 5);
  CHECK(world.now() - begun > options.read_hedge());
  CHECK(node.rpc->calls[Verb::ListRows] == 1);
}

TEST_CASE_METHOD(RangeCluster,
                 "range: an owner that loses the partition while it lists does not count",
                 "[range]") {
  for (const std::size_t holder : {own[1], own[2], others("k")[0], others("k")[1]})
    hold(holder, row(0), version(1, "v"));
  std::optional<std::uint64_t> count;
  coordinator(own[0]).scan(range(9, {}, "one"),
                           [&](const ScanReply& reply) { count = reply.count; });
  nodes[own[0]].host->loop().post([&] {
    const auto fewer = ring_without(own[0]);
    for (std::size_t i = 0; i < nodes.size(); ++i) publish_to(i, fewer);
  });
  REQUIRE(world.run_until([&] { return count.has_value(); }, 3s));
  CHECK(count == 1U);
}

TEST_CASE_METHOD(RangeCluster, "range: many at once wait, and none is refused", "[range]") {
  const bool is_large = GENERATE(false, true);
  REQUIRE(options.max_loaded_bytes.set(16_MiB).ok());
  restart_all();
  const Keys keys = fill(6, Bytes(is_large ? 300'000 : 1, 'v'));
  CHECK(all_pages(range(6)) == keys);
  const std::size_t ranges = is_large ? 20 : 200;
  std::vector<std::uint64_t> counts;
  for (std::size_t i = 0; i < ranges; ++i) {
    coordinator(i % 4 == 0 ? other : own[0]).scan(range(6), [&](const ScanReply& reply) {
      counts.push_back(reply.count);
    });
  }
  REQUIRE(world.run_until([&] { return counts.size() == ranges; }, 3s));
  CHECK(counts == std::vector<std::uint64_t>(ranges, is_large ? 4 : 6));
}

TEST_CASE_METHOD(RangeCluster, "scan: pages end inside partitions, and a prefix asks only one",
                 "[range]") {
  const Keys rows = fill(12);
  Keys all = rows;
  for (const char* key : {"k", "a/1", "a/2", "b", "/"})
    hold_at_owners(all.emplace_back(key), version(1, "v"));
  hold_at_owners("k/1003x", version(1, std::nullopt));
  std::ranges::sort(all, {}, [this](const Bytes& key) { return record_key(key); });
  ScanRequest scan = range(5, {}, GENERATE("one", "quorum"));
  scan.range.reset();
  CHECK(all_pages(scan) == rows);

  ScanRequest count = scan;
  count.wants = ScanWants::Count;
  count.rows_most = SIZE_MAX;
  const Token token = record_key("k/").token;
  for (const Token only : {token - 1, token, token + 1}) {
    count.from = count.last = only;
    const ScanReply reply = page(other, count);
    CHECK(reply.count == (only == token ? 12 : 0));
    CHECK(reply.next == only + 1);
  }
  calls(other, Verb::ListRows);
  const ScanReply first = page(other, scan);
  CHECK(calls(other, Verb::ListRows) <= 2 * static_cast<int>(first.required));

  scan.filter = {};
  CHECK(all_pages(scan) == all);
  scan.filter.pattern = "k*1";
  scan.rows_most = 1;
  CHECK(all_pages(scan) == Keys{row(1), row(11)});
}

}  // namespace
}  // namespace parley::replication::test
