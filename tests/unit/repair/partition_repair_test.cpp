// Repair in a keyspace with a separator, and how much of a partition it sends.
#include "tests/unit/repair/disk_cluster.h"

namespace parley::repair {
namespace {

using namespace disk_test;

struct PartitionCluster : DiskCluster {
  static constexpr int kRows = 6000;
  static constexpr std::size_t kListingBytes = 32 * std::size_t{kRows};  // at least

  std::vector<RecordKey> keys(int first, int count = 1) const {
    std::vector<RecordKey> out;
    out.reserve(static_cast<std::size_t>(count));
    for (int i = first; i < first + count; ++i)
      out.push_back({number, kWholeKeys.token_of("ann"), "ann/" + std::to_string(100'000 + i)});
    return out;
  }
  void fill_owners(const std::vector<RecordKey>& all, const Bytes& set = set_until()) {
    for (const std::size_t i : {a, b}) fill(i, all, set);
  }
  std::size_t answer_bytes() const {
    std::size_t bytes = 0;
    for (const auto& node : nodes) bytes += node.rpc->answer_bytes;
    return bytes;
  }
  void compare() {
    bool is_done = false;
    repairs[a]->run_round(20s, [&](const auto& moved) { is_done = moved.ok(); });
    REQUIRE(world.run_until([&] { return is_done; }, 30s));
  }

  const KeyspaceNumber number = create(2, '/');
  const std::size_t a = owners("ann")[0], b = owners("ann")[1], other = owners("ann")[2];
};

TEST_CASE_METHOD(PartitionCluster, "partition: repair of a row lists few others", "[keyspace]") {
  fill_owners(keys(0, 3000));
  fill_owners(keys(3001, kRows - 3001));
  fill(b, keys(3000));
  compare();
  CHECK(rows(a, number) == kRows);
  CHECK(answer_bytes() < kListingBytes / 10);

  // During a purge, each owner in turn is ahead by an append.
  fill(b, keys(-1), set_until({2000}));
  REQUIRE(purge_options.after.set(1s).ok());
  purges[0]->ask_for({wall().millis - 1000});
  const std::size_t before = answer_bytes();
  const auto descents = [this] {
    return nodes[a].rpc->calls[Verb::SyncIntervals] + nodes[b].rpc->calls[Verb::SyncIntervals];
  };
  const int descents_before = descents();
  for (int i = 0; i < 100; ++i, world.run_for(100ms))
    fill(i % 2 == 0 ? a : b, keys(kRows + i - 1, 2));
  const auto questions = static_cast<std::size_t>(descents() - descents_before);
  REQUIRE(questions >= 4);
  CHECK((answer_bytes() - before) / questions < kListingBytes / 20);
  compare();
  for (const std::size_t i : {a, b}) {
    CHECK(rows(i, number) == kRows + 100);
    CHECK(nodes[i].rpc->calls[Verb::SyncList] == 0);
  }
}

TEST_CASE_METHOD(PartitionCluster, "partition: an empty owner gets all its pages", "[keyspace]") {
  REQUIRE(repair_options.list_keys.set(16).ok());
  fill(GENERATE(false, true) ? a : b, keys(0, 200));
  compare();
  CHECK(rows(a, number) + rows(b, number) == 400);
}

TEST_CASE_METHOD(PartitionCluster, "partition: cleanup of a row lists one page", "[keyspace]") {
  fill_owners(keys(0, 3000));
  fill(other, keys(2999, 2));
  world.run_for(70s);
  CHECK(rows(other, number) == 0);
  CHECK(rows(a, number) + rows(b, number) == 2 * 3001);
  CHECK(nodes[other].rpc->calls[Verb::SyncList] == 2);
}

TEST_CASE_METHOD(PartitionCluster, "partition: its hints are delivered", "[keyspace]") {
  forbid_comparisons();
  set_down({a});
  hint(other, a, keys(0, 1200), false);
  set_down({});
  world.run_for(5s);
  CHECK(hints_at(other) == 0);
  CHECK(rows(a, number) == 1200);
}

TEST_CASE_METHOD(PartitionCluster, "partition: damage is mended, or else holds up no purge",
                 "[keyspace]") {
  use_the_table(a);
  forbid_comparisons();
  fill_owners(keys(0, 5));
  fill(a, keys(5));
  rot(a);
  REQUIRE(rows(a, number, 1) == 0);
  CHECK(repairs[a]->has_damage());
  CHECK(world.run_until([this] { return !repairs[a]->has_damage(); }, 20s));
  CHECK(rows(a, number, 1) == 5);
  for (std::size_t i = 0; i < nodes.size(); ++i) delay(i, Verb::SyncCompare, 0s);
  fill(b, keys(6), set_until({2000}));
  purge();
  CHECK(rows(b, number) == 5);
}

}  // namespace
}  // namespace parley::repair
