// The hint log's caps and ages, on a real store and virtual time.
#include "replication/hints/hint_log.h"

#include <algorithm>

#include "storage/forwarding_store.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

using test::Cluster;

Bytes set_of(std::size_t value_bytes, std::uint64_t counter = 1) {
  StorageId id;
  id.octets[0] = 77;
  VersionSet set;
  set.write({}, {Dot{Actor{id, 2}, counter}, false, {}, Bytes(value_bytes, 'v')});
  return set.encode();
}
NodeId target_of(std::uint8_t n) {
  NodeId id;
  id.octets[15] = n;
  return id;
}

class UnreadableHints final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  void find_hints(storage::RecordKey,
                  storage::Completion<std::vector<storage::HintRow>> done) override {
    done(Error{ErrorCode::Internal, "the store cannot read: disk I/O error", 0});
  }
};

using HeldFinds = std::vector<storage::Completion<std::vector<storage::HintRow>>>;
HeldFinds held_finds;

class HangingHints final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  ~HangingHints() override { held_finds.clear(); }
  void find_hints(storage::RecordKey, HeldFinds::value_type done) override {
    held_finds.push_back(std::move(done));
  }
};

struct Fixture {
  Cluster cluster;
  HintLog& log() { return cluster.nodes[0].replication->hints(); }
  Status add(const NodeId& target, const std::string& key, Bytes set, bool sole) {
    std::optional<Status> got;
    log().add(target, cluster.record_key(key), std::move(set), sole,
              [&](const Status& status) { got = status; });
    CHECK_FALSE(got);
    REQUIRE(cluster.world.run_until([&] { return got.has_value(); }, 1s));
    return *got;
  }
  storage::HintTotals totals(const NodeId& target) {
    const auto found = log().totals().find(target);
    return found == log().totals().end() ? storage::HintTotals{} : found->second;
  }
};

}  // namespace

TEST_CASE("hint log: keeps one merged hint for a target and key", "[replication][hint]") {
  Fixture f;
  REQUIRE(f.add(target_of(1), "k", set_of(10, 1), false));
  REQUIRE(f.add(target_of(1), "k", set_of(10, 1), false));
  REQUIRE(f.add(target_of(1), "k", set_of(10, 2), true));
  REQUIRE(f.add(target_of(2), "k", set_of(10, 1), false));
  CHECK(f.totals(target_of(1)).hints == 1);
  CHECK(f.totals(target_of(1)).sole_hints == 1);
  std::optional<std::vector<storage::HintRow>> rows;
  f.log().find(f.cluster.record_key("k"), Instant::max(), [&](auto found) { rows = *found; });
  REQUIRE(f.cluster.world.run_until([&] { return rows.has_value(); }, 1s));
  REQUIRE(rows->size() == 2);
  rows.reset();
  f.log().list(target_of(1), std::nullopt, 10, 1_MiB, [&](auto found) { rows = *found; });
  REQUIRE(f.cluster.world.run_until([&] { return rows.has_value(); }, 1s));
  REQUIRE(rows->size() == 1);
  std::optional<bool> erased;
  f.log().erase(rows->front().key, rows->front().digest + 1, [&](auto done) { erased = *done; });
  REQUIRE(f.cluster.world.run_until([&] { return erased.has_value(); }, 1s));
  CHECK_FALSE(*erased);
  std::optional<std::uint64_t> dropped;
  f.log().drop(std::nullopt, [&](auto done) { dropped = *done; });
  REQUIRE(f.cluster.world.run_until([&] { return dropped.has_value(); }, 1s));
  CHECK(*dropped == 1);  // not the one that may be the only copy
  CHECK(f.cluster.hints_at(0) == 1);
}

TEST_CASE("hint log: what is no version set is refused", "[replication][hint]") {
  Fixture f;
  CHECK(f.add(target_of(1), "k", "junk", false).error().code == ErrorCode::InvalidArgument);
  CHECK(f.add(target_of(1), "k", VersionSet{}.encode(), true).error().code ==
        ErrorCode::InvalidArgument);
  CHECK(f.log().totals().empty());
}

TEST_CASE("hint log: the cap counts by target", "[replication][hint]") {
  Fixture f;
  REQUIRE(f.cluster.options.max_hint_bytes.set(64_KiB));
  REQUIRE(f.add(target_of(1), "a", set_of(40_KiB), false));
  const auto over = f.add(target_of(1), "b", set_of(40_KiB), false);
  REQUIRE_FALSE(over);
  CHECK(over.error().code == ErrorCode::Overloaded);
  CHECK(over.error().retry_after_ms > 0);
  CHECK(f.add(target_of(2), "b", set_of(40_KiB), false));
  CHECK(f.totals(target_of(1)).hints == 1);
}

// Simulator seed 20002337: a node cut off kept a fifth more than it may.
TEST_CASE("hint log: the cap counts what is being written too (hints at one time)",
          "[replication][hint]") {
  Fixture f;
  REQUIRE(f.cluster.options.max_hint_bytes.set(64_KiB));
  std::vector<Status> got;
  for (const char* key : {"a", "b", "c"}) {
    f.log().add(target_of(1), f.cluster.record_key(key), set_of(25_KiB), false,
                [&](const Status& status) { got.push_back(status); });
  }
  REQUIRE(f.cluster.world.run_until([&] { return got.size() == 3; }, 1s));
  CHECK(std::count_if(got.begin(), got.end(), [](const auto& one) { return one.ok(); }) == 2);
  CHECK(f.totals(target_of(1)).bytes <= 64_KiB);
  // What was under way then takes no room twice.
  f.log().drop(std::nullopt, [&](auto) { got.clear(); });
  REQUIRE(f.cluster.world.run_until([&] { return got.empty(); }, 1s));
  CHECK(f.add(target_of(1), "d", set_of(60_KiB), false));
}

TEST_CASE("hint log: an only copy takes the room of others, never of only copies",
          "[replication][hint]") {
  Fixture f;
  REQUIRE(f.cluster.options.max_hint_bytes.set(64_KiB));
  REQUIRE(f.add(target_of(1), "a", set_of(25_KiB), false));
  REQUIRE(f.add(target_of(1), "b", set_of(25_KiB), true));
  REQUIRE(f.add(target_of(2), "a", set_of(25_KiB), false));
  REQUIRE(f.add(target_of(1), "c", set_of(25_KiB), true));
  CHECK(f.totals(target_of(1)).hints == 2);
  CHECK(f.totals(target_of(1)).sole_hints == 2);
  CHECK(f.totals(target_of(2)).hints == 1);
  const auto over = f.add(target_of(1), "d", set_of(25_KiB), true);
  REQUIRE_FALSE(over);
  CHECK(over.error().code == ErrorCode::Overloaded);
  CHECK(f.totals(target_of(1)).sole_hints == 2);
}

TEST_CASE("hint log: old hints go, only copies stay", "[replication][hint]") {
  Fixture f;
  REQUIRE(f.cluster.options.max_hint_age.set(30s));
  for (int i = 0; i < 300; ++i) {
    REQUIRE(f.add(target_of(1), "k" + std::to_string(i), set_of(10), i % 100 == 0));
  }
  f.cluster.world.run_for(20s);
  CHECK(f.totals(target_of(1)).hints == 300);
  f.cluster.world.run_for(25s);
  CHECK(f.totals(target_of(1)).hints == 3);
  CHECK(f.totals(target_of(1)).sole_hints == 3);
  CHECK(f.cluster.nodes[0].metrics->render().find("parley_hints_expired_total 297") !=
        std::string::npos);
}

TEST_CASE("hint log: a target whose oldest hint stays does not keep others from expiring",
          "[replication][hint]") {
  Fixture f;
  REQUIRE(f.cluster.options.max_hint_age.set(30s));
  REQUIRE(f.add(target_of(1), "only copy", set_of(10), true));
  REQUIRE(f.add(target_of(2), "old", set_of(10), false));
  for (int i = 0; i < 10; ++i) {
    f.cluster.world.run_for(10s);
    REQUIRE(f.add(target_of(1), "fresh" + std::to_string(i), set_of(10), false));
  }
  CHECK(f.totals(target_of(2)).hints == 0);
  CHECK(f.totals(target_of(1)).sole_hints == 1);
}

TEST_CASE("write: a full hint log does not fail the write of the replicas",
          "[replication][cluster]") {
  Cluster cluster;
  REQUIRE(cluster.options.max_hint_bytes.set(64_KiB));
  const auto owners = cluster.owners("k");
  cluster.kill(owners[2]);
  cluster.publish();
  const auto reply = cluster.put(owners[0], "k", std::string(100_KiB, 'v'), "quorum");
  CHECK(reply.outcome == Outcome::Ok);
  CHECK(test::state_of(reply, cluster.id(owners[2])) == ReplicaState::Failed);
  CHECK(cluster.hints_at(owners[0]) == 0);
  CHECK(cluster.nodes[owners[0]].metrics->render().find("parley_hints_dropped_total 1") !=
        std::string::npos);
}

TEST_CASE("write: at any, a damaged hint is replaced by all that other hints of the key hold",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  const auto at = cluster.others("k")[0];
  for (const std::size_t owner : owners) cluster.kill(owner);
  cluster.publish();
  REQUIRE(cluster.put(at, "k", "a", "any").outcome == Outcome::Ok);
  const storage::HintKey first{cluster.id(owners[0]), cluster.record_key("k")};
  bool damaged = false;
  cluster.nodes[at].store->get().update_hint(
      first, true, {}, [](const storage::Found&) { return std::optional<Bytes>("no version set"); },
      [&](const Result<storage::Updated>& updated) { damaged = updated.ok(); });
  REQUIRE(cluster.world.run_until([&] { return damaged; }, 1s));
  REQUIRE(cluster.put(at, "k", "b", "any").outcome == Outcome::Ok);
  for (const auto& hint : cluster.hints_of(at, "k")) {
    const auto set = VersionSet::decode(hint.value);
    REQUIRE(set);
    CHECK(set->siblings().size() == 2);
  }
  CHECK(cluster.hints_of(at, "k").size() == 3);
}

TEST_CASE("write: at any, a hint log full of only copies refuses and nothing is written",
          "[replication][cluster]") {
  Cluster cluster;
  REQUIRE(cluster.options.max_hint_bytes.set(64_KiB));
  const auto owners = cluster.owners("k");
  const auto at = cluster.others("k")[0];
  for (const std::size_t owner : owners) cluster.kill(owner);
  cluster.publish();
  for (const std::size_t owner : owners) {  // others' bytes, which give way
    bool kept = false;
    cluster.nodes[at].replication->hints().add(cluster.id(owner), cluster.record_key("other"),
                                               set_of(50_KiB), false,
                                               [&](const Status& status) { kept = status.ok(); });
    REQUIRE(cluster.world.run_until([&] { return kept; }, 1s));
  }
  const auto first = cluster.put(at, "k", std::string(40_KiB, 'a'), "any");
  REQUIRE(first.outcome == Outcome::Ok);
  for (const ReplicaReceipt& receipt : first.replicas) {
    CHECK(receipt.state == ReplicaState::Hinted);
  }
  CHECK(cluster.hints_at(at) == 3);
  const auto full = cluster.put(at, "k", std::string(40_KiB, 'b'), "any");
  CHECK(full.outcome == Outcome::NotWritten);
  CHECK(full.error->code == ErrorCode::Overloaded);
  const auto got = cluster.get(at, "k", "any");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value[0] == 'a');
}

TEST_CASE("write: at any, only copies written at one time keep to the cap",
          "[replication][cluster]") {
  Cluster cluster;
  REQUIRE(cluster.options.max_hint_bytes.set(64_KiB));
  for (const std::size_t other : {1U, 2U, 3U, 4U}) cluster.kill(other);
  cluster.publish();
  std::size_t answered = 0, kept = 0;
  for (int i = 0; i < 30; ++i) {
    cluster.coordinator(0).write(
        cluster.request("k" + std::to_string(i), std::string(20_KiB, 'v'), "any"),
        [&](const WriteReply& reply) {
          ++answered;
          if (reply.outcome == Outcome::Ok) return void(++kept);
          CHECK(reply.outcome == Outcome::NotWritten);
          CHECK(reply.error->code == ErrorCode::Overloaded);
        });
  }
  REQUIRE(cluster.world.run_until([&] { return answered == 30; }, 2s));
  CHECK(kept > 0);
  CHECK(kept < 30);
  const auto& totals = cluster.nodes[0].replication->hints().totals();
  CHECK(totals.size() == 4);
  for (const auto& [target, total] : totals) CHECK(total.bytes <= 64_KiB);
}

TEST_CASE("write: at any, deletes at one time take no room", "[replication][cluster]") {
  Cluster cluster;
  for (const std::size_t other : {1U, 2U, 3U, 4U}) cluster.kill(other);
  cluster.publish();
  std::size_t kept = 0;
  for (int i = 0; i < 4; ++i) {
    auto request = cluster.request("k", "", "any");
    request.value.reset();
    cluster.coordinator(0).write(
        std::move(request), [&](const WriteReply& reply) { kept += reply.outcome == Outcome::Ok; });
  }
  REQUIRE(cluster.world.run_until([&] { return kept == 4; }, 2s));
}

// Simulator seeds 40003426 and 40006603: `internal`, which leaves open what was written.
TEST_CASE("write: at any, a node that cannot read its hints writes nothing and says so",
          "[replication][cluster]") {
  Cluster cluster;
  const auto at = cluster.others("k")[0];
  cluster.kill(at);
  cluster.nodes[at].store->put_behind<UnreadableHints>();
  cluster.start(at);
  cluster.world.run_for(100ms);
  for (const std::size_t owner : cluster.owners("k")) cluster.kill(owner);
  cluster.publish();
  const auto reply = cluster.put(at, "k", "a", "any");
  CHECK(reply.outcome == Outcome::NotWritten);
  CHECK(reply.error->code == ErrorCode::NotReady);
  CHECK(cluster.hints_at(at) == 0);
}

TEST_CASE("hint log: a lookup does not outwait its request (the disk hangs)",
          "[replication][hint]") {
  Cluster cluster;
  cluster.kill(0);
  cluster.nodes[0].store->put_behind<HangingHints>();
  cluster.start(0);
  cluster.world.run_for(100ms);
  for (std::size_t i = 1; i < cluster.nodes.size(); ++i) cluster.kill(i);
  cluster.publish();
  std::string key = "k";
  while (std::ranges::count(cluster.owners(key), 0U) > 0) key += "k";
  const bool writes = GENERATE(false, true);
  for (int i = 0; i < 20; ++i)
    CHECK((writes ? cluster.put(0, key, "a", "any").error : cluster.get(0, key, "any").error));
  cluster.world.run_for(10ms);
  REQUIRE(held_finds.size() == 8);
  for (const auto& done : std::exchange(held_finds, {})) done(std::vector<storage::HintRow>{});
  cluster.world.run_for(1s);
  CHECK(held_finds.empty());
}

}  // namespace parley::replication
