// The ledger of the stores: changes that are sound, and the same made false.
#include "tests/sim/truth/ledger.h"

#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

using replication::Dot;
using replication::Sibling;
using replication::VersionSet;

constexpr const char* kHere = "127.0.0.1";
constexpr const char* kThere = "127.0.0.2";

// One write of a client, under an op-id, with 2 s.
struct Desk {
  Desk() {
    WriteRecord& write = history.new_write(0, "key", "quorum");
    write.op.octets[0] = 7;
    write.deadline = Instant{} + 2s;
    number = write.number;
    history.begin_write(number, Instant{});
    ledger.has_known_age = [this](const auto&, const auto&) { return has_known_age; };
  }
  VersionSet with(VersionSet set, const Dot& dot, const replication::VersionVector& seen = {}) {
    set.write(seen, Sibling{dot, false, history.write(number).op, "v"});
    return set;
  }
  void change(const VersionSet& before, const VersionSet& after, Instant at = Instant{} + 1s) {
    const StorageId own = dot_of(1, 1).actor.storage;
    ledger.judge({kHere, "key", own, before, after, &recent, started}, at);
  }
  std::string found() const {
    return history.violations().empty() ? "" : history.violations().front().rule;
  }

  History history;
  Ledger ledger{history};
  WriteNumber number = 0;
  bool has_known_age = true;
  std::multimap<OpId, Dot> recent;
  Instant started{};
};

}  // namespace

TEST_CASE("ledger: a record may only learn", "[ledger]") {
  Desk desk;
  const VersionSet one = desk.with({}, dot_of(2, 1)), other = desk.with({}, dot_of(3, 1));
  VersionSet both = one;
  both.merge(other);
  desk.change(one, both);
  CHECK(desk.found().empty());
  desk.change(one, other);
  CHECK(desk.found() == "forgets");
}

TEST_CASE("ledger: whose clock is off stamps nothing, once it has known for long", "[ledger]") {
  Desk desk;
  desk.history.last_writer_wins = true;
  Duration off{};
  desk.ledger.clock_off_for = [&](const std::string& node) {
    CHECK(node == kHere);
    return off;
  };
  VersionSet stamped;
  stamped.write({}, Sibling{dot_of(1, 1), false, desk.history.write(desk.number).op, "v", 1});
  SECTION("it is right") {}
  SECTION("a write was under way when it was found to be off") { off = 10s; }
  SECTION("no such write can be") { off = 11s; }
  bool hinted = false;
  SECTION("it comes from a hint, for which it was minted before") {
    off = 11s;
    hinted = true;
    desk.ledger.judge_hint(kThere, {{}, {1, 0, "key"}}, {}, stamped);
  }
  desk.change({}, stamped);
  CHECK(desk.found() == (off > 10s && !hinted ? "clock" : ""));
}

TEST_CASE("ledger: a retry mints nothing where its write is", "[ledger]") {
  Desk desk;
  const VersionSet first = desk.with({}, dot_of(1, 1));
  const VersionSet elsewhere = desk.with({}, dot_of(2, 1));
  desk.change(elsewhere, desk.with(elsewhere, dot_of(1, 1)));  // minted by another owner before
  desk.change(first, desk.with(first, dot_of(1, 2), vector_with({dot_of(1, 1)})));
  SECTION("nor does it replace it") { CHECK(desk.found() == "twice"); }
}

TEST_CASE("ledger: a repeat mints nothing where its write has been (until a restart)", "[ledger]") {
  const bool restarts = GENERATE(false, true);
  Desk desk;
  const VersionSet first = desk.with({}, dot_of(2, 1));
  VersionSet deleted = first;
  deleted.write(first.context(), {dot_of(2, 2), true, {}, {}});
  desk.change({}, first);
  desk.change(first, deleted);
  if (restarts) desk.recent.clear();
  desk.change(deleted, desk.with(deleted, dot_of(1, 1)));
  CHECK(desk.found() == (restarts ? "" : "twice"));
}

TEST_CASE("ledger: a repeat mints nothing where its write was acknowledged (after its delete)",
          "[ledger]") {
  Desk desk;
  client::WriteResult receipt = ok_write(dot_of(2, 1), {});
  std::string verdict;
  SECTION("this node has acknowledged it") { verdict = "twice"; }
  SECTION("only others have") { std::swap(receipt.replicas[0].state, receipt.replicas[2].state); }
  SECTION("this node has started since") { desk.started += 1ms; }
  SECTION("what it has acknowledged may be a repeat") { desk.history.begin_write(desk.number, {}); }
  desk.history.end_write(desk.number, {Instant{}, 2s}, receipt, Instant{} + 30ms);
  VersionSet deleted;
  deleted.write(vector_with({dot_of(2, 1)}), {dot_of(3, 1), true, {}, {}});
  desk.change({}, deleted);
  desk.change(deleted, desk.with(deleted, dot_of(1, 1)));
  CHECK(desk.found() == verdict);
}

TEST_CASE("ledger: a write replaces the own dots of its context", "[ledger]") {
  Desk desk;
  VersionSet before;
  before.write({}, {dot_of(2, 1), false, {}, "earlier"});
  desk.history.write(desk.number).own_dots = {dot_of(2, 1)};
  desk.change(before, desk.with(before, dot_of(1, 1)));
  CHECK(desk.found() == "resurrected");
}

// Simulator seed 61008921: on a full disk an owner kept the write as a hint for itself, and had
// minted the retry when that hint was delivered.
TEST_CASE("ledger: what an owner minted onto a hint is no second mint when it arrives",
          "[ledger]") {
  Desk desk;
  const VersionSet hinted = desk.with({}, dot_of(1, 1));
  const VersionSet retried = desk.with({}, dot_of(1, 2));
  desk.ledger.hint_kept(kHere, {NodeId{}, {1, 0, "key"}}, hinted);
  desk.change({}, retried);
  VersionSet both = retried;
  both.merge(hinted);
  desk.change(retried, both);
  CHECK(desk.found().empty());
}

TEST_CASE("ledger: a write that was passed on is minted in time, or not at all", "[ledger]") {
  Desk desk;
  const auto minted = [&desk](std::uint64_t counter) { return desk.with({}, dot_of(1, counter)); };
  desk.change({}, minted(1), Instant{} + 3s);
  CHECK(desk.found().empty());
  desk.has_known_age = false;
  desk.change({}, minted(2), Instant{} + 9s);
  CHECK(desk.found().empty());
  desk.has_known_age = true;
  SECTION("late") {
    desk.change({}, minted(3), Instant{} + 9s);
    CHECK(desk.found() == "late");
  }
  SECTION("late, whatever was lost here") {
    desk.history.lost(kHere, Instant{});
    desk.change({}, minted(3), Instant{} + 9s);
    CHECK(desk.found() == "late");
  }
  SECTION("late, though it has no deadline") {
    desk.history.write(desk.number).deadline = {};
    desk.change({}, minted(3), Instant{} + 9s);
    CHECK(desk.found() == "late");
  }
  SECTION("late, unless a copy of this node has stood in since the write began") {
    const bool is_own = GENERATE(false, true), is_since = GENERATE(false, true);
    desk.ledger.copied_nodes.insert(is_own ? kHere : kThere);
    desk.history.lost(kHere, Instant{} + (is_since ? 1ms : -1ms));
    desk.change({}, minted(3), Instant{} + 9s);
    CHECK(desk.found() == (is_own && is_since ? "" : "late"));
    CHECK(desk.history.excuses.uses("minted_by_copy") == (is_own && is_since ? 1 : 0));
  }
  SECTION("not minted: it comes back from others") {
    desk.change({}, minted(1), Instant{} + 9s);
    CHECK(desk.found().empty());
  }
}

TEST_CASE("ledger: only a write in memory may be minted again, and late", "[ledger]") {
  Desk desk;
  const bool is_in_memory = GENERATE(false, true);
  desk.history.write(desk.number).memory = is_in_memory;
  const VersionSet first = desk.with({}, dot_of(1, 1));
  desk.change(first, desk.with(first, dot_of(1, 2)), Instant{} + 9s);
  CHECK(desk.found() == (is_in_memory ? "" : "twice"));
  CHECK(desk.history.excuses.uses("memory_mint") == (is_in_memory ? 2 : 0));
}

TEST_CASE("ledger: a version has the same stamp everywhere", "[ledger]") {
  Desk desk;
  desk.history.last_writer_wins = true;
  for (const replication::Stamp stamp : {5U, 5U, 6U}) {
    VersionSet set;
    set.write({}, Sibling{dot_of(2, 1), false, {}, "v", stamp});
    desk.change({}, set);
    CHECK(desk.found() == (stamp == 5 ? "" : "dot"));
  }
}

TEST_CASE("ledger: a hint goes when its target has had it, and only grows", "[ledger]") {
  Desk desk;
  NodeId there;
  there.octets[0] = 2;
  const storage::HintKey key{there, {1, 0, "key"}};
  const VersionSet old = desk.with({}, dot_of(1, 1)), fresh = desk.with(old, dot_of(1, 2));
  desk.ledger.node_is(there, kThere);
  desk.ledger.judge_hint(kHere, key, old, fresh);
  desk.ledger.hint_kept(kHere, key, fresh);
  SECTION("all of it") {
    desk.ledger.stored(kThere, "key", fresh.context(), Instant{});
    desk.ledger.hint_erased(kHere, key);
    CHECK(desk.found().empty());
  }
  SECTION("the older part") {
    desk.ledger.stored(kThere, "key", old.context(), Instant{});
    desk.ledger.hint_erased(kHere, key);
    CHECK(desk.found() == "hint");
  }
  SECTION("none of it, while a copy stands in for the target or after a loss") {
    const bool is_target = GENERATE(false, true), is_away = GENERATE(false, true);
    desk.history.lost(is_target ? kThere : kHere, is_away ? Instant::max() : Instant{});
    desk.ledger.hint_erased(kHere, key);
    CHECK(desk.found() == (is_target && is_away ? "" : "hint"));
  }
  SECTION("all of it, in place of a target that owns the key no more") {
    for (std::uint8_t i = 3; i < 6; ++i) {
      NodeId owner;
      owner.octets[0] = i;
      const std::string address = "127.0.0." + std::to_string(i);
      desk.ledger.node_is(owner, address);
      // The last one has not had all of it.
      const bool all = i < 5 || GENERATE(true, false);
      desk.ledger.stored(address, "key", (all ? fresh : old).context(), Instant{});
      if (i < 5) continue;
      desk.ledger.hint_erased(kHere, key);
      CHECK(desk.found() == (all ? "" : "hint"));
    }
  }
  SECTION("its holder leaves, and another node or only the holder has it") {
    const std::string other = GENERATE("127.0.0.3", kHere);
    desk.ledger.leavers.insert(kHere);
    desk.ledger.node_is(NodeId{}, other);
    desk.ledger.stored(other, "key", fresh.context(), Instant{});
    desk.ledger.hint_erased(kHere, key);
    CHECK(desk.found() == (other == kHere ? "hint" : ""));
  }
  SECTION("one more, for a target that has its share") {
    desk.ledger.hint_begun(kHere, key, 65536, 65536);
    CHECK(desk.found().empty());
    desk.ledger.hint_begun(kHere, key, 65537, 65536);
    CHECK(desk.found() == "bounds");
  }
  SECTION("overwritten") {
    desk.ledger.judge_hint(kHere, key, fresh, old);
    CHECK(desk.found() == "forgets");
  }
}

TEST_CASE("ledger: a node erases only what all owners have", "[ledger]") {
  Desk desk;
  const VersionSet set = desk.with({}, dot_of(1, 1));
  for (const char* node : {kHere, kThere, "127.0.0.3", "127.0.0.4"})
    desk.ledger.came(node, "key", set.context());
  const Instant now{10s};
  desk.ledger.judge_erased(kHere, "key", set, now);
  REQUIRE(desk.found().empty());
  std::string rule = "erased";
  SECTION("one has given it back") { desk.ledger.erased(kThere, "key", now); }
  SECTION("one lost it long ago") { desk.ledger.lost(kThere, now - 6s); }
  SECTION("one has just lost it") {
    desk.ledger.lost(kThere, now - 1s);
    rule.clear();
  }
  desk.ledger.judge_erased(kHere, "key", set, now);
  CHECK(desk.found() == rule);
}

TEST_CASE("ledger: a wrong clock excuses only the stamps that it can explain", "[ledger]") {
  const auto [lead, ago, stamp, rule] = GENERATE(table<Duration, Duration, Duration, std::string>({
      {60s, 100s, 60s, ""},
      {60s, 0s, 70s, "time"},
      {-60s, 0s, 10s, "time"},
      {-60s, 0s, -60s, ""},
      {-60s, 100s, -60s, "time"},
  }));
  Desk desk;
  desk.history.last_writer_wins = true;
  desk.history.clocks_were_wrong = [] { return true; };
  desk.ledger.note_wrong_clock(lead, Instant{} - ago);
  const auto millis = static_cast<replication::Stamp>(fake::wall_at(Instant{} + stamp).millis);
  VersionSet stamped;
  stamped.write(
      {}, Sibling{dot_of(1, 1), false, desk.history.write(desk.number).op, "v", millis << 16});
  desk.change({}, stamped);
  CHECK(desk.found() == rule);
}

TEST_CASE("ledger: a purged value returns only from a disk that is older than it", "[ledger]") {
  Desk desk;
  const VersionSet value = desk.with({}, dot_of(1, 1));
  VersionSet deleted = value;
  deleted.write(value.context(), Sibling{dot_of(1, 2), true, {}, ""});
  repair::PurgeState state{{.stage = 3, .fence = 2, .horizon = {1000}}};
  const auto change = [&](const VersionSet& before, const VersionSet& after) {
    desk.ledger.judge_session({kHere, "session", {}, before, after}, state, Instant{});
  };
  const auto keep_old_disk = [&](storage::KeyspaceNumber keyspace) {
    desk.ledger.purges.on_state(kThere, {.kept_old_disk = {1}, .kept = {keyspace}});
  };
  const std::string disk =
      GENERATE("none", "kept before", "kept after", "of another keyspace", "fenced");
  INFO(disk);
  if (disk == "kept before") keep_old_disk(1);
  change({}, value);
  change(deleted, {});
  change({}, desk.with({}, dot_of(2, 1)));
  REQUIRE(desk.found().empty());
  if (disk == "kept after") keep_old_disk(1);
  if (disk == "of another keyspace") keep_old_disk(2);
  if (disk == "fenced") state.numbers.stage = 1;
  change({}, value);
  CHECK(desk.found() == (disk == "kept after" || disk == "fenced" ? "" : "resurrected"));
}

}  // namespace parley::sim
