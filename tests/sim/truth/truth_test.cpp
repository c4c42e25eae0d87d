// The look behind the replies: a real store on a simulated disk, and replies about it that are true
// or false.
#include "tests/sim/truth/truth.h"

#include <sqlite3.h>

#include "ring/ring.h"
#include "storage/sqlite/sqlite_settings.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/story.h"
#include "tests/sim/truth/ledger.h"
#include "tests/sim/truth/store_audit.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

using replication::Dot;
using replication::VersionSet;

constexpr const char* kAddress = "127.0.0.1";

// One node's disk with an open store, beside a history of one key.
struct Stage {
  Stage() {
    vfs.mount("/127.0.0.1", disk);
    truth.add(kAddress, "/127.0.0.1", disk);
    open();
  }
  WriteNumber put(const Dot& dot) {
    story.history.set_owners("key", {});  // the story's receipts name three
    const WriteNumber number = story.put(dot);
    story.history.set_owners("key", {kAddress});
    return number;
  }
  void open() {
    metrics = {};  // A registry points into its store, so each start needs a new one.
    const storage::SqliteSettings settings = vfs.settings("/127.0.0.1");
    auto opened =
        storage::open_sqlite_store_with(settings, "/127.0.0.1", options, world.node("one").loop(),
                                        Logger{}, metrics, [](const Error&) {});
    REQUIRE(opened.ok());
    store = std::move(*opened);
  }
  static VersionSet set_of(WriteNumber number, const Dot& dot) {
    VersionSet set;
    OpId op;
    op.octets[0] = static_cast<std::uint8_t>(number + 1);  // as Story gives it
    set.write({}, {dot, false, op, value_of(number, 8)});
    return set;
  }
  static storage::RecordKey record() {
    return {storage::kDefaultKeyspace, kWholeKeys.token_of("key"), "key"};
  }
  void keep(const VersionSet& set, storage::Durability durability = storage::Durability::Fsync) {
    bool done = false;
    store->update(
        record(), [&set](const auto&) { return set.encode(); }, durability,
        [&done](const auto& updated) { done = updated.ok(); });
    world.run_until([&done] { return done; }, 1s);
    world.run_for(1s);
    REQUIRE(done);
  }
  void keep_hint(const VersionSet& set) {
    bool done = false;
    NodeId target;
    target.octets[0] = 2;
    store->update_hint(
        {target, record()}, false, WallTime{}, [&set](const auto&) { return set.encode(); },
        [&done](const auto& updated) { done = updated.ok(); });
    world.run_until([&done] { return done; }, 1s);
    REQUIRE(done);
  }
  void judge(WriteNumber number, const Dot& dot, const std::string& state) {
    client::WriteResult reply = ok_write(dot, {});
    reply.replicas = {{"", kAddress, state, state == "hinted" ? kAddress : ""}};
    truth.judge(story.history.writes()[number], reply);
  }

  fake::World world;
  SimVfs vfs{1, [] { return WallTime{}; }};
  SimDisk disk{Random(1)};
  Story story;
  Truth truth{vfs, story.history, Random(1), 1};
  MetricRegistry metrics;
  storage::StoreOptions options;
  std::unique_ptr<storage::Store> store;
};

const auto kA1 = dot_of(1, 1), kB1 = dot_of(2, 1);

}  // namespace

TEST_CASE("truth: an ack whose write is on the disk is true, another is not", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1), other = stage.put(kB1);
  stage.keep(Stage::set_of(put, kA1));
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found().empty());
  stage.judge(other, kB1, "durable");
  CHECK(stage.story.found() == "untrue");
}

TEST_CASE("truth: what is written and not synced is on no disk", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1), other = stage.put(kB1);
  stage.keep(Stage::set_of(put, kA1));
  VersionSet both = Stage::set_of(put, kA1);
  both.merge(Stage::set_of(other, kB1));
  int looked = 0;
  stage.disk.add_fault([&](DiskCall call, const auto&) {
    if (call != DiskCall::Sync || looked++ > 0) return DiskVerdict::Proceed;
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found().empty());
    stage.judge(other, kB1, "durable");  // an ack that left too early
    return DiskVerdict::Proceed;
  });
  stage.keep(both);
  CHECK(looked > 0);
  CHECK(stage.story.found() == "untrue");
  stage.judge(other, kB1, "durable");
  CHECK(stage.story.found() == "untrue");
}

TEST_CASE("truth: a second look finds what became of the disk since the first", "[truth]") {
  Stage stage;
  const DiskImage before = stage.disk.durable_image();
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  stage.judge(put, kA1, "durable");
  REQUIRE(stage.story.found().empty());
  SECTION("rot, of which no log tells") {
    REQUIRE(stage.disk.damage("parley.db-wal", value_of(put, 8)));
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found() == "untrue");
  }
  SECTION("an earlier day of the disk, in another life") {
    stage.store.reset();
    stage.disk.power_cut();
    stage.disk.restore(before);
    stage.open();
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found() == "untrue");
  }
}

TEST_CASE("truth: a look leaves nothing open that a checkpoint would wait for", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  stage.judge(put, kA1, "durable");
  sqlite3* writer = nullptr;
  REQUIRE(sqlite3_open_v2("/127.0.0.1/parley.db", &writer, SQLITE_OPEN_READWRITE, SimVfs::kName) ==
          SQLITE_OK);
  // A connection learns of the log when it first reads.
  REQUIRE(sqlite3_exec(writer, "SELECT * FROM journal", nullptr, nullptr, nullptr) == SQLITE_OK);
  int in_log = -1, moved = -1;
  CHECK(sqlite3_wal_checkpoint_v2(writer, nullptr, SQLITE_CHECKPOINT_TRUNCATE, &in_log, &moved) ==
        SQLITE_OK);
  CHECK(in_log == 0);
  sqlite3_close(writer);
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found().empty());
}

TEST_CASE("truth: what a failed sync left in the cache is on no disk", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1);
  stage.disk.add_fault([](DiskCall call, const auto&) {
    return call == DiskCall::Sync ? DiskVerdict::IoError : DiskVerdict::Proceed;
  });
  const VersionSet set = Stage::set_of(put, kA1);
  stage.store->update(
      Stage::record(), [&set](const auto&) { return set.encode(); }, storage::Durability::Fsync,
      [](const auto&) {});
  stage.world.run_for(1s);
  stage.disk.faults.clear();
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found() == "untrue");
}

TEST_CASE("truth: a disk whose process is gone is read too", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1), other = stage.put(kB1);
  stage.keep(Stage::set_of(put, kA1));
  stage.disk.power_cut();
  stage.store.reset();
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found().empty());
  stage.judge(other, kB1, "durable");
  CHECK(stage.story.found() == "untrue");
  stage.open();  // looking has left nothing behind that a start would meet
}

TEST_CASE("truth: where the last writer wins, a copy that shows an earlier write has nothing",
          "[truth]") {
  Stage stage;
  stage.story.history.last_writer_wins = true;
  const auto put = stage.put(kA1), other = stage.put(kB1);
  const auto set_at = [](WriteNumber number, const Dot& dot, replication::Stamp stamp) {
    VersionSet set;
    auto sibling = Stage::set_of(number, dot).siblings().front();
    sibling.stamp = stamp;
    set.write({}, sibling);
    return set;
  };
  const VersionSet early = set_at(put, kA1, 5);
  const auto late = set_at(other, kB1, 9).siblings().front();
  stage.story.history.stamps.add("key", early.siblings().front(), true);
  stage.story.history.stamps.add("key", late, true);
  SECTION("it shows the later one") {
    VersionSet both = early;
    both.merge(set_at(other, kB1, 9));
    stage.keep(both);
    stage.keep_hint(both);
    stage.judge(other, kB1, "durable");
    stage.judge(put, kA1, "hinted");
    CHECK(stage.story.found().empty());
  }
  SECTION("it has seen both, and shows the earlier one") {
    VersionSet wrong;
    wrong.write(vector_with({kB1}), early.siblings().front());
    stage.keep(wrong);
    stage.judge(other, kB1, "durable");
    CHECK(stage.story.found() == "untrue");
  }
  SECTION("it is a hint that does") {
    VersionSet wrong;
    wrong.write(vector_with({kB1}), early.siblings().front());
    stage.keep_hint(wrong);
    stage.judge(other, kB1, "hinted");
    CHECK(stage.story.found() == "untrue");
  }
}

TEST_CASE("truth: a kept hint is on its holder's disk, or with its target", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1), other = stage.put(kB1);
  stage.keep_hint(Stage::set_of(put, kA1));
  stage.judge(put, kA1, "hinted");
  CHECK(stage.story.found().empty());
  stage.judge(other, kB1, "hinted");
  CHECK(stage.story.found() == "untrue");
  stage.keep(Stage::set_of(other, kB1));
  stage.judge(other, kB1, "hinted");
  CHECK(stage.story.found() == "untrue");  // the same one
  stage.judge(put, kA1, "durable");        // a hint is no copy
  CHECK(stage.story.found() == "untrue untrue");
}

TEST_CASE("truth: a read at a majority shows what as many disks hold", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  if (GENERATE(false, true)) stage.story.history.set_owners("key", {});
  ReadRecord read;
  read.key = "key";
  read.level = "quorum";
  read.result.required = 1;  // there is one disk
  read.context = vector_with({kA1});
  stage.truth.judge(read);
  CHECK(stage.story.found().empty());
  read.context = vector_with({kA1, kB1});
  stage.truth.judge(read);
  CHECK(stage.story.found() == "untrue");
}

TEST_CASE("truth: a disk that lost something is held to what came later", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1);  // and the disk does not have it
  const Instant begun = stage.story.history.writes()[put].begun;
  const auto [address, at, rule] = GENERATE(table<std::string, Duration, std::string>({
      {kAddress, 1ms, ""},           // struck after it was begun
      {kAddress, -1ms, "untrue"},    // before
      {"127.0.0.2", 1ms, "untrue"},  // another one
  }));
  stage.story.history.lost(address, begun + at);
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found() == rule);
}

TEST_CASE("truth: a record that rotted unseen bears nothing out, and denies nothing", "[truth]") {
  Stage stage;
  stage.store.reset();
  REQUIRE(stage.options.memory_bytes.set(0).ok());  // a run has it at once
  stage.open();
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  Random random(1);
  REQUIRE(rot_record(stage.disk, random));
  SECTION("where nothing was struck") {
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found() == "untrue");
  }
  const Instant before = stage.story.history.writes()[put].begun - 1ms;
  SECTION("where an earlier disk was lost") {
    stage.story.history.lost(kAddress, before);
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found() == "untrue");
  }
  SECTION("where rot struck before the call, and before or after the version was stored") {
    const bool is_newer = GENERATE(false, true);
    stage.story.history.lost(kAddress, before);
    stage.story.history.excuses.grant("unseen_rot", kAddress, Period::since(before));
    stage.truth.first_stored = [=](const Dot&) { return before + (is_newer ? 1ms : 0ms); };
    stage.judge(put, kA1, "durable");
    CHECK(stage.story.found() == (is_newer ? "untrue" : ""));
  }
}

TEST_CASE("truth: a flushed write is on the disk while its run is", "[truth]") {
  Stage stage;
  stage.store.reset();
  REQUIRE(stage.options.memory_bytes.set(0).ok());
  stage.open();
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  const std::string run = "runs/" + stage.disk.list_folder("runs").at(0);
  const std::string fate = GENERATE("stays", "lost", "cut", "unsynced name");
  if (fate == "lost") stage.disk.remove(run);
  if (fate == "cut") stage.disk.open(run, false)->written.pop_back();
  if (fate == "unsynced name") stage.disk.open(run, false)->durable_entry = false;
  stage.judge(put, kA1, "durable");
  CHECK(stage.story.found() == (fate == "stays" ? "" : "untrue"));
}

TEST_CASE("truth: the end is what all owners hold, deletes too", "[truth]") {
  Stage stage;
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  const auto state = stage.truth.judge_end({"key"}).front();
  REQUIRE(state.has_value());
  REQUIRE(state->siblings.size() == 1);
  CHECK(state->siblings[0].write == put);
  CHECK(state->siblings[0].dot == kA1);
  CHECK(state->context == vector_with({kA1}));
  SECTION("another owner's disk holds less") {
    SimDisk empty{Random(2)};
    stage.truth.add("127.0.0.2", "/127.0.0.2", empty);
    stage.story.history.set_owners("key", {kAddress, "127.0.0.2"});
    CHECK_FALSE(stage.truth.judge_end({"key"}).front().has_value());
    CHECK(stage.story.found() == "converge");
  }
  SECTION("a hint is left, of what is there") {
    stage.keep_hint(Stage::set_of(put, kA1));
    stage.truth.judge_end({"key"});
    CHECK(stage.story.found().empty());
  }
  SECTION("a hint is left, of what no owner has") {
    stage.keep_hint(Stage::set_of(stage.put(kB1), kB1));
    stage.truth.judge_end({"key"});
    CHECK(stage.story.found() == "stray");
  }
  SECTION("a hint is left, of what no owner has, for a node that is gone or is not") {
    const auto [target, rule] =
        GENERATE(table<std::string, std::string>({{"127.0.0.9", ""}, {kAddress, "stray"}}));
    stage.truth.address_of = [target = target](const NodeId&) { return target; };
    stage.keep_hint(Stage::set_of(stage.put(kB1), kB1));
    stage.truth.judge_end({"key"});
    CHECK(stage.story.found() == rule);
  }
  SECTION("an operation that nobody asked for") {
    stage.keep(Stage::set_of(77, kB1));
    stage.truth.judge_end({"key"});
    CHECK(stage.story.found() == "phantom");
  }
}

TEST_CASE("truth: only an only copy that a fault has struck may stay unreadable", "[truth]") {
  Stage stage;
  History& history = stage.story.history;
  SimDisk empty{Random(2)};
  stage.truth.add("127.0.0.2", "/127.0.0.2", empty);
  history.set_owners("key", {"127.0.0.2"});
  const std::string struck = GENERATE("key", "other");
  history.replicas[1].min = GENERATE(1U, 2U);
  history.lost_quorum(struck, kAllScopes, "127.0.0.2", {});
  stage.truth.judge_end({"key"});
  CHECK(stage.story.found() == (struck == "key" && history.replicas[1].min == 1 ? "" : "converge"));
}

TEST_CASE("truth: the bytes of a refused write are on no disk", "[truth]") {
  Stage stage;
  const auto write = stage.story.begin({}, {});
  const bool refused = GENERATE(false, true);
  const auto outcome = refused ? client::Outcome::NotWritten : client::Outcome::Unknown;
  const auto code = refused ? ErrorCode::Unavailable : ErrorCode::Unknown;
  stage.story.end(write, no_write(outcome, code));
  stage.keep(Stage::set_of(write, kA1));
  stage.keep(Stage::set_of(write + 1, kA1));  // it is in the log even after it was replaced
  stage.truth.judge_refused();
  CHECK(stage.story.found() == (refused ? "ghost" : ""));
}

TEST_CASE("truth: a missing hint is excused only if it was erased during the call", "[truth]") {
  Stage stage;
  History& history = stage.story.history;
  history.owners_changed = true;
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));  // the holder's own copy is no hint
  const auto [key, at, rule] = GENERATE(table<std::string, Duration, std::string>(
      {{"key", 1ms, ""}, {"key", -1ms, "untrue"}, {"other", 1ms, "untrue"}}));
  history.excuses.grant("erased_hint", hint_place(kAddress, "127.0.0.2", key),
                        Period::at(history.writes()[put].begun + at));
  client::WriteResult reply = ok_write(kA1, {});
  reply.replicas = {{"", "127.0.0.2", "hinted", kAddress}};
  stage.truth.judge(history.writes()[put], reply);
  CHECK(stage.story.found() == rule);
  CHECK(history.excuses.excused("claims") == (rule.empty() ? 1 : 0));
}

TEST_CASE("truth: a hint may be lost only with a disk that was lost during the call", "[truth]") {
  Stage stage;
  History& history = stage.story.history;
  const auto put = stage.put(kA1);
  const auto [node, at, rule] = GENERATE(table<std::string, Duration, std::string>(
      {{kAddress, 1ms, ""}, {kAddress, -1ms, "untrue"}, {"127.0.0.3", 1ms, "untrue"}}));
  history.lost(node, history.writes()[put].begun + at);
  client::WriteResult reply = ok_write(kA1, {});
  reply.replicas = {{"", "127.0.0.2", "hinted", kAddress}};
  stage.truth.judge(history.writes()[put], reply);
  CHECK(stage.story.found() == rule);
}

TEST_CASE("truth: only a former owner may keep a copy (the ring has changed)", "[truth]") {
  Stage stage;
  stage.keep(Stage::set_of(stage.put(kA1), kA1));
  stage.truth.add("127.0.0.2", "/127.0.0.1", stage.disk);
  const bool was_owner = GENERATE(true, false);
  stage.story.history.owners_changed = true;
  stage.story.history.may_own = [was_owner](const auto&, const auto&) { return was_owner; };
  stage.truth.judge_end({"key"});
  CHECK(stage.story.found() == (was_owner ? "" : "stray"));
}

TEST_CASE("truth: an entry of the journal replaces the digest that its key had", "[truth]") {
  Stage stage;
  stage.keep(Stage::set_of(0, kA1));
  stage.keep(Stage::set_of(1, kB1));
  REQUIRE(stage.truth.contents(kAddress).ok());
  CHECK(stage.story.found().empty());
  sqlite3* writer = nullptr;
  REQUIRE(sqlite3_open_v2("/127.0.0.1/parley.db", &writer, SQLITE_OPEN_READWRITE, SimVfs::kName) ==
          SQLITE_OK);
  CHECK(sqlite3_exec(writer, "DELETE FROM journal WHERE rowid < (SELECT max(rowid) FROM journal)",
                     nullptr, nullptr, nullptr) == SQLITE_OK);
  sqlite3_close(writer);
  REQUIRE(stage.truth.contents(kAddress).ok());
  CHECK(stage.story.found() == "sums");
}

TEST_CASE("store audit: a start reports the sums and keyspaces of its records", "[truth]") {
  TopicCounts counts;
  Stage stage;
  stage.keep(Stage::set_of(0, kA1));
  stage.store.reset();
  stage.open();
  auto records = stage.truth.contents(kAddress)->records;
  storage::Found& copy = records.at(Stage::record());
  std::string said, expected = "is not that of its records";
  SECTION("all is true") { expected.clear(); }
  SECTION("the disk has another value") { ++copy.digest; }
  SECTION("the disk lacks the record") { records.clear(); }
  SECTION("rot in another slot hides nothing") {
    ++copy.digest;
    (records[{1, ~Stage::record().token, "other"}] = copy).condition = storage::Condition::Damaged;
  }
  SECTION("the disk has another keyspace") {
    records[{2, 0, "key"}] = copy;
    expected = "lacks keyspace 2";
  }
  const auto store = audit_store(
      std::move(stage.store),
      {sums_of(records), [&said](const auto& what) { said = what; }, stage.metrics, counts});
  stage.world.run_for(1s);
  store->take_slot_digests(1);
  CHECK(said.empty() == expected.empty());
  CHECK(said.ends_with(expected));
}

TEST_CASE("truth: rot excuses a missing hint only where the disk cannot be read", "[truth]") {
  Stage stage;
  stage.store.reset();
  REQUIRE(stage.options.memory_bytes.set(0).ok());
  stage.open();
  const auto put = stage.put(kA1);
  stage.keep(Stage::set_of(put, kA1));
  stage.story.history.excuses.grant("unseen_rot", kAddress, Period::since({}));
  const bool is_readable = GENERATE(true, false);
  if (!is_readable) stage.disk.remove("runs/" + stage.disk.list_folder("runs").at(0));
  client::WriteResult reply = ok_write(kA1, {});
  reply.replicas = {{"", "127.0.0.2", "hinted", kAddress}};
  stage.truth.judge(stage.story.history.writes()[put], reply);
  CHECK(stage.story.found() == (is_readable ? "untrue" : ""));
}

}  // namespace parley::sim
