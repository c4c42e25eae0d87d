// Writes on virtual time whose copies leave while the minter's own disk is still at work.
#include "storage/forwarding_store.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

using runtime::Verb;
using test::Cluster;
using test::state_of;

// Decides as the store behind it would, and finds the disk full at the commit.
class FillingStore final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  bool full = false;

  std::uint64_t undone() const override { return ForwardingStore::undone() + undone_; }
  void update(storage::RecordKey key, storage::Decide decide, storage::Durability durability,
              storage::Completion<storage::Updated> done) override {
    if (!full) {
      return ForwardingStore::update(std::move(key), std::move(decide), durability,
                                     std::move(done));
    }
    (void)decide(*known(key));
    get(std::move(key), [this, done = std::move(done)](const auto&) {
      ++undone_;
      done(Error{ErrorCode::DiskFull, "full"});
    });
  }
  void update_hint(storage::HintKey key, bool sole, WallTime now, storage::Decide decide,
                   storage::Completion<storage::Updated> done) override {
    if (!full) {
      return ForwardingStore::update_hint(std::move(key), sole, now, std::move(decide),
                                          std::move(done));
    }
    get(std::move(key.record), [done = std::move(done)](const auto&) {
      done(Error{ErrorCode::DiskFull, "full"});
    });
  }

 private:
  std::uint64_t undone_ = 0;
};

FillingStore& put_filling_store(Cluster& cluster, std::size_t at) {
  cluster.kill(at);
  cluster.nodes[at].store->put_behind<FillingStore>();
  cluster.start(at);
  cluster.publish();
  cluster.world.run_for(100ms);
  return dynamic_cast<FillingStore&>(cluster.nodes[at].store->get());
}

}  // namespace

TEST_CASE("write: the copies leave before the minter's disk has it", "[replication][cluster]") {
  Cluster cluster;
  const auto at = cluster.owners("k")[0];
  REQUIRE(cluster.put(at, "k", "warm", "all").outcome == Outcome::Ok);
  const int before = cluster.nodes[at].rpc->calls[Verb::StoreCopy];
  std::optional<WriteReply> reply;
  cluster.coordinator(at).write(cluster.request("k", "v", "quorum"),
                                [&](WriteReply r) { reply = std::move(r); });
  CHECK(cluster.nodes[at].rpc->calls[Verb::StoreCopy] == before + 2);
  REQUIRE(cluster.world.run_until([&] { return reply.has_value(); }, 1s));
  CHECK(reply->outcome == Outcome::Ok);
  // Whoever reads here next finds it.
  CHECK(state_of(*reply, cluster.id(at)) == ReplicaState::Durable);
}

TEST_CASE("write: the minter's disk fills up after the others were told",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  FillingStore& store = put_filling_store(cluster, owners[0]);
  REQUIRE(cluster.put(owners[0], "k", "warm", "all").outcome == Outcome::Ok);
  SECTION("the others suffice") {
    store.full = true;
    const auto told = cluster.put(owners[0], "k", "v", "quorum");
    store.full = false;
    CHECK(told.outcome == Outcome::Ok);
    CHECK_FALSE(told.version.empty());
    CHECK(state_of(told, cluster.id(owners[0])) == ReplicaState::Failed);
    // Nothing of it is here, and yet its dot is not given again.
    const auto next = cluster.put(owners[0], "k", "w", "all");
    CHECK(next.outcome == Outcome::Ok);
    CHECK(next.version != told.version);
    CHECK(cluster.get(owners[0], "k", "all").values.size() == 3);
  }
  SECTION("they do not") {
    store.full = true;
    const auto all = cluster.put(owners[0], "k", "v", "all");
    CHECK(all.outcome == Outcome::Unknown);
    CHECK_FALSE(all.version.empty());
  }
  SECTION("nobody was told") {
    store.full = true;
    cluster.dead = {owners[1], owners[2]};
    cluster.publish();
    const auto one = cluster.put(owners[0], "k", "v", "one");
    CHECK(one.outcome == Outcome::NotWritten);
    CHECK(one.error->code == ErrorCode::DiskFull);
    CHECK(one.version.empty());
  }
}

TEST_CASE("write: a hint for an owner that is down is on the same disk as the write",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  REQUIRE(cluster.put(owners[0], "k", "warm", "all").outcome == Outcome::Ok);
  cluster.dead = {owners[2]};
  cluster.publish();
  const auto commits = cluster.nodes[owners[0]].store->get().commits();
  const auto reply = cluster.put(owners[0], "k", "v", "quorum");
  CHECK(reply.outcome == Outcome::Ok);
  CHECK(state_of(reply, cluster.id(owners[2])) == ReplicaState::Hinted);
  CHECK(cluster.nodes[owners[0]].store->get().commits() == commits + 1);
}

}  // namespace parley::replication
