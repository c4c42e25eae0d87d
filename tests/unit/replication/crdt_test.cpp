// Counters and CRDT sets: against a model of who has seen what, and on five nodes.

#include "base/collection.h"
#include "replication/crdt/crdt_update.h"
#include "replication/read/read_reply.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

struct CrdtOwner final : EpochSource {
  EpochBounds bounds() const override { return {floor, 0, next}; }
  std::optional<std::uint64_t> draw() override { return next++; }
  void run(const Command& command) {
    MintRequest request;
    request.update = std::make_shared<CrdtUpdate>(CrdtUpdate{{command}, {}, {1}});
    const auto minted =
        decide_crdt_update({storage::Condition::Sound, set}, request, id, *this, {64, 4_MiB});
    if (minted) set = *VersionSet::decode(minted->set.encode());
  }

  StorageId id;
  std::uint64_t floor = 0, next = 1;
  VersionSet set;
  std::set<int> additions, removals;  // that it has seen, by the step of the addition
};

TEST_CASE("crdt: each owner shows what it has seen, once (random updates and merges)", "[crdt]") {
  const bool counts = GENERATE(false, true);
  Random random(GENERATE(range(std::uint64_t{1}, std::uint64_t{6})));
  std::vector<CrdtOwner> owners(4);
  for (CrdtOwner& owner : owners) owner.id = random.id<StorageId>();
  const auto member = [](int step) {
    return ByteView("abcde").substr(static_cast<std::size_t>(step % 5), 1);
  };
  for (int step = 0; step < 400; ++step) {
    CrdtOwner& owner = owners[random.below(4)];
    const auto what = random.below(10);
    if (what == 0) owner.floor = owner.next;
    if (what < 3) {
      owner.run(counts ? Command{"ADD", std::to_string(step - 200)}
                       : Command{"ADDMEMBER", Bytes(member(step))});
      owner.additions.insert(step);
    } else if (what < 6 && !counts) {
      owner.run({"REMOVEMEMBER", Bytes(member(step))});
      for (const int added : owner.additions) {
        if (member(added) == member(step)) owner.removals.insert(added);
      }
    } else {
      CrdtOwner from = owners[random.below(4)];
      owner.set.merge(from.set);
      owner.additions.merge(from.additions);
      owner.removals.merge(from.removals);
    }
    if (owner.additions.empty()) continue;
    int total = 0;
    std::vector<ByteView> members;
    for (const int added : owner.additions) {
      total += added - 200;
      if (!owner.removals.contains(added)) members.push_back(member(added));
    }
    const auto shown = read_values(owner.set, {1});
    REQUIRE(shown.size() == 1);
    REQUIRE(shown[0].value ==
            (counts ? std::to_string(total) : encode_collection(ValueType::CrdtSet, members)));
  }
}

struct Crdts : LayoutCluster {
  using LayoutCluster::LayoutCluster;
  std::int64_t add(std::size_t at, std::int64_t amount, const std::string& level = "quorum") {
    const ApplyReply reply = apply(at, wanting({{"ADD", std::to_string(amount)}}, level));
    REQUIRE(reply.outcome == Outcome::Ok);
    return reply.replies.at(0).integer;
  }
  void cut_off(std::size_t node) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (i != node) world.cut(address(i), address(node));
    }
  }
  void heal() {
    world.heal_all();
    world.run_for(10s);
  }
};

TEST_CASE("crdt: both sides of a cut count (after a repeated import and a mistaken INCR)",
          "[crdt]") {
  Crdts c;
  WriteRequest imported = c.request("k", "100", "all");
  imported.type = ValueType::Counter;
  for (const std::size_t at : c.own) REQUIRE_FALSE(c.write(at, imported).error);
  CHECK(c.apply(0, c.wanting({{"INCR"}})).error.value_or(Error{}).message.starts_with("WRONGTYPE"));
  c.cut_off(c.own[2]);
  CHECK(c.add(c.own[2], 1, "one") == 101);
  CHECK(c.add(c.other, 20, "any") == 120);
  c.heal();
  CHECK(c.text("k", "all") == "121");
  CHECK(c.add(c.other, 1, "serial") == 122);
  CHECK(c.add(c.own[1], 1, "one") == 123);
  CHECK(c.text("k") == "123");
}

TEST_CASE("crdt: an update at quorum knows of a delete that its owner has missed", "[crdt]") {
  Crdts c;
  c.add(c.own[0], 5, "all");
  c.down(c.own[0]);
  WriteRequest erase = c.request("k", "", "quorum");
  erase.value.reset();
  erase.context = c.get(c.other, "k", "quorum").context;
  REQUIRE_FALSE(c.write(c.other, erase).error);
  c.up(c.own[0]);
  CHECK(c.add(c.own[0], 1) == 1);
  CHECK(c.text("k", "all") == "1");
}

TEST_CASE("crdt: goes to another owner only if the first has done nothing", "[crdt]") {
  Crdts c;
  c.fill_disk(c.own[0]);
  CHECK(c.add(c.other, 1) == 1);
  c.delay(c.own[1], runtime::Verb::Lead, 5s);
  CHECK(c.apply(c.other, c.wanting({{"ADD", "10"}}, "one")).outcome == Outcome::Unknown);
  ApplyRequest again = c.wanting({{"ADD", "10"}});
  again.is_retry = true;
  CHECK(c.apply(c.own[2], again).outcome == Outcome::Unknown);
  CHECK(c.text("k") == "11");
}

TEST_CASE("crdt: keeps its first expiry, and refuses what it cannot do", "[crdt]") {
  Crdts c;
  ApplyRequest first = c.wanting({{"ADD", std::to_string(INT64_MAX - 1)}});
  first.default_expiry = {Expiry::Kind::After, 1000};
  REQUIRE_FALSE(c.apply(c.other, first).error);
  CHECK(c.add(0, 1) == INT64_MAX);
  for (const Command& wrong :
       {Command{"ADD", "1"}, Command{"ADD", "1.5"}, Command{"ADDMEMBER", "m"}}) {
    const ApplyReply reply = c.apply(c.other, c.wanting({wrong}));
    CHECK((reply.replies.at(0).kind == CommandReply::Kind::Error && !reply.has_changed));
  }
  CHECK(c.apply(0, c.wanting({{"IFABSENT"}, {"ADD", "-1"}})).outcome == Outcome::NotWritten);
  c.world.run_for(2s);
  CHECK(c.add(0, 1) == 1);
  Crdts last_writer(true);
  CHECK(last_writer.apply(0, last_writer.wanting({{"ADD", "1"}})).outcome == Outcome::NotWritten);
}

}  // namespace

}  // namespace parley::replication::test
