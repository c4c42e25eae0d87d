// Records that a node has and does not own: when they are erased, and when they stay.
#include <algorithm>
#include <vector>

#include "tests/catch.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::repair::test {
namespace {

// Four nodes. The one that does not own the key "k" has a copy of it that its owners lack.
struct Stray {
  Stray() {
    while (std::find(owners.begin(), owners.end(), other) != owners.end()) ++other;
    store(other).put("k", "ab");
    store(owners[0]).put("k", "c");
  }
  MemoryStore& store(std::size_t node) { return *cluster.nodes[node].store; }
  bool is_erased_soon() {
    return cluster.soon([this] { return store(other).size() == 0; }, 130s);
  }

  Cluster cluster{4};
  const std::vector<std::size_t> owners = cluster.owners_of("k");
  std::size_t other = 0;
};

TEST_CASE("surplus: a record is erased only when every owner has it", "[repair]") {
  Stray stray;
  stray.cluster.start();
  REQUIRE(stray.is_erased_soon());
  for (const std::size_t owner : stray.owners) {
    CHECK(stray.store(owner).value("k").value_or("").starts_with("ab"));
  }
}

TEST_CASE("surplus: a record stays until an owner can take it (it is down, or its disk is full)",
          "[repair]") {
  Stray stray;
  const bool is_full = GENERATE(false, true);
  const std::size_t owner = stray.owners[GENERATE(0U, 1U, 2U)];
  stray.store(owner).disk_full = is_full;
  stray.cluster.start();
  stray.cluster.set_up(owner, is_full);
  CHECK_FALSE(stray.is_erased_soon());
  stray.store(owner).disk_full = false;
  stray.cluster.set_up(owner, true);
  REQUIRE(stray.is_erased_soon());
  CHECK(stray.store(owner).value("k").value_or("").starts_with("ab"));
}

TEST_CASE("surplus: an owner that takes no record is named, until it does (its disk is full)",
          "[repair]") {
  Stray stray;
  const std::size_t owner = stray.owners[GENERATE(0U, 1U, 2U)];
  stray.store(owner).disk_full = true;
  stray.cluster.start();
  const Repair& repair = *stray.cluster.nodes[stray.other].repair;
  CHECK_FALSE(repair.cleanup_failure());
  CHECK_FALSE(stray.is_erased_soon());
  const auto failure = repair.cleanup_failure();
  REQUIRE(failure);
  CHECK(failure->owner == stray.cluster.nodes[owner].id);
  CHECK(failure->reason.find("full disk") != std::string::npos);
  stray.store(owner).disk_full = false;
  CHECK(stray.cluster.soon([&repair] { return !repair.cleanup_failure(); }, 130s));
}

TEST_CASE("surplus: a page spans slots (each has few records)", "[repair]") {
  Cluster cluster(4);
  for (std::size_t i = 0; i < 20'000; ++i) {
    for (auto& node : cluster.nodes) node.store->put(key_name(i), "v");
  }
  const auto stored = [&cluster] {
    std::size_t sum = 0;
    for (const auto& node : cluster.nodes) sum += node.store->size();
    return sum;
  };
  cluster.start();
  REQUIRE(cluster.soon([&] { return stored() == std::size_t{3} * 20'000; }, 130s));
  // Each page is listed at three owners.
  CHECK(cluster.board.calls[runtime::Verb::SyncList] / 3 < 20'000 / 50);
}

TEST_CASE("surplus: a damaged record stays, since nobody can say what it was", "[repair]") {
  Stray stray;
  stray.store(stray.other).damage("k");
  stray.cluster.start();
  CHECK_FALSE(stray.is_erased_soon());
}

}  // namespace
}  // namespace parley::repair::test
