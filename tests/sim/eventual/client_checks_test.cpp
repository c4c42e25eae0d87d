// The checks that ask a cluster are shown one that is broken, although no fault explains that.
#include "membership/layout/keyspace_edits.h"
#include "tests/sim/eventual/batch_clients.h"
#include "tests/sim/eventual/eventual_clients.h"
#include "tests/sim/partitions/backup_check.h"
#include "tests/sim/partitions/row_clients.h"
#include "tests/sim/run/quiet.h"
#include "tests/sim/serial/serial_clients.h"

namespace parley::sim {
namespace {

struct Unhealed : Quiet {
  using Quiet::Quiet;
  void kill_all() {
    for (std::size_t i = 0; i < scene.nodes.size(); ++i) kill(i);
  }
  void lose_member() {
    kill(2);
    scene.injector->supervisor().give_away(*scene.nodes[2]);
  }
  // The checkers hear that all disks are lost, although these keep their data.
  void report_loss() {
    scene.injector->events().on_destroy(
        {scene.nodes[0]->name(), scene.nodes[1]->name(), scene.nodes[2]->name()});
    scene.pass(1ms);
  }
  std::uint64_t uses(const char* excuse) const { return scene.history.excuses.uses(excuse); }
  std::string first_rule() const { return found().substr(0, found().find(' ')); }
};

TEST_CASE_METHOD(Unhealed, "serial checks: a healed cluster has to serve, converge and purge") {
  SerialClients clients(scene);
  scene.pass(500ms);
  clients.stop();
  scene.pass(2s);
  SECTION("a core that refuses, with or without a majority of clocks that agree") {
    const std::size_t wrong_clocks = GENERATE(0U, 1U, 2U);
    kill_all();
    for (std::size_t i = 0; i < wrong_clocks; ++i)
      scene.nodes[i]->host().loop().set_wall_skew(i == 0 ? 1h : -1h);
    clients.must_serve({scene.nodes[0].get(), scene.nodes[1].get(), scene.nodes[2].get()});
    CHECK(found() == (wrong_clocks == 2 ? "" : "serves"));
    CHECK(uses("no_agreed_time") == wrong_clocks / 2);
  }
  SECTION("replicas that cannot be compared") {
    kill_all();
    clients.must_recover(false);
    CHECK(found() == "converge");
  }
  SECTION("equal replicas that serve no client") {
    for (const auto& node : scene.nodes) scene.world.cut("127.0.12.1", node->address());
    clients.must_recover(false);
    CHECK(found() == "available");
  }
  SECTION("nodes that never purge, not even the keys that list no op-id") {
    clients.must_recover(true);
    CHECK(first_rule() == "unpurged");
    CHECK(uses("listed_op_ids") > 0);
  }
  SECTION("a lost member holds up purges, but no call") {
    const bool is_cut = GENERATE(false, true);
    lose_member();
    for (const auto& node : scene.nodes) {
      if (is_cut) scene.world.cut("127.0.12.1", node->address());
    }
    clients.must_recover(true);
    CHECK(found() == (is_cut ? "available" : ""));
    CHECK((uses("lost_member") == 0) == is_cut);
  }
}

TEST_CASE_METHOD(Unhealed, "batch checks: no batch stays open, and its keys can be read") {
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  BatchClients clients(host);
  std::string logged;
  scene.ledger.on_record = host.alive.guard([&](const std::string& key, const auto& set) {
    if (!scene.ledger.is_batch_log(key)) return;
    clients.logged(key, set);
    if (logged.empty()) logged = key;
  });
  clients.start();
  const auto is_on_disk = [&](const auto& node) {
    const auto copy = scene.truth.look(node->name(), logged);
    return copy && !copy->record.siblings().empty();
  };
  REQUIRE(scene.world.run_until(
      [&] { return !logged.empty() && std::ranges::any_of(scene.nodes, is_on_disk); }, 60s));
  host.is_stopped = true;
  kill_all();
  scene.pass(2 * Door::kTimeout);
  SECTION("a batch") {
    clients.must_finish();
    CHECK(first_rule() == "open");
  }
  SECTION("a read") {
    CHECK_FALSE(host.must_read("batch").has_value());
    CHECK(found() == "available");
  }
}

TEST_CASE_METHOD(Unhealed, "client host: only a key that has lost its majority may be unreadable") {
  const std::uint32_t keyspace = scene.layouts->ledger().newest()->next_keyspace_number;
  REQUIRE(scene.layouts->must_choose([keyspace](auto& next) {
    return create_keyspace(next, keyspace_name(keyspace), Random(1).id<KeyspaceId>(),
                           {.factor = 1});
  }));
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  std::map<const SimProcess*, std::string> key_of;
  for (int i = 0; i < 100; ++i) {
    const std::string key = full_key(keyspace, "batch" + std::to_string(i));
    key_of[host.owners(key).at(0)] = key;
  }
  lose_member();
  CHECK_FALSE(host.must_read(key_of.at(scene.nodes[2].get())).has_value());
  CHECK(found().empty());
  kill(0);
  kill(1);
  CHECK_FALSE(host.must_read(key_of.at(scene.nodes[1].get())).has_value());
  CHECK(found() == "available");
  CHECK(uses("unreadable_key") == 1);
}

TEST_CASE("partition checks: a healed cluster has to serve ranges and backups") {
  RunOptions options = three_nodes();
  options.features = only_features({Feature::Partitions});
  options.faults.emplace();
  Unhealed cluster(options);
  RowClients rows(cluster.scene);
  rows.stop();
  SECTION("a range") {
    cluster.kill_all();
    rows.must_serve();
  }
  SECTION("a backup") {
    for (const auto& node : cluster.scene.nodes)
      cluster.scene.world.cut(Door::kAddress, node->address());
    BackupCheck(cluster.scene).must_restore();
  }
  CHECK(cluster.first_rule() == "available");
}

TEST_CASE_METHOD(Unhealed, "client host: a loss excuses only the keys that were in use") {
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  const auto judge = [&](const char* rule, const char* key) {
    scene.report.violations.clear();
    host.judge("crdts", host.loss_of(key), Violation{rule, key, ""});
    return found();
  };
  for (const char* key : {"crdt1", "crdt2", "crdt3"}) host.losses.note_use(key);
  scene.injector->events().on_destroy({scene.nodes[0]->name()});
  CHECK(judge("lost", "crdt1") == "lost");
  scene.injector->events().on_destroy(
      {scene.nodes[0]->name(), scene.nodes[1]->name(), scene.nodes[2]->name()});
  host.losses.note_use("crdt4");
  CHECK(judge("lost", "crdt2").empty());
  CHECK(judge("ghost", "crdt2") == "ghost");
  CHECK(judge("phantom", "crdt3") == "phantom");
  CHECK(host.losses.has("crdt3", kAllScopes, host.now()));
  CHECK_FALSE(host.losses.has("crdt3", kAllScopes, host.now() + 1ms));
  CHECK(judge("lost", "crdt4") == "lost");
  CHECK(host.excuses.uses("lost_key") == 1);
  CHECK(host.excuses.judged("crdts") == 2);

  for (const char* key : {"crdt5@2", "crdt6@2", "crdt6", "crdt8@2"}) host.losses.note_use(key);
  for (const auto& node : scene.nodes) scene.history.lost(node->name(), host.now());
  scene.world.run_for(1ms);
  host.losses.note_use("crdt7@2");
  CHECK(judge("resurrected", "crdt5@2") == "resurrected");
  scene.ledger.purges.on_state("A", {.kept_old_disk = {1}, .sets_aside = true, .kept = {2}});
  CHECK(judge("resurrected", "crdt6@2").empty());
  CHECK(judge("resurrected", "crdt7@2") == "resurrected");
  CHECK(judge("lost", "crdt6@2") == "lost");
  CHECK(judge("resurrected", "crdt6") == "resurrected");
  CHECK(judge("resurrected", "crdt8@2").empty());
  REQUIRE(host.losses.end("crdt8@2"));
  CHECK(judge("resurrected", "crdt8@2") == "resurrected");
}

TEST_CASE("key losses: a copy or hint that knows more, or a damaged one, keeps a key from rest") {
  replication::VersionSet older;
  older.write({}, {{{}, 1}, false, {}, "1"});
  replication::VersionSet newer = older;
  newer.write(older.context(), {{{}, 2}, false, {}, "2"});
  using enum storage::Condition;
  CHECK(adds_nothing({Sound, older, {{{}, newer}}}, newer));
  CHECK_FALSE(adds_nothing({Sound, newer, {}}, older));
  CHECK_FALSE(adds_nothing({Missing, {}, {{{}, newer}}}, older));
  CHECK_FALSE(adds_nothing({Damaged, {}, {}}, older));
}

TEST_CASE_METHOD(Unhealed, "key losses: a loss ends only for a key that is at rest") {
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  for (const char* key : {"batch1", "batch2"}) {
    put(key, "1");
    host.losses.note_use(key);
  }
  report_loss();
  bool ends = false;
  SECTION("all owners get the delete") { ends = true; }
  SECTION("an owner is down") { kill(2); }
  SECTION("an owner misses the delete") {
    for (const std::size_t i : {0U, 1U})
      scene.world.cut(scene.nodes[i]->address(), scene.nodes[2]->address());
  }
  host.end_losses({"batch1"});
  host.judge("batches", host.loss_of("batch2"), Violation{"atomic", "batch2", ""});
  CHECK(found().empty());
  host.judge("batches", host.loss_of("batch1"), Violation{"atomic", "batch1", ""});
  CHECK(found() == (ends ? "atomic" : ""));
}

TEST_CASE("key losses: clients are judged again once the cluster is at rest") {
  RunOptions options = three_nodes();
  options.rule = membership::ConflictRule::Siblings;
  options.faults.emplace();
  Unhealed cluster(options);
  Scene& scene = cluster.scene;
  SerialClients serial(scene);
  EventualClients eventual(scene);
  scene.pass(3s);
  serial.stop();
  eventual.stop();
  cluster.report_loss();
  scene.pass(2 * Door::kTimeout);
  serial.must_recover(false);
  eventual.must_stay();
  serial.judge();

  const Excuses before = std::exchange(scene.history.excuses, {});
  eventual.reuse_lost_keys();
  serial.reuse_lost_keys();
  eventual.must_finish_reused();
  serial.judge();
  const Excuses& after = scene.history.excuses;
  CHECK(cluster.found().empty());
  CHECK(before.excused("batches") > 0);
  CHECK(after.judged("serial") > before.judged("serial"));
  CHECK(after.excused("serial") == before.excused("serial"));
  for (const char* client : {"batches", "crdts"}) {
    CHECK(after.judged(client) > 0);
    CHECK(after.excused(client) == 0);
  }
}

TEST_CASE_METHOD(Unhealed, "client host: a skew widens the slack only in its period") {
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  kill_all();
  const Instant before = host.now();
  for (const Duration skew : {0s, 4s, 0s}) {
    scene.nodes[0]->host().loop().set_wall_skew(skew);
    scene.world.run_for(1s);
  }
  const ClockDoubt doubt = host.clocks().doubt(false);
  CHECK(doubt.during(Period::at(before)) == ClockDoubt::kMaxUsualSlack);
  CHECK(doubt.during(Period::at(before + 25s)) > 8s);
  CHECK(doubt.during(Period::at(before + 27s)) == ClockDoubt::kMaxUsualSlack);
}

TEST_CASE_METHOD(Unhealed, "client host: only clocks that are far off at once waive times") {
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  kill_all();
  // Whether times are waived at a majority, for an only copy, and at any level.
  const auto waived = [&](Duration first, Duration second, Duration span = 7s) {
    scene.nodes[0]->host().loop().set_wall_skew(first);
    scene.nodes[1]->host().loop().set_wall_skew(second);
    scene.world.run_for(span);
    const ClockWatch& clocks = host.clocks();
    std::string out;
    for (const ClockDoubt& one : {clocks.doubt(false), clocks.doubt(true), clocks.doubt_of_any()})
      out += one.during(Period::at(host.now())) > 1s ? 'y' : 'n';
    return out;
  };
  CHECK(waived(1h, 0s) == "nny");
  CHECK(waived(0s, 1h) == "nny");
  CHECK(waived(1h, 1h) == "yyy");
  CHECK(waived(1h, 0s, 15s) == "yyy");
  CHECK(waived(1h, 0s, 2s) == "nyy");
  CHECK(waived(0s, 0s) == "nnn");
}

}  // namespace
}  // namespace parley::sim
