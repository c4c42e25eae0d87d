// How the context of a key grows, on virtual time, and that a key with very many actors stays
// writable.
#include "membership/layout/layout.h"
#include "replication/version/context_token.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication {
namespace {

using test::Cluster;

Bytes token_of(const Cluster& cluster, std::size_t actors) {
  VersionVector seen;
  for (std::uint64_t i = 1; i <= actors; ++i) {
    Actor actor;
    actor.storage.octets[0] = 99;
    actor.epoch = 2 * i;
    seen.add({actor, 1});
  }
  return seal_context(cluster.base.cluster_key, cluster.keyspace(), "k", seen);
}

void merge_at(Cluster& cluster, std::size_t node, const VersionSet& set) {
  bool is_merged = false;
  cluster.nodes[node].replication->replica().merge(
      cluster.record_key("k"), set.encode(), storage::Durability::Fsync,
      [&](const Result<storage::Updated>& done) { is_merged = done.ok(); });
  REQUIRE(cluster.world.run_until([&] { return is_merged; }, 1s));
}

// A value that has been written so many times, each time by another actor.
VersionSet with_actors(std::uint64_t actors, ValueType type = ValueType::String) {
  VersionSet set;
  VersionVector seen;
  for (std::uint64_t i = 1; i <= actors; ++i) {
    Sibling one{{{StorageId{{static_cast<std::uint8_t>(90 + i % 4)}}, 2 * i}, 1}, false, {}, "7"};
    one.set_type(type);
    set.write(seen, one);
    seen.add(one.dot);
  }
  return set;
}

// No owner of "k" is up. `at` takes the writes, and `keeper` is its stand-in.
struct NoOwners : Cluster {
  explicit NoOwners(bool is_lww) {
    if (is_lww) let_the_last_writer_win();
    for (const std::size_t owner : owners("k")) dead.insert(owner);
    publish();
  }
  // As a plain put does.
  WriteReply replace(const std::string& value) {
    const Bytes seen = get(at, "k", "any").context;
    return put(at, "k", value, "any", seen.empty() ? std::nullopt : std::optional(seen));
  }
  VersionSet hinted(std::size_t node) {
    return *VersionSet::decode(hints_of(node, "k").at(0).value);
  }
  void erase_hints() {
    for (const storage::HintRow& row : hints_of(at, "k")) {
      bool has_ended = false;
      nodes[at].replication->hints().erase(row.key, row.digest,
                                           [&](const Result<bool>&) { has_ended = true; });
      REQUIRE(world.run_until([&] { return has_ended; }, 1s));
    }
  }
  void add_hint(const VersionSet& set) {
    bool is_kept = false;
    nodes[at].replication->hints().add(id(owners("k")[0]), record_key("k"), set.encode(), true,
                                       [&](const Status& kept) { is_kept = kept.ok(); });
    REQUIRE(world.run_until([&] { return is_kept; }, 1s));
  }

  const std::size_t at = others("k")[0], keeper = others("k")[1];
};

}  // namespace

TEST_CASE("context: a run of puts at any adds one actor", "[replication][cluster]") {
  const bool is_lww = GENERATE(false, true), is_disk_full = GENERATE(false, true);
  CAPTURE(is_lww, is_disk_full);
  NoOwners c(is_lww);
  if (is_disk_full) c.fill_disk(c.at);
  for (int i = 1; i <= 30; ++i) {
    const std::string value = std::to_string(i);
    REQUIRE((is_lww ? c.put(c.at, "k", value, "any") : c.replace(value)).outcome == Outcome::Ok);
    REQUIRE(c.hinted(c.keeper).siblings().size() == 1);
    REQUIRE(c.hinted(c.keeper).siblings().front().value == value);
  }
  CHECK(c.hinted(c.keeper).context().entries().size() == 1);
}

TEST_CASE("context: the reply of a put at any deletes it at an owner that lacks its hint",
          "[replication][cluster]") {
  NoOwners c(false);
  REQUIRE(c.put(c.at, "k", "a", "any").outcome == Outcome::Ok);
  WriteRequest gone = c.request("k", "", "quorum");
  gone.value.reset();
  gone.context = c.put(c.at, "k", "b", "any").context;
  const VersionSet late = c.hinted(c.at);
  c.kill(c.at);
  c.kill(c.keeper);
  c.dead.clear();
  for (const std::size_t owner : c.owners("k")) c.publish_to(owner, c.base.ring);
  const std::size_t owner = c.owners("k")[0];
  REQUIRE(c.write(owner, gone).outcome == Outcome::Ok);
  merge_at(c, owner, late);
  const auto values = c.get(owner, "k", "all").values;
  REQUIRE(values.size() == 1);
  CHECK(values[0].value == "a");
}

TEST_CASE("context: writers who take turns at any add one actor and one sibling each",
          "[replication][cluster]") {
  NoOwners c(false);
  if (GENERATE(false, true)) c.fill_disk(c.at);
  std::vector<std::optional<Bytes>> contexts(8);
  for (std::size_t i = 0; i < 32; ++i) {
    std::optional<Bytes>& context = contexts[i % contexts.size()];
    const WriteReply reply = c.put(c.at, "k", std::to_string(i), "any", context);
    REQUIRE(reply.outcome == Outcome::Ok);
    context = reply.context;
  }
  CHECK(c.hinted(c.keeper).siblings().size() == contexts.size());
  CHECK(c.hinted(c.keeper).context().entries().size() == contexts.size());
}

TEST_CASE("context: a node forgets the dots of its hints only once it has no use for them",
          "[replication][cluster]") {
  NoOwners c(false);
  const bool is_disk_full = GENERATE(false, true), is_over = GENERATE(false, true);
  CAPTURE(is_disk_full, is_over);
  if (is_disk_full) c.fill_disk(c.at);
  const Bytes context = c.put(c.at, "k", "a", "any").context;
  const VersionSet hint = c.hinted(c.keeper);
  if (is_over) {
    c.nodes[c.at].free_bytes = 1ULL << 40;
    c.erase_hints();
  }
  c.world.run_for(61s);
  is_disk_full ? c.fill_disk(c.at) : c.add_hint(hint);
  REQUIRE(c.put(c.at, "k", "b", "any", context).outcome == Outcome::Ok);
  CHECK(c.hinted(c.keeper).context().entries().size() == (is_over ? 2 : 1));
}

TEST_CASE("context: a node that becomes an owner does not continue the epoch of its hints",
          "[replication][cluster]") {
  NoOwners c(false);
  REQUIRE(c.replace("first").outcome == Outcome::Ok);
  const VersionSet first = c.hinted(c.at);
  REQUIRE(c.replace("on its way").outcome == Outcome::Ok);
  const VersionSet on_its_way = c.hinted(c.at);
  const auto mint = [&](const Bytes& value, const VersionVector& seen) {
    std::optional<Minted> minted;
    bool is_stored = false;
    c.nodes[c.at].replication->replica().mint(
        {c.record_key("k"), value, seen, {}}, [&](Minted one) { minted = std::move(one); },
        [&](const Status& stored) { is_stored = stored.ok(); });
    REQUIRE(c.world.run_until([&] { return is_stored; }, 1s));
    return *VersionSet::decode(minted->set);
  };
  SECTION("a merge brings the first put") { merge_at(c, c.at, first); }
  SECTION("a client's context brings it") { mint("replaces the first", first.context()); }
  CHECK_FALSE(mint("blind", {}).context().covers(on_its_way.siblings().front().dot));
}

TEST_CASE("context: a put at any claims no write that its node has forgotten",
          "[replication][cluster]") {
  NoOwners c(false);
  REQUIRE(c.put(c.at, "k", "a", "any").outcome == Outcome::Ok);
  const VersionSet older = c.hinted(c.at);
  REQUIRE(c.put(c.at, "k", "b", "any").outcome == Outcome::Ok);
  c.erase_hints();
  SECTION("its hints are delivered") {}
  SECTION("an older hint comes back") { c.add_hint(older); }
  SECTION("an older hint comes back, and the node restarts") {
    c.add_hint(older);
    c.seed += 5;  // for other op-ids
    c.restart_all();
  }
  SECTION("its disk is full") { c.fill_disk(c.at); }
  for (const char* value : {"c", "d"}) {
    const WriteReply reply = c.put(c.at, "k", value, "any");
    INFO(reply.error.value_or(Error{}).message);
    REQUIRE(reply.outcome == Outcome::Ok);
  }
  CHECK(c.hinted(c.keeper).siblings().size() == 4);
}

TEST_CASE("context: hints stop at 1,024 actors, and an owner that is back writes on",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  const auto at = cluster.others("k")[0];
  cluster.dead = {owners[0], owners[1], owners[2]};
  cluster.publish();
  auto last = cluster.put(at, "k", "v", "any", token_of(cluster, kHintContextEntriesMost - 1));
  REQUIRE(last.outcome == Outcome::Ok);
  last = cluster.put(at, "k", "v2", "any", last.context);  // which adds no actor
  REQUIRE(last.outcome == Outcome::Ok);
  cluster.restart_all();
  const auto refused = cluster.put(at, "k", "w", "any", last.context);
  CHECK(refused.outcome == Outcome::NotWritten);
  REQUIRE(refused.error);
  CHECK(refused.error->code == ErrorCode::TooLarge);
  CHECK(refused.error->message.find("when an owner of the key is up") != std::string::npos);
  cluster.dead.clear();
  cluster.publish();
  const auto back = cluster.put(at, "k", "w", "any", last.context);
  REQUIRE(back.outcome == Outcome::Ok);
  const auto got = cluster.get(at, "k", "quorum");
  REQUIRE(got.values.size() == 1);
  CHECK(got.values[0].value == "w");
}

TEST_CASE("context: a key with thousands of actors is read, overwritten and deleted",
          "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  // Hints of several nodes, each within its cap, meet at the owners.
  const VersionSet set = with_actors(4000);
  for (const std::size_t owner : owners) merge_at(cluster, owner, set);
  // Each owner in turn: none has minted for the key before.
  for (const std::size_t owner : owners) {
    const auto got = cluster.get(owner, "k", "quorum");
    REQUIRE(got.outcome == Outcome::Ok);
    const auto put = cluster.put(owner, "k", "w" + std::to_string(owner), "quorum", got.context);
    REQUIRE(put.outcome == Outcome::Ok);
    CHECK(got.context.size() <= 1536);
    CHECK(put.context.size() <= 1760);
    const auto now = cluster.get(owners[0], "k", "all");
    REQUIRE(now.values.size() == 1);
    CHECK(now.values[0].value == "w" + std::to_string(owner));
  }
  WriteRequest gone = cluster.request("k", "", "quorum");
  gone.value.reset();
  gone.context = cluster.get(owners[0], "k", "quorum").context;
  REQUIRE(cluster.write(owners[0], gone).outcome == Outcome::Ok);
  CHECK_FALSE(cluster.get(owners[1], "k", "quorum").found);
}

TEST_CASE("context: tokens of a CRDT exceed 64 KiB", "[replication][cluster]") {
  Cluster cluster;
  const auto owners = cluster.owners("k");
  const VersionSet set = with_actors(2100, ValueType::Counter);
  for (const std::size_t owner : owners) merge_at(cluster, owner, set);
  const ReadReply got = cluster.get(owners[0], "k", "quorum");
  REQUIRE(got.found);
  CHECK(got.context.size() > 64_KiB);

  const Bytes shorter = token_of(cluster, 2047);
  REQUIRE(shorter.size() <= 64_KiB);
  const WriteReply put = cluster.put(owners[0], "k", "beside it", "quorum", shorter);
  REQUIRE(put.outcome == Outcome::Ok);
  CHECK(put.context.size() > 64_KiB);
}

}  // namespace parley::replication
