// Batches, CRDTs and the feed on whole nodes, at steps that seeds hardly ever meet.
#include "api/client/page_source.h"
#include "base/batch.h"
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {
namespace {

using client::Outcome;
using runtime::Verb;
using Request = DirectedCluster::Request;

bool names(const Request& request, const std::string& key) {
  return request.body.find(bare_key(key)) != ByteView::npos;
}

double total(DirectedCluster& cluster, const char* metric) {
  double sum = 0;
  for (const char name : {'A', 'B', 'C', 'D'})
    sum += cluster[name].metrics().total(metric).value_or(1);
  return sum;
}

// The result is there once the call has ended.
auto send_batch(Door& door, const std::vector<std::string>& keys, const Bytes& value,
                const OpId& op = {}) {
  std::vector<client::BatchWrite> writes;
  writes.reserve(keys.size());
  for (const std::string& key : keys) writes.push_back({keyspace_name(key), bare_key(key), value});
  auto results = std::make_shared<std::vector<client::BatchResult>>();
  client::run_batch(door.core(), writes, {"", {}, false, op, "default", {}}, Door::kTimeout,
                    [results](const auto& result) { results->push_back(result); });
  return results;
}

client::BatchResult batch(DirectedCluster& cluster, char at, const std::vector<std::string>& keys,
                          const Bytes& value, const OpId& op = {}) {
  const auto results = send_batch(cluster.door(at), keys, value, op);
  REQUIRE(cluster.comes_true([&] { return !results->empty(); }));
  return results->front();
}

// A step is a copy that is sent, or a commit of any disk.
TEST_CASE("batch: it is all or nothing (power cuts at each step)") {
  const std::string victims = GENERATE("ABCD", "A", "B", "C", "D");
  DirectedCluster cluster("ABCD", 3, [](auto& node) { node.disk_delay = [] { return 1ms; }; });
  const std::vector keys{cluster.key_of("ABC"), cluster.key_of("BCD"), cluster.key_of("D", "AB")};
  REQUIRE(cluster.door('A').apply(keys[2], {{"PUT", "serial"}}).outcome == Outcome::Ok);
  REQUIRE(batch(cluster, 'A', keys, "first").outcome == Outcome::Ok);
  std::uint64_t copies = 0, written = 0, step = 0;
  cluster.is_lost = [&](const Request& request) {
    if (request.verb == Verb::StoreCopy) ++copies;
    return false;
  };
  const auto steps = [&] {
    return copies + cluster['A'].commits() + cluster['B'].commits() + cluster['C'].commits() +
           cluster['D'].commits();
  };
  for (cluster.pass(1s);; ++step) {
    CAPTURE(victims, step);
    const Bytes value = std::to_string(step);
    const auto results = send_batch(cluster.door('A'), keys, value);
    if (!cluster.comes_true([&, end = steps() + step] { return steps() >= end; }, 500ms)) break;
    cluster.kill(victims, Death::PowerCut);
    REQUIRE(cluster.comes_true([&] { return !results->empty(); }));
    cluster.start(victims);
    cluster.pass(15s);
    REQUIRE(total(cluster, "batches_open") == 0);
    const std::string shown = cluster.read('B', keys[0], "quorum");
    REQUIRE(shown != kRefused);
    for (const std::string& key : keys) REQUIRE(cluster.read('C', key, "quorum") == shown);
    const client::BatchResult& result = results->front();
    if (result.outcome == Outcome::Ok || result.will_finish) REQUIRE(shown == value);
    if (result.outcome == Outcome::NotWritten) REQUIRE(shown != value);
    if (shown == value) ++written;
  }
  CHECK(written > 10);
  if (victims == "ABCD") CHECK(written < step);
}

// A batch whose coordinator has crashed. Its first key is written. The second one is in `ks2` and
// belongs to D alone, which gets no copy of it and has no part in the log, until heal().
struct OpenBatch {
  OpenBatch() {
    edit([](auto& layout) {
      return create_keyspace(layout, "ks2", Random(1).id<KeyspaceId>(), {1});
    });
    const auto ring = ring::Ring::build(cluster['A'].layout()->ring_records());
    do {
      id = make_batch_id(cluster['A'].wall(), cluster.door('A').mint_op());
    } while (ring->walk(slot_of(kWholeKeys.token_of(id.view()))).back() !=
             cluster.member('A', 'D').record.node);
    cluster.is_lost = [this](const Request& request) {
      const bool is_copy = request.verb == Verb::StoreCopy || request.verb == Verb::DeliverHints;
      return is_copy && request.to == 'D' && names(request, second) && ++lost_copies > 0;
    };
    send_batch(cluster.door('A'), {first, second}, "value", id);
    REQUIRE(cluster.comes_true([this] { return lost_copies > 0; }));
    cluster.pass(10ms);
    cluster.kill("A");
    cluster.pass(Door::kTimeout);
    cluster.start("A");
    REQUIRE(values() == "value nothing");
  }
  void edit(const membership::LayoutEdit& change) {
    REQUIRE(cluster.propose('B', change).ok());
    cluster.pass(500ms);
  }
  client::BatchResult retry(const Bytes& value = "value") {
    return batch(cluster, 'C', {first, second}, value, id);
  }
  std::string values() {
    const std::string one = cluster.read('B', first, "quorum");
    return one + " " + cluster.read('B', second, "quorum");
  }
  void finish() {
    cluster.heal();
    cluster.pass(40s);
    REQUIRE(total(cluster, "batches_open") == 0);
  }

  int lost_copies = 0;
  DirectedCluster cluster{"ABCD", 3, [](SimProcess& node) { turn_purges(node.config(), true); }};
  const std::string first = cluster.key_of("ABC"), second = full_key(2, cluster.key_of("D"));
  OpId id;
};

TEST_CASE("open batch: a purge waits for it, and a later retry writes nothing") {
  OpenBatch open;
  REQUIRE(open.cluster.write('B', open.first, "quorum", std::nullopt));
  open.cluster.pass(90s);
  CHECK(total(open.cluster, "purged_records_total") == 0);
  open.finish();
  CHECK(total(open.cluster, "purged_records_total") >= 6);  // the key and the log's record
  CHECK(open.values() == "nothing value");
  const auto retried = open.retry();
  CHECK(retried.outcome == Outcome::Unknown);
  CHECK_FALSE(retried.will_finish);
  CHECK(open.values() == "nothing value");
}

TEST_CASE("open batch: a retry goes on with it, and what was deleted meanwhile stays so") {
  OpenBatch open;
  REQUIRE(open.cluster.write('B', open.first, "quorum", std::nullopt));
  CHECK(open.retry("other content").outcome == Outcome::NotWritten);
  CHECK(open.retry().will_finish);
  open.cluster.heal();
  CHECK(open.retry().outcome == Outcome::Ok);
  CHECK(open.values() == "nothing value");
}

TEST_CASE("open batch: it finishes although its keyspace goes") {
  OpenBatch open;
  const WallTime now = open.cluster['B'].wall();
  const auto drop = [now](auto& layout) { return drop_keyspace(layout, "ks2", now); };
  SECTION("an undrop shows its write") {
    open.edit(drop);
    open.finish();
    open.edit([](auto& layout) { return undrop_keyspace(layout, "ks2", "ks2"); });
    CHECK(open.values() == "value value");
  }
  SECTION("the keyspace is erased") {
    open.edit(drop);
    open.edit([](auto& layout) { return erase_keyspace(layout, "ks2"); });
    open.finish();
  }
  SECTION("a truncated keyspace stays empty") {
    const auto id = Random(2).id<KeyspaceId>();
    open.edit([=](auto& layout) { return truncate_keyspace(layout, "ks2", id, now); });
    open.finish();
    CHECK(open.values() == "value nothing");
  }
}

TEST_CASE("CRDTs: both sides of a cut count, and an add wins over a later removal") {
  DirectedCluster cluster("ABC");
  const auto run = [&](char at, const Bytes& key, const Command& command, const char* level) {
    const auto result = cluster.door(at).apply(key, {command}, {}, level);
    REQUIRE(result.outcome == Outcome::Ok);
    return result.replies.at(0);
  };
  run('A', "set", {"ADDMEMBER", "kept", "removed"}, "all");
  run('A', "counter", {"ADD", "1"}, "all");
  cluster.cut_off('A');
  run('A', "set", {"ADDMEMBER", "kept"}, "one");
  run('B', "set", {"REMOVEMEMBER", "kept", "removed"}, "one");
  CHECK(run('A', "counter", {"ADD", "10"}, "one").integer == 11);
  CHECK(run('B', "counter", {"ADD", "100"}, "one").integer == 101);
  cluster.heal();
  cluster.pass(20s);
  CHECK(cluster.read('C', "counter", "one") == "111");
  const auto members = run('C', "set", {"MEMBERS"}, "one").items;
  REQUIRE(members.size() == 1);
  CHECK(members.front().text == "kept");
}

TEST_CASE("CRDTs: an update counts once (its owner dies before it answers)") {
  DirectedCluster cluster("ABCD", 3, [](auto& node) { node.disk_delay = [] { return 20ms; }; });
  const std::string key = cluster.key_of("ABC");
  std::string owner;
  cluster.is_lost = [&](const Request& request) {
    if (request.verb == Verb::StoreCopy) owner = request.from;
    return false;
  };
  const auto outcome = std::make_shared<Outcome>();
  client::run_apply(cluster.door('D').core(), key, {{"ADD", "1"}}, {}, Door::kTimeout,
                    [outcome](const auto& result) { *outcome = result.outcome; });
  REQUIRE(cluster.comes_true([&] { return !owner.empty(); }));
  cluster.pass(10ms);
  cluster.kill(std::string(owner));
  cluster.pass(Door::kTimeout);
  CHECK(*outcome == Outcome::Unknown);
  CHECK(cluster.read('D', key, "quorum") == "1");
}

// The events after the position, which moves on.
std::string follow(DirectedCluster& cluster, char at, std::string& position) {
  using enum client::FeedEvent::Kind;
  const auto page = cluster.door(at).follow(position);
  if (!page) return page.error().message;
  position = page->position;
  std::string out;
  for (const auto& event : page->events) {
    if (event.kind != Change) out += event.kind == Reset ? "reset " : "synced ";
    if (event.kind == Change) out += event.values.empty() ? "gone " : event.values[0].value + " ";
  }
  return out;
}

// The first page of a new stream at A.
std::string keys_of_page(DirectedCluster& cluster, std::string& position) {
  const auto stream =
      open_stream(cluster.door('A').core(), client::WatchOptions{{}, position}, 10s);
  std::vector<Result<client::FeedPage>> pages;
  stream->next(1s, [&](const auto& page) { pages.push_back(page); });
  REQUIRE(cluster.comes_true([&] { return !pages.empty(); }));
  if (!pages[0]) FAIL(pages[0].error().message);
  position = pages[0]->position;
  std::string keys;
  for (const auto& event : pages[0]->events) keys += event.key;
  return keys;
}

TEST_CASE("feed: a follower does not go back at a node that is behind") {
  DirectedCluster cluster("ABC");
  std::string position = "now";
  REQUIRE(follow(cluster, 'A', position).empty());
  std::string earlier = position;
  REQUIRE(cluster.write('A', "key", "all"));
  cluster.is_lost = [](const Request& request) {
    const bool is_repair = request.verb >= Verb::SyncCompare && request.verb <= Verb::DeliverHints;
    return is_repair || (request.to == 'C' && request.verb == Verb::StoreCopy);
  };
  REQUIRE(cluster.write('A', "key", "quorum", std::nullopt));
  CHECK(follow(cluster, 'A', position) == "gone ");
  cluster.kill("A");
  CHECK(follow(cluster, 'C', earlier) == "gone ");
}

TEST_CASE("feed: a position stays before a key that could not be read") {
  DirectedCluster cluster("ABC");
  std::string position = "now";
  REQUIRE(follow(cluster, 'A', position).empty());
  for (const char* key : {"first", "second"}) REQUIRE(cluster.write('A', key, "all", key));
  cluster.is_lost = [](const Request& request) { return names(request, "first"); };
  REQUIRE(keys_of_page(cluster, position) == "second");
  cluster.heal();
  CHECK(follow(cluster, 'B', position).find("first") != std::string::npos);
}

TEST_CASE("feed: a follower catches up (its node takes two requests at once)") {
  DirectedCluster cluster("ABC", 3, [](SimProcess& node) {
    REQUIRE(node.config().set_option("replication.max_in_flight", "2").ok());
  });
  std::string position = "now";
  REQUIRE(follow(cluster, 'A', position).empty());
  // The third page begins with two reads that give no event.
  for (const char key : std::string("abcdabefab")) REQUIRE(cluster.write('A', {key}, "all"));
  std::string keys;
  for (int page = 0; page < 6; ++page) keys += keys_of_page(cluster, position);
  CHECK(std::set(keys.begin(), keys.end()).size() == 6);
}

TEST_CASE("feed: a purged delete is told by a reset if its log has left the cluster") {
  DirectedCluster cluster("ABCD", 1, [](SimProcess& node) { turn_purges(node.config(), true); });
  const std::string key = cluster.key_of("D");
  REQUIRE(cluster.write('A', key, "all"));
  std::string position = "start";
  REQUIRE(follow(cluster, 'A', position) == "reset value synced ");
  REQUIRE(cluster.write('A', key, "all", std::nullopt));
  cluster.pass(30s);
  REQUIRE(total(cluster, "purged_records_total") == 1);
  bool has_left = false;
  cluster['D'].leave([&] { has_left = true; });
  REQUIRE(cluster.comes_true([&] { return has_left; }));
  REQUIRE(cluster.settles("ABC"));
  CHECK(follow(cluster, 'B', position) == "reset synced ");
}

}  // namespace
}  // namespace parley::sim
