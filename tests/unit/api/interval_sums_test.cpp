// The sums of intervals and the terms of a scan, on nodes with real stores.
#include <deque>

#include "repair/anti_entropy/slot_index.h"
#include "storage/forwarding_store.h"
#include "tests/fake/key_of_token.h"
#include "tests/unit/api/admin_parts.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::api {
namespace {

constexpr Token token_at(Token number) { return Token{65535} << 48 | number << 32; }

struct ListingCounter : storage::ForwardingStore {
  using ForwardingStore::ForwardingStore;
  using Listed = storage::Completion<std::vector<storage::ListedRecord>>;
  void scan(storage::RecordScan request, Listed done) override {
    ForwardingStore::scan(std::move(request), [this, done](auto page) {
      records += page->size();
      done(std::move(page));
    });
  }
  std::size_t records = 0;
};

// The last slot has ten keys, of which number 3 is deleted.
struct SummingCluster : replication::test::Cluster {
  SummingCluster() {
    for (auto& node : nodes) node.store->put_behind<ListingCounter>();
    restart_all();
    publish();
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      repairs[i].index = &index;
      services.emplace_back(SlotSumService::World{nodes[i].host->loop(), *nodes[i].rpc,
                                                  nodes[i].store->get(), repairs[i],
                                                  [this, i] { return nodes[i].view; }});
    }
    for (Token i = 0; i < 10; ++i) REQUIRE_FALSE(put(0, key(i), "v", "all").error);
    auto erase = request(key(3), "", "all");
    erase.value.reset();
    erase.context = get(0, key(3), "all").context;
    REQUIRE_FALSE(write(0, erase).error);
  }
  static Bytes key(Token number) { return fake::key_of_token(token_at(number)); }

  std::vector<std::uint64_t> terms(Token first, Token last, const char* level = "all") {
    replication::ScanRequest scan;
    scan.keyspace = keyspace();
    scan.from = token_at(first);
    scan.last = token_at(last);
    scan.level = *replication::parse_level(level);
    scan.deadline = world.now() + 2s;
    scan.with_terms = true;
    std::vector<std::uint64_t> out;
    coordinator(0).scan(scan, [&](const replication::ScanReply& page) {
      for (const auto& row : page.rows) out.push_back(row.term);
    });
    REQUIRE(world.run_until([&] { return !out.empty(); }, 3s));
    return out;
  }
  Result<client::SlotSums> sums(std::vector<client::KeyInterval> intervals = {
                                    {{token_at(0)}, {}}}) {
    std::optional<Result<client::SlotSums>> out;
    services[holders[0]].gather("", std::move(intervals), "quorum", 2s,
                                [&](auto got) { out = got; });
    REQUIRE(world.run_until([&] { return out.has_value(); }, 3s));
    return *out;
  }

  const std::vector<std::size_t> holders = owners(key(0));
  repair::SlotIndex index;
  std::array<CountedRepair, 5> repairs;
  std::deque<SlotSumService> services;
};

TEST_CASE("interval sums: are those of a scan's terms (with a tombstone, in any order)", "[api]") {
  SummingCluster cluster;
  const auto terms = cluster.terms(0, 9);
  REQUIRE(terms.size() == 10);
  CHECK(cluster.terms(0, 9, "one") == terms);
  const client::KeyBound fourth{token_at(4), cluster.key(4)};
  const auto sums = cluster.sums(
      {{{token_at(8)}, {}}, {{token_at(3)}, fourth}, {fourth, {token_at(6)}}, {{1}, {2}}});
  const std::vector<std::uint64_t> expected{terms[8] + terms[9], terms[3] + terms[4], terms[5], 0};
  CHECK(std::ranges::equal(sums->slots, expected, {}, &client::SlotSum::sum));
  CHECK(std::ranges::all_of(sums->slots, &client::SlotSum::is_agreed));
}

TEST_CASE("interval sums: a key on which owners differ spoils only its own sum and term", "[api]") {
  SummingCluster cluster;
  cluster.hold(cluster.holders[1], cluster.key(5), "");
  const auto sums = cluster.sums({{{token_at(0)}, {token_at(5)}}, {{token_at(5)}, {}}});
  CHECK(sums->slots[0].is_agreed());
  CHECK_FALSE(sums->slots[1].is_agreed());
  const auto terms = cluster.terms(4, 5);
  CHECK((terms.at(0) != 0 && terms.at(1) == 0));
}

TEST_CASE("interval sums: owners that refuse, are silent or are damaged do not count", "[api]") {
  SummingCluster cluster;
  cluster.refuse(cluster.holders[1], runtime::Verb::PeerIntervalSums,
                 GENERATE(std::optional(ErrorCode::Unsupported), std::optional<ErrorCode>()));
  CHECK(cluster.sums()->slots[0].is_agreed());
  cluster.repairs[cluster.holders[2]].is_damaged = true;
  CHECK(cluster.sums().error().code == ErrorCode::Unavailable);
}

TEST_CASE("interval sums: questions keep their bytes, and are bounded", "[api]") {
  const Bytes question = encode_sums_question({{}, 5, 0, 0, {{{1}, {2, "k"}}}});
  CHECK(to_hex(question) == std::string(32, '0') + "050000000000000001000000" +
                                "010000000000000000000000" + "0200000000000000010000006b");
  CHECK(encode_sums_question(*decode_intervals_question(question)) == question);
  CHECK_FALSE(decode_intervals_question(question.substr(0, question.size() - 1)).ok());
  SummingCluster cluster;
  using List = std::vector<client::KeyInterval>;
  for (const List& wrong :
       {List(), List(65, {{1}, {2}}), List(1, {{2}, {2}}), List(1, {{1}, {}}),
        List(1, {{1}, {Token{1} << 48, "k"}}), List(2, {{1}, {2, Bytes(1_MiB, 'k')}})}) {
    CHECK(cluster.sums(wrong).error().code == ErrorCode::InvalidArgument);
    CHECK_FALSE(decode_intervals_question(encode_sums_question({{}, 5, 0, 0, wrong})).ok());
  }
}

TEST_CASE("interval scan: an owner lists no record behind the end", "[api]") {
  SummingCluster cluster;
  cluster.terms(1, 2);
  for (const std::size_t i : cluster.holders)
    CHECK(static_cast<ListingCounter&>(cluster.nodes[i].store->get()).records == 2);
}

}  // namespace
}  // namespace parley::api
