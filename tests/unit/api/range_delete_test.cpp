// Access::delete_range on five nodes, and its decider.
#include "api/kv/range_delete.h"

#include "tests/unit/api/kv_parts.h"
#include "tests/unit/replication/range_cluster.h"

namespace parley::replication::test {
namespace {

struct DeletingCluster : RangeCluster {
  using RangeCluster::RangeCluster;

  api::kv::RangeDeleted erase(
      const ScanRequest& wanted, const std::function<void()>& meanwhile = [] {}) {
    std::vector<api::kv::RangeDeleted> got;
    const auto plan = access.plan(*caller, "", api::kv::Operation::Write, options);
    access.delete_range(caller, *plan, wanted, [&](const auto& result) { got.push_back(result); });
    meanwhile();
    world.run_for(3s);
    REQUIRE(got.size() == 1);
    return got.front();
  }

  api::kv::Options options;
  api::ServeOptions serve;
  fake::KvParts parts{nodes[other].host->loop(), coordinator(other),
                      [this] { return nodes[other].view; }};
  api::kv::Access access{parts.world(serve), {}};
  api::kv::CallerPtr caller = std::make_shared<api::kv::Caller>();
};

TEST_CASE("range delete: removes every kind of row within its bounds and limit", "[range]") {
  const bool last_writer = GENERATE(false, true);
  DeletingCluster c(last_writer);
  for (const char* key : {"k/a", "k/b", "k/b", "k/z"}) c.put(c.own[0], key, "v", "all");
  for (const char* key : {"k/c", "k/d", "k/e"}) c.put(c.own[0], key, Bytes(600'000, 'v'), "all");
  c.command("k/serial", {"INCR"});
  c.command("k/sum", last_writer ? Command{"HSET", "f", "v"} : Command{"ADD", "5"});
  ScanRequest wanted = c.range(5, {"k/b", "k/z"});
  const auto first = c.erase(wanted);
  CHECK(first.deleted == 5);
  CHECK(first.next == "k/serial");
  wanted.after = first.next;
  const auto second = c.erase(wanted);
  CHECK(second.outcome == Outcome::Ok);
  CHECK(second.deleted == 1);
  CHECK(second.next.empty());
  CHECK(c.all_pages(c.range(9)) == RangeCluster::Keys{"k/a", "k/z"});
}

TEST_CASE_METHOD(DeletingCluster, "range delete: a write after the listing remains", "[range]") {
  fill(2);
  command("k/serial", {"INCR"});
  for (const std::size_t owner : own) delay(owner, runtime::Verb::ListRows, 300ms);
  const auto result = erase(range(9), [this] {
    world.run_for(100ms);
    put(own[0], row(1), "later", "all");
    command("k/serial", {"INCR"});
  });
  CHECK(result.deleted == 3);
  CHECK(text(row(0)).empty());
  CHECK(text(row(1)) == "later");
  CHECK(text("k/serial") == "2");
}

TEST_CASE_METHOD(DeletingCluster, "range delete: slow deletes end the page early, with a cursor",
                 "[range]") {
  const Keys keys = fill(40);
  for (const std::size_t owner : own) delay(owner, runtime::Verb::StoreCopy, 600ms);
  const auto result = erase(range(100));
  CHECK(result.outcome == Outcome::Ok);
  CHECK(result.next == row(31));
  CHECK(all_pages(range(100)) == Keys(keys.begin() + 32, keys.end()));
}

TEST_CASE_METHOD(DeletingCluster, "range delete: lists at a majority (the default level is one)",
                 "[range]") {
  base.keyspaces[0].write_level = level_code(*parse_level("one"));
  publish();
  for (const std::size_t owner : {own[1], own[2]}) hold(owner, row(0), version(1, "v"));
  const auto result = erase(range(9));
  CHECK(result.deleted == 1);
  CHECK_FALSE(result.is_degraded);
}

TEST_CASE_METHOD(DeletingCluster, "range delete: only the default level one falls back",
                 "[range]") {
  const std::string usual = GENERATE("one", "any", "1", "quorum");
  const bool names_level = GENERATE(false, true);
  const bool is_noticed = GENERATE(false, true);
  CAPTURE(usual, names_level, is_noticed);
  base.keyspaces[0].write_level = level_code(*parse_level(usual));
  publish();
  fill(100);
  for (const std::size_t owner : {own[1], own[2]})
    is_noticed ? down(owner) : delay(owner, runtime::Verb::ListRows, 60s);
  if (names_level) options.level = *parse_level("quorum");
  const bool falls_back = usual != "quorum" && !names_level;
  const auto result = erase(range(200));
  CHECK(result.outcome == (falls_back ? Outcome::Ok : Outcome::NotWritten));
  CHECK(result.deleted == (falls_back ? 100 : 0));
  CHECK(result.is_degraded == falls_back);
}

TEST_CASE_METHOD(DeletingCluster, "range delete: not_written means that all rows remain",
                 "[range]") {
  const Keys keys = fill(3);
  ScanRequest wanted = range(9);
  SECTION("a bound is wrong") { wanted.range = KeyRange{"1001"}; }
  SECTION("the client has left") { caller->has_left = true; }
  SECTION("the node takes no writes") { nodes[other].takes_writes = false; }
  SECTION("the listing leaves no time") {
    for (const std::size_t owner : own) delay(owner, runtime::Verb::ListRows, 1900ms);
  }
  const auto result = erase(wanted);
  CHECK(result.outcome == Outcome::NotWritten);
  CHECK(result.error);
  CHECK(all_pages(range(9)) == keys);
}

TEST_CASE("range delete: a failure is unknown if any row is deleted or may be", "[range]") {
  const Outcome second = GENERATE(Outcome::Ok, Outcome::Unknown);
  ScanReply page;
  page.rows.resize(3);
  page.after = "cursor";
  api::kv::RangeDelete rows(page, {}, Instant{2s});
  for (int i = 0; i < 2; ++i) REQUIRE(rows.next({}));
  WriteReply reply = api::kv::refused_write({ErrorCode::DiskFull, "no room"}, {});
  rows.answered(reply);
  CHECK_FALSE(rows.next({}));
  reply.outcome = second;
  rows.answered(reply);
  const auto result = rows.result();
  CHECK(result.outcome == Outcome::Unknown);
  CHECK(result.deleted == (second == Outcome::Ok ? 1 : 0));
  CHECK(result.next.empty());
  CHECK(result.error.value_or(Error{}).message.ends_with("no room"));
}

}  // namespace
}  // namespace parley::replication::test
