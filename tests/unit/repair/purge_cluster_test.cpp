// Purges between nodes with real stores and real rpc, on virtual time. Each case hides a deleted
// value in one place that the proof has to cover (purge_plan.h), so each finds a planted bug.
#include "repair/anti_entropy/shared_cache.h"
#include "repair/sync_codec.h"
#include "tests/unit/repair/repairing_cluster.h"

namespace parley::repair {
namespace {

// The key "k" was written and then deleted on all its owners.
struct PurgingCluster : RepairingCluster {
  explicit PurgingCluster(bool last_writer_wins) : RepairingCluster(last_writer_wins) {
    first_context = put(owner, "k", "old", "all").context;
    old_set = record(owner, "k").value;
    last_context = erase("k", first_context, "all");
    world.run_for(10s);
  }

  Bytes erase(const std::string& key, const Bytes& context, const std::string& level) {
    auto deletion = request(key, "", level);
    deletion.value.reset();
    deletion.context = context;
    const auto reply = write(owners(key)[0], deletion);
    REQUIRE(reply.outcome == replication::Outcome::Ok);
    return reply.context;
  }
  PurgeState stored(std::size_t i) { return *PurgeState::of(nodes[i].store->get()); }
  void ask_for_purge() {
    REQUIRE(purge_options.after.set(1s).ok());
    purges[other]->ask_for({nodes[other].host->loop().wall().millis - 1000});
  }
  // Until `owner` has finished that step.
  void purge_through(PurgeStep step) {
    ask_for_purge();
    const runtime::Fence& fence = nodes[owner].rpc->fence();
    REQUIRE(world.run_until(
        [&] { return static_cast<PurgeStep>(fence.numbers().stage % kPurgeSteps) == step; }, 20s));
  }
  void refuse_everywhere(runtime::Verb verb) {
    for (std::size_t i = 0; i < nodes.size(); ++i) refuse(i, verb, ErrorCode::NotReady);
  }
  // For ten times as long as a purge takes.
  void purge_without(runtime::Verb verb) {
    refuse_everywhere(verb);
    ask_for_purge();
    world.run_for(20s);
    for (std::size_t i = 0; i < nodes.size(); ++i) delay(i, verb, 0s);
  }
  void hint_old_set(bool is_only_copy) {
    nodes[other].replication->hints().add(id(owner), record_key("k"), old_set, is_only_copy,
                                          [](const Status& kept) { CHECK(kept.ok()); });
  }
  std::size_t rows_after(Duration span) {
    world.run_for(span);
    std::size_t rows = 0;
    for (std::size_t i = 0; i < nodes.size(); ++i)
      rows += hints_at(i) + (record(i, "k").value.empty() ? 0 : 1);
    return rows;
  }
  void purge() {
    ask_for_purge();
    REQUIRE(rows_after(10s) == 0);
  }

  const std::size_t owner = owners("k")[0], other = others("k")[0];
  Bytes old_set, first_context, last_context;
};

TEST_CASE("purge: ends (two nodes are asked for it at the same moment)", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purges[cluster.owner]->ask_for(
      {cluster.nodes[cluster.owner].host->loop().wall().millis - 1000});
  cluster.ask_for_purge();
  CHECK(cluster.rows_after(10s) == 0);
}

TEST_CASE("purge: a message from before it is refused", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge();
  cluster.purges[cluster.other].reset();
  auto& sender = *cluster.nodes[cluster.other].rpc;
  sender.fence().set({});
  const NodeId owner = cluster.id(cluster.owner);
  const std::uint64_t tag = SharedCache::question_tag(*cluster.nodes[cluster.other].view, owner);
  bool is_refused = false;
  const auto call =
      sender.call(cluster.base.members[cluster.owner].record.peer(), runtime::Verb::SyncStore,
                  encode_store_request({cluster.keyspace(), {{"k", cluster.old_set}}}),
                  {2s, runtime::Channel::Bulk, tag, owner},
                  [&](const Result<Bytes>& answer) { is_refused = !answer; });
  CHECK(cluster.rows_after(1s) == 0);
  CHECK(is_refused);
}

TEST_CASE("purge: a later delete keeps its tombstone (all clocks go back)", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge();
  for (auto& node : cluster.nodes) node.host->loop().set_wall_skew(-3600s);
  cluster.erase("k", cluster.put(cluster.owner, "k", "new", "all").context, "all");
  CHECK(cluster.rows_after(20s) == 3);
}

TEST_CASE("purge: only a retry from before it is refused (all clocks go back)", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge();
  for (auto& node : cluster.nodes) node.host->loop().set_wall_skew(-3600s);
  const auto retry = [&cluster](Duration age) {
    auto request = cluster.request("k", "new", "all");
    request.retry_age = age;
    return cluster.write(cluster.owner, request).error;
  };
  CHECK(retry(30s).value_or(Error{}).code == ErrorCode::Expired);
  CHECK_FALSE(retry(1s));
}

TEST_CASE("purge: a request holds up no purge (the clocks were ahead, and are corrected)",
          "[purge]") {
  PurgingCluster cluster(false);
  for (auto& purge : cluster.purges)
    purge->ask_for({cluster.nodes[0].host->loop().wall().millis + to_millis(3600s)});
  cluster.ask_for_purge();
  CHECK(cluster.rows_after(20s) == 0);
  CHECK_FALSE(cluster.purges[cluster.other]->is_asked_for());
}

TEST_CASE("purge: it waits for work that holds a deleted value", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  auto& node = cluster.nodes[cluster.owner];
  runtime::WorkToken work = node.rpc->fence().token();
  cluster.ask_for_purge();
  cluster.world.run_for(20s);
  node.replication->replica().merge(cluster.record_key("k"), cluster.old_set,
                                    storage::Durability::Fsync, [](const auto&) {});
  work.reset();
  CHECK(cluster.rows_after(20s) == 0);
}

TEST_CASE("purge: a hint brings no deleted value back", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.hint_old_set(GENERATE(false, true));
  cluster.purge_without(runtime::Verb::DeliverHints);
  CHECK(cluster.rows_after(60s) == 0);
}

TEST_CASE("purge: a former owner brings no deleted value back", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.hold(cluster.other, "k", cluster.old_set);
  cluster.purge_without(runtime::Verb::SyncStore);
  CHECK(cluster.rows_after(90s) == 0);
}

TEST_CASE("purge: an owner that missed the delete brings nothing back", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.hold(cluster.owner, "k", cluster.old_set);
  cluster.purge_without(runtime::Verb::SyncCompare);
  CHECK(cluster.rows_after(90s) == 0);
}

TEST_CASE("purge: what is copied during the first comparison does not come back", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge_through(PurgeStep::Compare);
  cluster.hint_old_set(true);
  cluster.purge_without(runtime::Verb::DeliverHints);
  CHECK(cluster.rows_after(60s) == 0);
}

TEST_CASE("purge: a restart ends it (a salvage may have lost the tombstone)", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge_through(PurgeStep::DeliverAgain);
  const PurgeState before = cluster.stored(cluster.owner);
  if (GENERATE(false, true)) cluster.hold(cluster.owner, "k", cluster.old_set);
  cluster.restart(cluster.owner, before);
  const runtime::Fence& fence = cluster.nodes[cluster.other].rpc->fence();
  REQUIRE(cluster.world.run_until([&] { return fence.numbers().horizon.millis > 0; }, 60s));
  CHECK(fence.numbers().horizon > before.numbers.mark);
  CHECK(cluster.rows_after(20s) == 0);
}

TEST_CASE("purge: a disk is set aside if its salvage has brought erased rows back", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purge();
  cluster.hold(cluster.owner, "k", cluster.old_set);
  PurgeState state = cluster.stored(cluster.owner);
  state.note_old_rows();
  cluster.restart(cluster.owner, state);
  CHECK(cluster.rows_after(10s) == 1);
  CHECK(cluster.stored(cluster.owner).sets_aside);
}

TEST_CASE("purge: an old disk is not kept (no room for a second copy)", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purge();
  cluster.hold(cluster.owner, "k", cluster.old_set);
  cluster.fill_disk(cluster.owner);
  cluster.restart(cluster.owner, {});
  cluster.world.run_for(10s);
  CHECK(cluster.stored(cluster.owner).sets_aside);
  CHECK(cluster.stored(cluster.owner).kept_old_disk.millis == 0);
}

TEST_CASE("purge: a row whose key has rotted holds up no comparison", "[purge]") {
  PurgingCluster cluster(false);
  storage::RecordKey rotted = cluster.record_key("k");
  rotted.key = "j";
  cluster.nodes[cluster.owner].store->get().update(
      rotted, [&](const storage::Found&) { return std::optional(cluster.old_set); },
      storage::Durability::Fsync, [](const auto&) {});
  cluster.purge();
}

TEST_CASE("purge: a damaged record is mended for it (a full disk)", "[purge]") {
  PurgingCluster cluster(false);
  const std::size_t full = cluster.owners("live")[0];
  cluster.put(full, "live", "v", "all");
  cluster.hold(full, "live", "x");  // no version set, and smaller than the one that mends it
  cluster.leave_only_reserve(full);
  cluster.ask_for_purge();
  CHECK(cluster.rows_after(30s) == 0);
}

TEST_CASE("purge: a hint that was an only copy holds it up no more once it has rotted", "[purge]") {
  PurgingCluster cluster(false);
  cluster.use_the_table(cluster.other);
  cluster.refuse_everywhere(runtime::Verb::DeliverHints);
  cluster.hint_old_set(true);
  cluster.rot(cluster.other,
              [](const auto& key, ByteView) { return storage::is_hint_keyspace(key.keyspace); });
  cluster.ask_for_purge();
  CHECK(cluster.rows_after(30s) == 0);
}

TEST_CASE("purge: an old disk waits for a co-owner that is in doubt", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purge();
  cluster.hold(cluster.owner, "k", cluster.old_set);
  cluster.in_doubt = {cluster.owners("k")[1]};
  cluster.restart(cluster.owner, {});
  cluster.world.run_for(10s);
  CHECK(cluster.restarts.empty());
  cluster.in_doubt.clear();
  cluster.world.run_for(5s);
  CHECK(cluster.stored(cluster.owner).sets_aside);
}

TEST_CASE("purge: it begins again after all members have refused a step", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purge_through(PurgeStep::Deliver);
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    cluster.publish_to(i, cluster.ring_without(0));
    cluster.purges[i]->view_changed();
  }
  cluster.publish();
  CHECK(cluster.rows_after(20s) == 0);
}

TEST_CASE("purge: a member whose clock is far behind is named", "[purge]") {
  PurgingCluster cluster(false);
  cluster.nodes[3].host->loop().set_wall_skew(-7200s);
  REQUIRE(cluster.purge_options.after.set(1s).ok());
  CHECK(cluster.rows_after(70s) == 3);
  CHECK(cluster.nodes[0].metrics->render().find("{member=\"127.0.0.4\"}") != std::string::npos);
}

TEST_CASE("purge: no request at all fails (messages take longer than a step's pause)", "[purge]") {
  PurgingCluster cluster(false);
  auto& link = cluster.world.rules(PurgingCluster::address(cluster.owners("k")[1]),
                                   PurgingCluster::address(cluster.owner));
  link.latency_least = link.latency_most = 250ms;
  const std::size_t asked = cluster.owners("k")[GENERATE(0U, 1U)];
  cluster.ask_for_purge();
  for (int round = 0; round < 40; ++round) {
    const auto read = cluster.get(asked, "k", "all");
    REQUIRE(read.outcome == replication::Outcome::Ok);
    REQUIRE(cluster.put(asked, "k", "v", "all", read.context).outcome == replication::Outcome::Ok);
  }
  CHECK(cluster.stored(asked).numbers.horizon.millis > 0);
}

TEST_CASE("purge: a disk from before it is set aside", "[purge]") {
  PurgingCluster cluster(GENERATE(false, true));
  cluster.purge();
  cluster.hold(cluster.owner, "k", cluster.old_set);
  cluster.restart(cluster.owner, {});
  cluster.world.run_for(10s);
  CHECK(cluster.restarts == std::set{cluster.owner});
  CHECK(cluster.stored(cluster.owner).sets_aside);
  CHECK_FALSE(cluster.get(cluster.other, "k", "all").found);
  CHECK(cluster.rows_after(1s) == 1);
}

TEST_CASE("purge: a disk that is filled between two steps is not old", "[purge]") {
  const PurgeStep step = GENERATE(PurgeStep::Drain, PurgeStep::Compare, PurgeStep::CompareAgain);
  const bool is_empty = GENERATE(true, false);
  CAPTURE(step, is_empty);
  RepairingCluster cluster;
  const std::size_t member = cluster.owners("k")[0], late = cluster.owners("k")[1];
  const auto write = [&] { return cluster.put(member, "k", "v", "all").outcome; };
  if (!is_empty) REQUIRE(write() == replication::Outcome::Ok);
  const std::uint64_t stage = kPurgeSteps + static_cast<std::uint64_t>(step);
  const std::uint64_t fence = step == PurgeStep::Drain ? 0 : stage - 1;
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    if (i != late) cluster.restart(i, {.numbers = {stage, fence}});
  }
  if (!is_empty) cluster.restart(late, {.numbers = {fence, fence}});
  cluster.world.run_for(2s);
  REQUIRE(write() == replication::Outcome::Ok);
  if (is_empty) cluster.restart(late, *PurgeState::of(cluster.nodes[late].store->get()));

  cluster.restart(member, {.numbers = {stage, stage}});  // as after the order for the next step
  cluster.world.run_for(2s);
  CHECK((write() == replication::Outcome::Ok) == is_empty);
  CHECK(cluster.purges[late]->has_old_disk() == !is_empty);
}

TEST_CASE("purge: a member with an empty disk skips no step", "[purge]") {
  PurgingCluster cluster(false);
  auto& empty = cluster.nodes[cluster.others("k")[1]];
  REQUIRE_FALSE(empty.store->get().holds_data());
  runtime::WorkToken work = empty.rpc->fence().token();
  cluster.ask_for_purge();
  CHECK(cluster.rows_after(20s) == 3);
  work.reset();
  CHECK(cluster.rows_after(20s) == 0);
}

TEST_CASE("purge: contexts from before it cover no later write", "[purge]") {
  PurgingCluster cluster(false);
  cluster.purge();
  const std::size_t second = cluster.owners("k")[1];
  cluster.put(second, "k", "a", "all", cluster.first_context);
  cluster.put(cluster.owner, "k", "b", "all");
  cluster.put(second, "k", "c", "all", cluster.last_context);
  CHECK(cluster.get(second, "k", "all").values.size() == 3);
}

}  // namespace
}  // namespace parley::repair
