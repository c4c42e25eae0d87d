#include "replication/replica/replica.h"

#include "replication/version/epoch_lease.h"
#include "replication/version/mint.h"
#include "replication/version/storage_identity.h"
#include "tests/catch.h"
#include "tests/unit/replication/map_store.h"

namespace parley::replication {
namespace {

using storage::Condition;
using storage::Found;
using storage::RecordKey;

struct Fixture {
  ReplicationOptions options;
  MapStore store;
  MetricRegistry metrics;
  Random random{1};
  StorageId id;
  std::shared_ptr<EpochLease> lease;
  std::unique_ptr<Replica> replica;
  RecordKey key{1, 5, "k"};
  int met_damage = 0;

  Fixture() { boot(); }
  void boot() {
    replica.reset();
    bool durable = false;
    id = open_storage_identity(store, random, [&](const Status& s) { durable = s.ok(); })->id;
    store.run();
    REQUIRE(durable);
    lease = std::make_shared<EpochLease>(store, *stored_epoch_mark(store), 4);
    bool started = false;
    lease->start([&](const Status& s) { started = s.ok(); });
    store.run();
    REQUIRE(started);
    replica = make();
  }
  std::unique_ptr<Replica> make() {
    return make_replica(
        options, store, id, lease,
        [this](const RecordKey& met) {
          CHECK(met == key);
          ++met_damage;
        },
        Logger{}, metrics);
  }
  Result<Minted> mint(Bytes value, OpId op = {},
                      storage::Durability durability = storage::Durability::Fsync,
                      std::function<bool()> given_up = nullptr) {
    std::optional<Minted> minted;
    std::optional<Status> stored;
    MintRequest request;
    request.given_up = std::move(given_up);
    request.key = key;
    request.durability = durability;
    request.value = std::move(value);
    request.op = op;
    replica->mint(
        request, [&](Minted m) { minted = std::move(m); }, [&](const Status& s) { stored = s; });
    store.run();
    REQUIRE(stored);
    if (!*stored) return stored->error();
    REQUIRE(minted);
    return std::move(*minted);
  }
  Result<storage::Updated> merge(Bytes bytes) {
    std::optional<Result<storage::Updated>> out;
    replica->merge(key, std::move(bytes), storage::Durability::Fsync,
                   [&](Result<storage::Updated> r) { out = std::move(r); });
    store.run();
    REQUIRE(out);
    return *out;
  }
  Result<storage::Updated> mend(Bytes bytes) {
    std::optional<Result<storage::Updated>> out;
    replica->mend(key, std::move(bytes), [&](Result<storage::Updated> r) { out = std::move(r); });
    store.run();
    REQUIRE(out);
    return *out;
  }
  Result<LocalCopy> read() {
    std::optional<Result<LocalCopy>> out;
    replica->read(key, [&](Result<LocalCopy> r) { out = std::move(r); });
    store.run();
    REQUIRE(out);
    return *out;
  }
};

Bytes foreign_set(Bytes value) {
  StorageId storage;
  storage.octets[0] = 9;
  VersionSet set;
  set.write({}, {Dot{Actor{storage, 2}, 1}, false, {}, std::move(value)});
  return set.encode();
}

}  // namespace

// Simulator seed 20020064: a node that was stopped between taking a request and its turn on the
// disk minted it half a minute later, as a sibling of what had replaced it.
TEST_CASE("replica: what was given up before its turn on the disk is not minted", "[replica]") {
  Fixture f;
  OpId op;
  op.octets[0] = 7;
  bool over = false;
  const auto given_up = [&over] { return over; };
  REQUIRE(f.mint("a", op, storage::Durability::Fsync, given_up));
  over = true;
  const auto late = f.mint("b", {}, storage::Durability::Fsync, given_up);
  REQUIRE_FALSE(late);
  CHECK(late.error().code == ErrorCode::Expired);
  CHECK(f.read()->set.siblings().size() == 1);
  // A retry of what was written in time is told so, however late.
  const auto again = f.mint("a", op, storage::Durability::Fsync, given_up);
  REQUIRE(again);
  CHECK(again->again);
}

TEST_CASE("replica: mints, merges and reads its record", "[replica]") {
  Fixture f;
  CHECK(f.replica->storage_id() == f.id);
  CHECK(f.read()->set.empty());
  CHECK(f.read()->digest == 0);
  const auto a = f.mint("a");
  REQUIRE(a);
  CHECK(f.store.records[f.key].value == a->set);
  const auto b = f.mint("b");
  CHECK(b->dot.counter == 2);
  const Bytes foreign = foreign_set("c");
  const auto merged = f.merge(foreign);
  REQUIRE(merged);
  CHECK(merged->changed);
  CHECK(f.read()->set.siblings().size() == 3);
  CHECK(f.read()->digest == merged->digest);
  CHECK_FALSE(f.merge(foreign)->changed);
}

TEST_CASE("replica: a dot that was told and then undone is not given again", "[replica]") {
  Fixture f;
  const auto durability = GENERATE(storage::Durability::Memory, storage::Durability::Fsync);
  REQUIRE(f.mint("a", {}, durability));
  const auto kept = f.store.records[f.key];
  const auto told = f.mint("b", {}, durability);
  REQUIRE(told->dot.counter == 2);
  f.store.records[f.key] = kept;  // the commit found no room
  ++f.store.undone_count;
  const auto next = f.mint("c", {}, durability);
  CHECK(next->dot != told->dot);
  CHECK(next->dot.actor.epoch > told->dot.actor.epoch);
  // Both are known from now on.
  REQUIRE(f.merge(told->set));
  CHECK(f.read()->set.siblings().size() == 3);
  CHECK(f.mint("d", {}, durability)->dot == Dot{next->dot.actor, 2});
}

TEST_CASE("replica: others may be told at once of a write onto what is durable", "[replica]") {
  Fixture f;
  REQUIRE(f.mint("a"));
  f.store.in_memory = true;
  std::vector<std::string> heard;
  const auto mint = [&](const std::string& value) {
    MintRequest request;
    request.key = f.key;
    request.value = value;
    f.replica->mint(
        request, [&heard, value](const Minted&) { heard.push_back("minted " + value); },
        [&heard, value](const Status& stored) {
          if (stored) heard.push_back("stored " + value);
        });
  };
  mint("b");
  CHECK(heard == std::vector<std::string>{"minted b"});
  mint("c");  // its set has b in it, which a crash would take away
  CHECK(heard.size() == 1);
  f.store.run();
  CHECK(heard == std::vector<std::string>{"minted b", "stored b", "minted c", "stored c"});
}

TEST_CASE("replica: who waits for merges waits for those that were under way", "[replica]") {
  Fixture f;
  int over = 0;
  f.replica->after_merges([&] { ++over; });
  CHECK(over == 1);
  int merged = 0;
  const auto merge = [&](const Bytes& set) {
    f.replica->merge(f.key, set, storage::Durability::Fsync, [&](auto) { ++merged; });
  };
  merge(foreign_set("a"));
  f.replica->after_merges([&] { over += merged == 1 ? 1 : 100; });
  merge(foreign_set("b"));
  f.replica->after_merges([&] { over += merged == 2 ? 1 : 100; });
  CHECK(over == 1);
  f.store.run();
  CHECK(over == 3);
  // One that has to wait for a floor, too.
  const Bytes old = f.mint("a")->set;
  f.store.records.erase(f.key);
  merge(old);
  f.replica->after_merges([&] { over += merged == 3 ? 1 : 100; });
  f.store.run();
  CHECK(over == 4);
}

TEST_CASE("replica: a retry and a refused mint write nothing", "[replica]") {
  Fixture f;
  OpId op;
  op.octets[0] = 1;
  const auto first = f.mint("a", op);
  const int writes = f.store.writes;
  const auto again = f.mint("a", op);
  CHECK(again->again);
  CHECK(again->dot == first->dot);
  CHECK(again->set == first->set);
  REQUIRE(f.options.max_siblings.set(1));
  f.boot();
  CHECK(f.mint("b").error().code == ErrorCode::SiblingCap);
  f.store.full = true;
  CHECK(f.mint("b").error().code == ErrorCode::DiskFull);
  CHECK(f.merge(foreign_set("x")).error().code == ErrorCode::DiskFull);
  CHECK(f.store.writes == writes);
}

TEST_CASE("replica: bytes that are no version set are refused", "[replica]") {
  Fixture f;
  CHECK(f.merge("junk").error().code == ErrorCode::InvalidArgument);
  CHECK(f.merge(VersionSet{}.encode()).error().code == ErrorCode::InvalidArgument);
  CHECK(f.store.writes == 0);
}

TEST_CASE("replica: a damaged record takes nothing but a mend, and is told", "[replica]") {
  Fixture f;
  const Bytes foreign = foreign_set("c");
  for (const Found& bad : {Found{Condition::Damaged, "", 0}, Found{Condition::Sound, "junk", 1}}) {
    f.store.records[f.key] = bad;
    f.met_damage = 0;
    const int writes = f.store.writes;
    CHECK(f.read().error().code == ErrorCode::Damaged);
    CHECK(f.merge(foreign).error().code == ErrorCode::Damaged);
    CHECK(f.mint("v").error().code == ErrorCode::Damaged);
    CHECK(f.met_damage == 3);
    CHECK(f.store.writes == writes);
    CHECK(f.mend("junk").error().code == ErrorCode::InvalidArgument);
    CHECK(f.mend(foreign)->changed);
    CHECK(f.store.records[f.key].value == foreign);
    CHECK(f.met_damage == 3);
  }
  // What came in the meantime stays.
  REQUIRE(f.mint("v"));
  CHECK_FALSE(f.mend(foreign)->changed);
  CHECK(f.read()->set.siblings().size() == 2);
  CHECK(f.metrics.render().find("parley_replica_damaged_replaced_total 2") != std::string::npos);
}

TEST_CASE("replica: a mended record is not continued where it was forgotten", "[replica]") {
  Fixture f;
  const Bytes old = f.mint("a")->set;
  const Dot lost = f.mint("b")->dot;
  f.store.records[f.key] = {Condition::Damaged, "", 0};
  REQUIRE(f.mend(old)->changed);
  const auto minted = f.mint("c");
  REQUIRE(minted);
  CHECK(minted->dot.actor.epoch > lost.actor.epoch);
}

TEST_CASE("replica: a written-off record is no answer, and is written anew", "[replica]") {
  Fixture f;
  const Dot lost = f.mint("a")->dot;
  f.store.records[f.key] = {Condition::Damaged, "", 0};
  f.replica->write_off(f.key);
  CHECK(f.read().error().code == ErrorCode::Damaged);
  CHECK(f.met_damage == 0);  // nobody can do anything about it
  SECTION("by a mint") {
    const auto minted = f.mint("b");
    REQUIRE(minted);
    CHECK(minted->dot.actor.epoch > lost.actor.epoch);
    CHECK(f.read()->set.siblings().size() == 1);
  }
  SECTION("by a merge") { CHECK(f.merge(foreign_set("c"))->changed); }
  // Only once.
  f.store.records[f.key] = {Condition::Damaged, "", 0};
  CHECK(f.mint("c").error().code == ErrorCode::Damaged);
  CHECK(f.met_damage == 1);
}

TEST_CASE("replica: a restart forgets what was written off", "[replica]") {
  Fixture f;
  f.store.records[f.key] = {Condition::Damaged, "", 0};
  f.replica->write_off(f.key);
  f.boot();
  CHECK(f.mint("b").error().code == ErrorCode::Damaged);
}

TEST_CASE("replica: a record that was lost and came back older is not continued", "[replica]") {
  Fixture f;
  const Bytes old = f.mint("a")->set;
  const Dot lost = f.mint("b")->dot;
  f.store.records.erase(f.key);
  REQUIRE(f.merge(old)->changed);
  CHECK(f.store.records[f.key].value == old);
  SECTION("in the same start") {}
  SECTION("after a restart") { f.boot(); }
  const auto minted = f.mint("c");
  REQUIRE(minted);
  CHECK(minted->dot != lost);
  CHECK(minted->dot.actor.epoch > lost.actor.epoch);
}

TEST_CASE("replica: nothing is merged while the floor cannot be made durable", "[replica]") {
  Fixture f;
  const Bytes old = f.mint("a")->set;
  f.store.records.erase(f.key);
  std::optional<Result<storage::Updated>> out;
  std::optional<Result<Found>> between;
  f.replica->merge(f.key, old, storage::Durability::Fsync, [&](auto r) { out = std::move(r); });
  f.store.get(f.key, [&](Result<Found> found) {
    between = std::move(found);
    f.store.full = true;
  });
  f.store.run();
  CHECK((*between)->condition == Condition::Missing);
  CHECK(out->error().code == ErrorCode::DiskFull);
}

TEST_CASE("replica: the lease is refilled ahead and goes on after a restart", "[replica]") {
  Fixture f;
  std::uint64_t last = 0;
  for (int i = 0; i < 40; ++i) {
    if (i % 7 == 6) f.boot();
    f.key.key = "k" + std::to_string(i);
    const auto minted = f.mint("v");
    REQUIRE(minted);
    REQUIRE(minted->dot.actor.epoch > last);
    last = minted->dot.actor.epoch;
    REQUIRE(draw_of(last) < stored_epoch_mark(f.store)->end);
  }
}

// Simulator seed 60018447: a full queue refused what was to keep the lease, when the node ended.
TEST_CASE("replica: updates that wait in the store keep the lease that they draw from",
          "[replica]") {
  Fixture f;
  const Result<Minted> known = f.mint("old");
  REQUIRE(known);
  bool minted = false;
  std::optional<Result<storage::Updated>> merged;
  if (GENERATE(true, false)) {
    f.replica->mint(
        {f.key, "v", {}, {}}, [&](const Minted&) { minted = true; },
        [&](const Status&) { minted = true; });
  } else {
    f.replica->merge(f.key, known->set, storage::Durability::Fsync,
                     [&](const Result<storage::Updated>& result) { merged = result; });
  }
  const std::weak_ptr<EpochLease> lease = f.lease;
  f.replica.reset();
  f.lease.reset();
  CHECK_FALSE(lease.expired());
  f.store.run();
  CHECK(lease.expired());
  CHECK_FALSE(minted);  // nobody waits for it any more
  CHECK_FALSE(merged);
}

TEST_CASE("replica: mints are not ready before the lease has started", "[replica]") {
  Fixture f;
  f.lease = std::make_shared<EpochLease>(f.store, EpochMark{}, 4);
  f.replica = f.make();
  CHECK(f.mint("v").error().code == ErrorCode::NotReady);
  f.store.full = true;
  bool failed = false;
  f.lease->start([&](const Status& s) { failed = !s.ok(); });
  f.store.run();
  CHECK(failed);
  f.store.full = false;
  f.lease->start([&](const Status& s) { failed = !s.ok(); });
  f.store.run();
  CHECK_FALSE(failed);
  CHECK(f.mint("v"));
}

TEST_CASE("replica: may be destroyed with work under way", "[replica]") {
  Fixture f;
  int called = 0;
  f.replica->mint(
      {f.key, "v", {}, {}, storage::Durability::Fsync}, [&](auto) { ++called; },
      [&](auto) { ++called; });
  f.replica->merge(f.key, foreign_set("x"), storage::Durability::Fsync, [&](auto) { ++called; });
  f.replica->read(f.key, [&](auto) { ++called; });
  f.replica.reset();
  f.store.run();
  CHECK(called == 0);
}

TEST_CASE("storage identity: minted once; junk is damage", "[replica]") {
  Fixture f;
  const StorageId first = f.id;
  f.boot();
  CHECK(f.id == first);
  f.store.names["storage_id"] = "junk";
  CHECK(open_storage_identity(f.store, f.random, [](auto) {}).error().code == ErrorCode::Damaged);
  f.store.names["epoch_lease"] = "junk";
  CHECK(stored_epoch_mark(f.store).error().code == ErrorCode::Damaged);
}

}  // namespace parley::replication
