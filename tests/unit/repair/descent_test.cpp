// The descent below a slot: between two real stores, whose reads and messages are counted, and as a
// part of whole comparisons.
#include "repair/anti_entropy/descent_run.h"

#include "tests/catch.h"
#include "tests/fake/key_of_token.h"
#include "tests/unit/repair/repair_cluster.h"
#include "tests/unit/storage/read_case.h"

namespace parley::repair::test {
namespace {

using storage_test::ReadCase;
using storage_test::RecordMap;
using storage_test::row_name;
using Wants = std::map<Bytes, KeyDifference::Want>;
using enum KeyDifference::Want;
using runtime::Verb;

Token one_token(ByteView /*key*/) { return 7; }
Token token_in_first_slot(ByteView key) { return kWholeKeys.token_of(key) >> 16; }
Token token_in_four_slots(ByteView key) { return kWholeKeys.token_of(key) & 0x0003'0000'0000'0003; }

struct StorePair {
  explicit StorePair(const TokenOf& token_of, std::uint32_t max_keys = 1024,
                     std::uint32_t max_bytes = 65536)
      : settings{{}, max_keys, max_bytes, token_of} {
    settings.keyspace.octets.fill(9);
  }

  storage::RecordKey key(const Bytes& name) const {
    return {storage::kDefaultKeyspace, settings.token_of(name), name};
  }
  RecordMap rows(std::size_t count, const Bytes& value, std::size_t step = 1) const {
    RecordMap all;
    for (std::size_t i = 0; i < count; i += step) all[key(row_name(i))] = value;
    return all;
  }

  void ask_peer(const IntervalRequest& request, const storage::Completion<IntervalReply>& done) {
    const Bytes sent = encode_interval_request(request);
    ++round_trips;
    max_request_bytes = std::max(max_request_bytes, sent.size());
    meanwhile();
    Bytes answer;
    const Lifetime alive;
    answer_intervals(*there.store, alive, settings.token_of, decode_interval_request(sent).value(),
                     [&](const Result<IntervalReply>& reply) {
                       REQUIRE(reply->page.keys.size() <= settings.max_keys);
                       listed += reply->page.keys.size();
                       answer = encode_interval_reply(*reply);
                     });
    there.await([&] { return !answer.empty(); });
    bytes += sent.size() + answer.size();
    here.loop.post([answer, done] { done(decode_interval_reply(answer)); });
  }

  Wants compare(const std::vector<Slot>& slots = {0}) {
    round_trips = listed = bytes = 0;
    DescentRun run(*here.store, index, storage::kDefaultKeyspace, settings,
                   std::bind_front(&StorePair::ask_peer, this));
    REQUIRE(*here.wait<bool>([&](auto done) { run.start(slots, slots, done); }));
    Wants wants;
    while (!run.ended()) {
      const auto some = here.wait<std::vector<KeyDifference>>([&](auto done) { run.next(done); });
      for (const KeyDifference& one : some.value())
        PARLEY_CHECK(wants.emplace(one.key, one.want).second);
    }
    return wants;
  }

  Descent::Settings settings;
  ReadCase here, there;
  SlotIndex index;
  std::function<void()> meanwhile = [] {};
  std::size_t round_trips = 0, listed = 0, bytes = 0, max_request_bytes = 0;
};

TEST_CASE("descent: a missed write among 15,000 keys costs a few pages (one slot, one token)",
          "[repair]") {
  StorePair pair(GENERATE(&token_in_first_slot, &one_token));
  const RecordMap rows = pair.rows(15'000, incompressible(900));
  for (ReadCase* side : {&pair.here, &pair.there}) {
    side->write_all(rows);
    side->move_to_runs();
  }
  pair.there.write_all({{pair.key(row_name(9876)), "missed"}});
  CHECK(pair.compare() == Wants{{row_name(9876), Both}});
  CHECK(pair.round_trips == 2);
  CHECK(pair.bytes < 6_KiB);
  for (ReadCase* side : {&pair.here, &pair.there}) CHECK(side->pages_read() < 120);  // of 3,750

  // Four hot keys are ahead at the peer whenever it is asked.
  pair.meanwhile = [&] {
    pair.there.write_all(pair.rows(15'000, row_name(pair.round_trips), 4000));
  };
  CHECK(pair.compare().size() == 5);
  CHECK(pair.listed < 5 * 128);
  CHECK(pair.round_trips <= 3);
}

TEST_CASE("descent: sixteen times the keys take one more round trip", "[repair]") {
  std::size_t count = 16;
  for (std::size_t round_trips = 1; round_trips <= 3; ++round_trips, count *= 16) {
    StorePair pair(one_token, 32);
    pair.here.write_all(pair.rows(count, "v"));
    pair.there.write_all(pair.rows(count + 1, "v"));
    CHECK(pair.compare() == Wants{{row_name(count), Pull}});
    CHECK(pair.round_trips == round_trips);
  }
}

TEST_CASE("descent: a very different peer costs no more round trips than its listing", "[repair]") {
  constexpr std::size_t kRows = 3000, kPage = 128;
  using Steps = std::pair<std::size_t, std::size_t>;
  const auto [step_here, step_there] =
      GENERATE(Steps{1, 1}, Steps{1, 2}, Steps{1, 100}, Steps{20, 1});
  StorePair pair(token_in_four_slots, kPage);
  pair.here.write_all(pair.rows(kRows, "a", step_here));
  pair.there.write_all(pair.rows(kRows, step_here == step_there ? "b" : "a", step_there));
  const std::size_t equal = step_here == step_there ? 0 : kRows / (step_here * step_there);
  CHECK(pair.compare({0, 1, 2, 3}).size() == kRows - equal);
  CHECK(pair.round_trips <= kRows / step_there / kPage + 1);
}

TEST_CASE("descent: it goes back to sums behind many differences", "[repair]") {
  StorePair pair(one_token, 128);
  for (ReadCase* side : {&pair.here, &pair.there}) side->write_all(pair.rows(4000, "a"));
  pair.there.write_all(pair.rows(300, "b"));
  pair.there.write_all(pair.rows(4000, "b", 200));  // so that no part is equal at first
  CHECK(pair.compare().size() == 318);
  CHECK(pair.listed < 1000);
}

TEST_CASE("descent: it finds exactly the differences, and recounts (random stores)", "[repair]") {
  Random random(GENERATE(range(1U, 13U)));
  StorePair pair(token_in_four_slots, 16U << random.below(4), 1_KiB);
  const Bytes prefix(random.below(3) * 150, 'p');
  const std::uint64_t rarity = 3U << random.below(7);
  pair.here.store.settings().run_sizes = {1 + random.below(8), 3, 0, 0, 0};
  Wants expected;
  std::map<Slot, std::uint64_t> sums;
  for (std::size_t layer = 0; layer < 2; ++layer) {
    RecordMap mine, theirs;
    for (std::size_t i = layer; i < 400; i += 2) {
      const auto key = pair.key(prefix + row_name(i));
      const auto luck = random.below(rarity);
      if (luck < 3) expected[key.key] = std::array{Pull, Push, Both}[luck];
      if (luck != 1) theirs[key] = luck == 2 ? "b" : "a";
      if (luck == 0) continue;
      mine[key] = "a";
      sums[slot_of(key.token)] +=
          index_term(key.token, key.key, storage::record_digest(key.key, "a"));
    }
    mine[{storage::kDefaultKeyspace, 99, "a key that has rotted"}] = "a";
    pair.here.write_all(mine);
    pair.there.write_all(theirs);
    if (layer == 0) pair.here.move_to_runs();
  }
  for (int i = 0; i < 2; ++i) CHECK(pair.compare({0, 1, 2, 3, 4}) == expected);
  for (const auto& [slot, sum] : sums)
    CHECK(pair.index.sum(storage::kDefaultKeyspace, slot) == sum);
  CHECK(pair.max_request_bytes <= 1_KiB + 64 * kMaxAskedSums);
}

TEST_CASE("descent: a reply that does not fit its question is refused", "[repair]") {
  using enum IntervalVerdict;
  const auto takes = [](const IntervalReply& reply, Slot slot = 0) {
    Descent descent({{}, 1024, 1_KiB, one_token});
    descent.add(storage::KeyInterval::of_slot(storage::kDefaultKeyspace, slot), 0);
    descent.request();
    return descent.on_reply(reply).ok();
  };
  CHECK(takes({{Listed}, {{{"key", 1}}, true}}));
  CHECK_FALSE(takes({{Listed}, {{{"key", 1}}, true}}, 1));
  CHECK_FALSE(takes({{Listed}, {{}, false}}));
  CHECK_FALSE(takes({{Listed, Listed}, {{}, true}}));
  CHECK_FALSE(takes({{Equal}, {{}, true}}));
  CHECK_FALSE(takes({{Differs}, {{}, true}}));
}

// --- whole comparisons ---

struct CrowdedCluster : Cluster {
  explicit CrowdedCluster(std::size_t count = 100) : Cluster(2) {
    for (std::size_t i = 0; i < count; ++i) keys.push_back(fake::key_in_slot(kSlotCount - 1, i));
    REQUIRE(options.list_keys.set(32).ok());
    REQUIRE(options.sync_interval.set(3600s).ok());
    for (const Bytes& key : keys) {
      for (auto& node : nodes) node.store->put(key, "a");
    }
    start();
    round();
  }
  // Begun by the first node.
  std::uint64_t compare() {
    board.forget();
    std::optional<std::uint64_t> moved;
    nodes[0].repair->run_round(20s, [&](const auto& result) { moved = result.value(); });
    REQUIRE(world.run_until([&] { return moved.has_value(); }, 30s));
    return *moved;
  }
  std::vector<Bytes> keys;
};

TEST_CASE("anti-entropy: a large slot is not listed", "[repair]") {
  CrowdedCluster cluster;
  cluster.nodes[0].store->put(cluster.keys[3], "ab");
  cluster.nodes[1].store->put(cluster.keys[70], "ac");
  cluster.compare();
  CHECK(cluster.all_equal({{cluster.keys[3], "ab"}, {cluster.keys[70], "ac"}}));
  CHECK(cluster.board.calls[Verb::SyncList] == 0);
  CHECK(cluster.board.calls[Verb::SyncIntervals] == 2);
}

TEST_CASE("anti-entropy: a slot is listed at once (it is small, or one node has none of it)",
          "[repair]") {
  const std::size_t emptied = GENERATE(0U, 1U, 2U);
  CrowdedCluster cluster(emptied < 2 ? 100 : 1);
  for (const Bytes& key : cluster.keys)
    emptied < 2 ? cluster.nodes[emptied].store->remove(key)
                : cluster.nodes[1].store->put(key, "ab");
  CHECK(cluster.compare() == cluster.keys.size());
  CHECK(cluster.board.calls[Verb::SyncListSets] == (emptied == 0 ? 4 : 0));
  CHECK(cluster.board.calls[Verb::SyncList] == (emptied == 0 ? 0 : 1));
  CHECK(cluster.board.calls[Verb::SyncIntervals] == 0);
}

TEST_CASE("anti-entropy: a peer's damaged record in a large slot holds up a purge", "[repair]") {
  CrowdedCluster cluster;
  cluster.nodes[1].store->damage(cluster.keys[40]);
  Repair& repair = *cluster.nodes[0].repair;
  repair.take_deletes(WallTime{1});
  cluster.compare();
  CHECK(cluster.board.calls[Verb::SyncList] == 0);
  CHECK(repair.owes_deletes());
  cluster.mend_when_met();
  CHECK(cluster.soon([&] { return !repair.owes_deletes(); }, 20s));
  CHECK(cluster.all_equal({{cluster.keys[40], "a"}}));
}

TEST_CASE("anti-entropy: a descent that breaks off is no complete comparison", "[repair]") {
  CrowdedCluster cluster;
  cluster.nodes[1].store->put(cluster.keys[70], "ab");
  for (auto& node : cluster.nodes)
    node.rpc->serve(Verb::SyncIntervals, runtime::Admission::Members, nullptr);
  bool is_compared = false;
  cluster.nodes[0].repair->when_compared_anew([&] { is_compared = true; });
  cluster.world.run_for(5s);
  CHECK(cluster.board.calls[Verb::SyncIntervals] > 0);
  CHECK_FALSE(is_compared);
}

}  // namespace
}  // namespace parley::repair::test
