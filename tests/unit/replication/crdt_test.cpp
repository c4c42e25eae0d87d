// Counters and CRDT sets: against a model of who has seen what, and on five nodes.

#include "base/collection.h"
#include "tests/unit/replication/crdt_owner.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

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

// These callers never read. Each passes on the context of its last reply, to any owner.
TEST_CASE("crdt: deletes remove nothing that nobody has seen (chains of replies)",
          "[crdt][model]") {
  const bool counts = GENERATE(false, true);
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed, counts);
    Random random(seed);
    auto owners = crdt_owners(random.fork("ids"));
    std::vector<CausalContext> callers(2);
    Bytes added;
    for (char step = 'a'; step <= 'z'; ++step) {
      CrdtOwner& owner = owners[random.below(3)];
      const auto what = step == 'a' ? 0 : random.below(3);
      if (what == 0) {
        added += step;
        REQUIRE(owner.run(counts ? Command{"ADD", "1"} : Command{"ADDMEMBER", {step}}));
      } else if (what == 1) {
        owner.set.merge(VersionSet(owners[random.below(3)].set));
      } else {
        CausalContext& context = callers[random.below(2)];
        MintRequest request{{}, std::nullopt, context.vector, random.id<OpId>()};
        request.own_dots = context.own_dots;
        const auto deleted = decide_mint({storage::Condition::Sound, owner.set}, request, owner.id,
                                         owner, {64, 4_MiB});
        owner.set = deleted->set;
        context = context_after_write(context, deleted->dot, owner.set);
      }
    }
    for (const std::size_t other : {1U, 2U}) owners[0].set.merge(owners[other].set);
    std::vector<ByteView> members;
    for (const char& member : added) members.emplace_back(&member, 1);
    REQUIRE(owners[0].shown({1}) == (counts ? std::to_string(added.size())
                                            : encode_collection(ValueType::CrdtSet, members)));
  }
}

// The first owner keeps the counter alive. The others hear of that late, sweep it and begin anew.
TEST_CASE("crdt: every update counts while the expiry slides (random merges)", "[crdt]") {
  Random random(GENERATE(range(std::uint64_t{1}, std::uint64_t{21})));
  const bool is_alone = GENERATE(false, true);  // its touches after the first are unconfirmed
  auto owners = crdt_owners(random.fork("ids"));
  const Expiry ttl = random.below(2) == 0 ? Expiry::never() : Expiry::after(4ms);
  const auto merge = [](VersionSet& into, const VersionSet& from) {
    VersionSet reverse = from;
    reverse.merge(into);
    if (from.replaces(into)) REQUIRE(reverse == from);
    into.merge(from);
    REQUIRE(into == reverse);
    reverse.merge(from);
    REQUIRE(into == reverse);
  };
  WallTime now{1000};
  int total = owners[0].run({"ADD", "1"}, now, ttl);
  for (; now.millis < 1200; ++now.millis) {
    const Expiry later = Expiry::after(std::chrono::milliseconds(2 + random.below(8)));
    is_alone&& now.millis > 1000 ? owners[0].touch_alone(later, now) : owners[0].touch(later, now);
    CrdtOwner& owner = owners[random.below(3)];
    const auto what = random.below(5);
    if (what < 2) total += owner.run({"ADD", "1"}, now, ttl);
    if (what == 2) drop_expired_values(owner.set, fake::fresh_time(now).to_drop());
    if (what > 2) merge(owner.set, VersionSet(owners[random.below(3)].set));
  }
  for (const std::size_t other : {1U, 2U}) merge(owners[0].set, owners[other].set);
  CHECK(owners[0].shown(now) == std::to_string(total));
  CHECK(owners[0].shown({1210}) == "nothing");
}

TEST_CASE("crdt: an expired count and the next one stay apart", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &b = owners[1], &c = owners[2];
  a.run({"ADD", "1000"}, {10}, Expiry::after(90ms));
  SECTION("a slower clock does not bring it back") {
    a.run({"ADD", "1"}, {101}, Expiry::after(90ms));
    b.set = a.set;
    b.run({"ADD", "1"}, {98});
    b.touch(Expiry::never(), {99});
    CHECK(b.shown({500}) == "2");
  }
  SECTION("its touch does not end the next one, which a stale owner has joined with it") {
    b.set = a.set;
    a.touch(Expiry::after(10ms), {20});
    c.run({"ADD", "1"}, {40});
    b.set.merge(c.set);
    b.run({"ADD", "1"}, {50});
    a.set.merge(b.set);
    CHECK(a.shown({60}) != "nothing");
  }
}

TEST_CASE("crdt: an unconfirmed touch lengthens a count that was never touched", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &lone = owners[1];
  a.run({"ADD", "1000"}, {10}, Expiry::after(90ms));
  lone.set = a.set;
  a.run({"ADD", "100"}, {20});
  lone.touch_alone(GENERATE(Expiry::after(1s), Expiry::never()), {50});
  lone.run({"ADD", "10"}, {150});
  std::string expected = "1110";
  SECTION("the other side sweeps it") {
    drop_expired_values(a.set, fake::fresh_time({200}).to_drop());
  }
  SECTION("the other side begins anew") {
    a.run({"ADD", "1"}, {200}, Expiry::after(900ms));
    expected = "1111";
  }
  SECTION("the other side has shortened it") {
    a.touch(Expiry::after(10ms), {30});
    expected = "nothing";
  }
  a.set.merge(lone.set);
  lone.set.merge(a.set);
  CHECK(a.set == lone.set);
  CHECK(a.shown({500}) == expected);
}

TEST_CASE("crdt: an unconfirmed touch does not end a count that it has not seen", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  owners[0].run({"ADD", "1000"}, {1000}, Expiry::after(1s));
  owners[1].run({"ADD", "1"}, {900}, Expiry::after(100ms));
  owners[1].touch_alone(Expiry::after(200ms), {950});
  owners[0].set.merge(owners[1].set);
  CHECK(owners[0].shown({1500}) == "1000");
}

TEST_CASE("crdt: a lengthened count gives its end to a later one (it was touched before)",
          "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &lone = owners[1];
  a.run({"ADD", "1000"}, {10});
  a.touch(Expiry::at({100}), {20});
  lone.set = a.set;
  lone.touch_alone(Expiry::at({500}), {50});
  a.run({"ADD", "1"}, {200});
  a.set.merge(lone.set);
  CHECK(a.shown({499}) == "1001");
  CHECK(a.shown({500}) == "nothing");
}

TEST_CASE("crdt: a touch finds the expiry of any part", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  owners[0].run({"ADD", "1"});
  owners[1].run({"ADD", "1"}, {1}, Expiry::after(1s));
  owners[0].set.merge(owners[1].set);
  CHECK(decide_touch(owners[0].set, Touch::Yes, Expiry::never(), *fake::fresh_time({2}).to_write())
            .found.had_expiry);
}

TEST_CASE("crdt: a key that is full of expired values needs a majority", "[crdt]") {
  CrdtOwner owner = crdt_owners(Random(1)).front();
  const Command add{"ADDMEMBER", Bytes(900_KiB, 'x')};
  for (const int now : {1, 2, 3, 4}) REQUIRE(owner.run(add, {now}, Expiry::after(1ms)));
  CHECK_FALSE(owner.run(add, {5}));
  owner.reach = ReadReach::Majority;
  CHECK(owner.run(add, {5}));
  CHECK(owner.set.siblings().size() == 2);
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

TEST_CASE("crdt: a stored update is not made again (it met a promise, and no leader took it)",
          "[crdt]") {
  Crdts c;
  for (const std::size_t at : {c.own[1], c.own[2]}) {
    c.delay(at, runtime::Verb::ReadCopy, 300ms);
    c.delay(at, runtime::Verb::StoreCopy, 100ms);
  }
  std::optional<ApplyReply> got;
  c.coordinator(c.own[0]).apply(c.wanting({{"ADD", "1"}}),
                                [&](ApplyReply reply) { got = std::move(reply); });
  c.world.run_for(200ms);
  for (const std::size_t at : {c.own[1], c.own[2]})
    c.hold(at, "k", VersionSet(SerialRecord{{{5}, 1}, {}, {}}).encode());
  auto& calls = c.nodes[c.own[0]].rpc->calls;
  REQUIRE(c.world.run_until([&] { return calls[runtime::Verb::StoreCopy] > 0; }, 1s));
  c.dead = {c.own[1], c.own[2]};
  c.publish_to(c.own[0], c.base.ring);
  REQUIRE(c.world.run_until([&] { return got.has_value(); }, 3s));
  CHECK(got->outcome == Outcome::Unknown);
  c.dead.clear();
  c.publish();
  CHECK(c.text("k") == "1");
}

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
