// What a node answers when others compare themselves with it, or send it copies.
#include "repair/sync_codec.h"

#include <utility>
#include <vector>

#include "repair/anti_entropy/shared_cache.h"
#include "tests/catch.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::repair::test {
namespace {

KeyspaceId keyspace_id() {
  KeyspaceId id;
  id.octets.fill(9);
  return id;
}

// For a question to the second node, as a comparison of the first one would ask it.
runtime::CallOptions in_comparison(const Cluster& cluster) {
  const NodeId& asked = cluster.nodes[1].id;
  runtime::CallOptions options;
  options.ring_digest = SharedCache::question_tag(*cluster.nodes[0].view, asked);
  return options;
}

TEST_CASE("sync service: a key that is not owned here is refused, never kept", "[repair]") {
  Cluster cluster(5);
  cluster.start();
  Bytes key;
  for (std::size_t i = 0; key.empty(); ++i) {
    const auto owners = cluster.owners_of(key_name(i));
    if (std::find(owners.begin(), owners.end(), std::size_t{2}) == owners.end()) {
      key = key_name(i);
    }
  }
  Result<StoreReply> reply = StoreReply{};
  const auto call = cluster.nodes[0].rpc->call(
      cluster.nodes[2].at, runtime::Verb::DeliverHints,
      encode_store_request({keyspace_id(), {{key, "a"}}}), {},
      [&](Result<Bytes> answer) { reply = decode_store_reply(answer.value()); });
  cluster.world.run_for(50ms);
  REQUIRE(reply->outcomes == std::vector<StoreOutcome>{StoreOutcome::NotOwner});
  REQUIRE_FALSE(cluster.nodes[2].store->value(key));
}

TEST_CASE("sync service: garbage and strangers' keyspaces are refused clearly", "[repair]") {
  Cluster cluster(2);
  cluster.start();
  KeyspaceId foreign;
  foreign.octets.fill(3);
  const std::vector<std::pair<runtime::Verb, Bytes>> questions = {
      {runtime::Verb::SyncCompare, encode_compare_request({foreign, 1, {}})},
      {runtime::Verb::SyncList, encode_list_request({foreign, {1}, "", 1, 1})},
      {runtime::Verb::SyncListSets, encode_list_request({foreign, {1}, "", 1, 1})},
      {runtime::Verb::SyncIntervals,
       encode_interval_request({foreign, {{storage::KeyInterval::of_slot(1, 1), 1, true}}, 1, 1})},
      {runtime::Verb::SyncFetch, encode_fetch_request({foreign, {"k"}, 1})},
      {runtime::Verb::SyncStore, encode_store_request({foreign, {{"k", "a"}}})},
      {runtime::Verb::DeliverHints, encode_store_request({foreign, {{"k", "a"}}})}};
  for (const auto& [verb, body] : questions) {
    for (const Bytes& sent : {body, Bytes("garbage")}) {
      ErrorCode code = ErrorCode::Internal;
      const auto call = cluster.nodes[0].rpc->call(
          cluster.nodes[1].at, verb, sent, in_comparison(cluster),
          [&](const Result<Bytes>& answer) { code = answer.error().code; });
      cluster.world.run_for(50ms);
      REQUIRE(code == (sent == body ? ErrorCode::NotFound : ErrorCode::InvalidArgument));
    }
  }
}

TEST_CASE("sync service: answers are small only while clients use the node", "[repair]") {
  Cluster cluster(2);
  std::vector<Bytes> keys;
  for (std::size_t i = 0; i < 400; ++i) {
    keys.push_back(key_name(i));
    for (auto& node : cluster.nodes) node.store->put(keys.back(), "v");
  }
  cluster.start();
  const auto fetched = [&] {
    std::size_t count = 0;
    const auto call =
        cluster.nodes[0].rpc->call(cluster.nodes[1].at, runtime::Verb::SyncFetch,
                                   encode_fetch_request({keyspace_id(), keys, 1_MiB}),
                                   in_comparison(cluster), [&count](const Result<Bytes>& answer) {
                                     count = decode_fetch_reply(*answer)->copies.size();
                                   });
    cluster.world.run_for(500ms);
    return count;
  };
  CHECK(fetched() == 400);
  cluster.set_clients(Cluster::Clients::Saturating);
  cluster.world.run_for(500ms);
  CHECK(fetched() == 64);
}

TEST_CASE("sync service: a saturated node still lists 1,024 keys a page", "[repair]") {
  Cluster cluster(2);
  std::set<Slot> slots;
  for (std::size_t i = 0, stored = 0; stored < 1100; ++i) {
    const Slot slot = slot_of(Partitioner{}.token_of(key_name(i)));
    if (slot >= kListSlotsMost) continue;
    slots.insert(slot);
    ++stored;
    for (auto& node : cluster.nodes) node.store->put(key_name(i), "v");
  }
  cluster.start();
  cluster.set_clients(Cluster::Clients::Saturating);
  cluster.world.run_for(1s);
  std::size_t listed = 0;
  const auto call = cluster.nodes[0].rpc->call(
      cluster.nodes[1].at, runtime::Verb::SyncList,
      encode_list_request({keyspace_id(), {slots.begin(), slots.end()}, "", 2000, 1_MiB}),
      in_comparison(cluster),
      [&listed](const Result<Bytes>& answer) { listed = decode_list_reply(*answer)->keys.size(); });
  cluster.world.run_for(500ms);
  CHECK(listed == 1024);
}

TEST_CASE("sync service: whoever has given up keeps nobody else waiting", "[repair]") {
  Cluster cluster(2);
  REQUIRE(cluster.options.min_copy_rate.set(1600).ok());
  std::vector<Bytes> keys;
  for (std::size_t i = 0; i < 64; ++i) {
    keys.push_back(key_name(i));
    for (auto& node : cluster.nodes) node.store->put(keys.back(), Bytes(64_KiB, 'v'));
  }
  cluster.set_clients(Cluster::Clients::Saturating);  // after these copies it gives none for 200 ms
  cluster.start();
  std::vector<runtime::CallHandle> calls;
  const auto fetch = [&](std::vector<Bytes> wanted, Duration patience, bool& answered) {
    runtime::CallOptions options = in_comparison(cluster);
    options.timeout = patience;
    calls.push_back(cluster.nodes[0].rpc->call(
        cluster.nodes[1].at, runtime::Verb::SyncFetch,
        encode_fetch_request({keyspace_id(), std::move(wanted), 4_MiB}), options,
        [&answered](const Result<Bytes>& answer) { answered = answer.ok(); }));
  };
  bool at_once = false, late = false, last = false, next = false;
  fetch({keys.front()}, 5s, at_once);  // from now on it measures what clients do
  cluster.world.run_for(500ms);
  REQUIRE(std::exchange(at_once, false));
  fetch(keys, 5s, at_once);
  cluster.world.run_for(10ms);
  REQUIRE(at_once);
  for (int i = 0; i < 3; ++i) fetch(keys, 60ms, late);
  fetch({keys.front()}, 5s, last);
  cluster.world.run_for(100ms);
  CHECK_FALSE(last);
  cluster.world.run_for(100ms);
  CHECK(last);
  // As if the late ones had never asked.
  fetch({keys.front()}, 5s, next);
  cluster.world.run_for(10ms);
  CHECK(next);
}

}  // namespace
}  // namespace parley::repair::test
