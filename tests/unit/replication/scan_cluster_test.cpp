// Scans of five nodes on virtual time: exactly once, at each level, through failures and other
// rings.
#include "membership/placement.h"
#include "tests/unit/replication/test_cluster.h"

#include "base/glob.h"
#include "replication/scan/span_plan.h"

namespace parley::replication {
namespace {

using test::Cluster;

ScanReply page(Cluster& cluster, std::size_t at, ScanRequest request, const char* level,
               Duration timeout = 2s) {
  request.keyspace = cluster.keyspace();
  request.level = *parse_level(level);
  request.deadline = cluster.world.now() + timeout;
  std::optional<ScanReply> got;
  cluster.coordinator(at).scan(request, [&](ScanReply reply) {
    CHECK_FALSE(got.has_value());
    got = std::move(reply);
  });
  CHECK_FALSE(got.has_value());
  REQUIRE(cluster.world.run_until([&] { return got.has_value(); }, timeout + 100ms));
  return *got;
}

// The keys of all pages, in the order in which they came. `between` comes after each page.
std::vector<Bytes> scan(Cluster& cluster, const char* level, ScanRequest request = {},
                        const std::function<void(std::size_t page)>& between = nullptr) {
  std::vector<Bytes> keys;
  for (std::size_t pages = 0; pages < 10'000; ++pages) {
    const ScanReply reply = page(cluster, pages % 2, request, level);
    INFO((reply.error ? reply.error->message : ""));
    REQUIRE(reply.outcome == Outcome::Ok);
    for (const ScannedKey& row : reply.rows) keys.push_back(row.key);
    CHECK(reply.count == reply.rows.size());
    if (reply.next == 0) return keys;
    CHECK(reply.next > request.from);
    request.from = reply.next;
    if (between) between(pages);
  }
  FAIL("the scan does not end");
  return keys;
}

std::vector<Bytes> sorted(std::vector<Bytes> keys) {
  std::sort(keys.begin(), keys.end());
  return keys;
}

std::vector<Bytes> write_keys(Cluster& cluster, int count, const char* level = "all") {
  std::vector<Bytes> keys;
  for (int i = 0; i < count; ++i) {
    keys.push_back("key" + std::to_string(i));
    REQUIRE(cluster.put(0, keys.back(), "v" + std::to_string(i), level).outcome == Outcome::Ok);
  }
  return sorted(std::move(keys));
}

TEST_CASE("scan: a page ends at the last token that is asked for", "[replication][scan][cluster]") {
  Cluster cluster;
  write_keys(cluster, 30);
  const auto keys = scan(cluster, "quorum");
  ScanRequest request;
  request.from = kWholeKeys.token_of(keys[10]);
  request.last = kWholeKeys.token_of(keys[12]);
  const ScanReply reply = page(cluster, 0, request, "quorum");
  CHECK(reply.count == 3);
  CHECK(reply.next == request.last + 1);
}

TEST_CASE("scan: lists each key once, in the order of tokens, whatever the page's size",
          "[replication][scan][cluster]") {
  Cluster cluster;
  const auto keys = write_keys(cluster, 300);
  REQUIRE(cluster.put(0, "deleted", "v", "all").outcome == Outcome::Ok);
  auto erase = cluster.request("deleted", "", "all");
  erase.value.reset();
  erase.context = cluster.get(0, "deleted", "all").context;
  REQUIRE(cluster.write(0, erase).outcome == Outcome::Ok);
  for (const char* level : {"one", "quorum", "all", "any", "2"}) {
    for (const std::size_t rows : {1U, 7U, 1000U}) {
      INFO(level << " " << rows);
      ScanRequest request;
      request.rows_most = rows;
      const auto listed = scan(cluster, level, request);
      CHECK(sorted(listed) == keys);
      CHECK(std::is_sorted(listed.begin(), listed.end(), [](auto& a, auto& b) {
        return kWholeKeys.token_of(a) < kWholeKeys.token_of(b);
      }));
    }
  }
  ScanRequest filtered;
  filtered.filter = {"key1", "*9"};
  CHECK(sorted(scan(cluster, "quorum", filtered)).size() == 11);  // 19, 109, 119, ..., 199
}

TEST_CASE("scan: tells values and numbers", "[replication][scan][cluster]") {
  Cluster cluster;
  write_keys(cluster, 20);
  REQUIRE(cluster.put(1, "key5", "beside", "all").outcome == Outcome::Ok);
  ScanRequest request;
  request.wants = ScanWants::Values;
  const ScanReply values = page(cluster, 0, request, "quorum");
  REQUIRE(values.rows.size() == 20);
  for (const ScannedKey& row : values.rows) {
    INFO(row.key);
    CHECK(row.values.size() == (row.key == "key5" ? 2 : 1));
    const auto read = cluster.get(0, row.key, "all");
    REQUIRE(read.values.size() == row.values.size());
    CHECK(read.values[0].value == row.values[0].value);
    CHECK(read.values[0].version == row.values[0].version);
  }
  CHECK(values.required == 2);
  request.wants = ScanWants::Count;
  const ScanReply number = page(cluster, 0, request, "quorum");
  CHECK(number.count == 20);
  CHECK(number.rows.empty());
}

TEST_CASE("scan: what one replica missed is listed, and brought to it",
          "[replication][scan][cluster]") {
  Cluster cluster;
  write_keys(cluster, 50);
  cluster.dead = {4};
  cluster.publish();
  for (int i = 50; i < 100; ++i) {
    REQUIRE(cluster.put(0, "key" + std::to_string(i), "v", "2").outcome == Outcome::Ok);
  }
  cluster.dead.clear();
  cluster.publish();
  for (const char* level : {"quorum", "all"}) CHECK(scan(cluster, level).size() == 100);
  // After a scan at `all` every replica has everything.
  for (int i = 50; i < 100; ++i) {
    CHECK_FALSE(cluster.inspect(0, "key" + std::to_string(i)).diverged);
  }
  CHECK(scan(cluster, "one").size() == 100);
}

TEST_CASE("scan: large values that a replica missed do not all come in one page",
          "[replication][scan][cluster]") {
  Cluster cluster;
  // These three own everything, so that a single span has all of the keys.
  const std::vector<ring::RingRecord> three = {cluster.records[0], cluster.records[1],
                                               cluster.records[4]};
  cluster.base.ring = ring::Ring::build(three);
  cluster.dead = {4};
  cluster.publish();
  const Bytes large(300'000, 'x');
  std::size_t written = 0;
  for (int i = 0; written < 40; ++i) {
    const std::string key = "key" + std::to_string(i);
    if (slot_of(kWholeKeys.token_of(key)) >= 4096) continue;
    REQUIRE(cluster.put(0, key, large, "2").outcome == Outcome::Ok);
    ++written;
  }
  cluster.dead.clear();
  cluster.publish();
  ScanRequest request;
  request.wants = ScanWants::Values;
  std::set<Bytes> seen;
  for (std::size_t pages = 0; pages < 100; ++pages) {
    const ScanReply reply = page(cluster, 4, request, "quorum");
    REQUIRE(reply.outcome == Outcome::Ok);
    CHECK(reply.rows.size() < 10);
    for (const ScannedKey& row : reply.rows) {
      CHECK(seen.insert(row.key).second);
      CHECK(row.values.size() == 1);
    }
    request.from = reply.next;
    if (reply.next == 0) break;
  }
  CHECK(request.from == 0);
  CHECK(seen.size() == 40);
}

TEST_CASE("scan: goes on while a node dies, is silent and returns",
          "[replication][scan][cluster]") {
  Cluster cluster;
  const auto keys = write_keys(cluster, 200);
  ScanRequest request;
  request.rows_most = 10;
  const auto listed = scan(cluster, "quorum", request, [&](std::size_t page) {
    if (page == 3) cluster.kill(3);
    if (page == 6) cluster.publish();
    if (page == 9) {
      cluster.start(3);
      cluster.publish();
    }
    if (page == 12) cluster.nodes[4].host->pause();
  });
  CHECK(sorted(listed) == keys);
}

TEST_CASE("scan: goes on while nodes see another ring, and then has all",
          "[replication][scan][cluster]") {
  Cluster cluster;
  const auto keys = write_keys(cluster, 200);
  const auto fewer = cluster.ring_without(4);
  ScanRequest request;
  request.rows_most = 20;
  const auto listed = scan(cluster, "quorum", request, [&](std::size_t page) {
    // It leaves: what it had is with the others first.
    if (page == 2) {
      for (const Bytes& key : keys) {
        const auto set = cluster.record(cluster.owners(key)[0], key).value;
        for (std::size_t i = 0; i < 4; ++i) cluster.hold(i, key, set);
      }
      cluster.publish_to(2, fewer);  // the first to know
    }
    if (page == 4) {
      for (std::size_t i = 0; i < 4; ++i) cluster.publish_to(i, fewer);
    }
  });
  CHECK(sorted(listed) == keys);
}

TEST_CASE("scan: too few replicas are told at once, and what is wrong too",
          "[replication][scan][cluster]") {
  Cluster cluster;
  write_keys(cluster, 10);
  const auto refused = [&](ScanRequest request, const char* level) {
    const ScanReply reply = page(cluster, 0, std::move(request), level);
    CHECK(reply.outcome == Outcome::NotWritten);
    REQUIRE(reply.error);
    CHECK(reply.next == 0);
    return reply.error->code;
  };
  ScanRequest longer;
  longer.filter.pattern = Bytes(Glob::kBytesMost + 1, '?');
  CHECK(refused(longer, "one") == ErrorCode::TooLarge);
  longer.filter = {Bytes(5000, 'x'), {}};
  CHECK(refused(longer, "one") == ErrorCode::TooLarge);
  CHECK(refused({}, "4") == ErrorCode::InvalidArgument);
  for (const std::size_t gone : {1U, 2U, 3U, 4U}) cluster.kill(gone);
  const Instant begun = cluster.world.now();
  cluster.publish();
  CHECK(refused({}, "quorum") == ErrorCode::Unavailable);
  CHECK(cluster.world.now() - begun < 100ms);
  cluster.nodes[0].view = nullptr;
  CHECK(refused({}, "one") == ErrorCode::NotReady);
}

TEST_CASE("scan: a key that nobody can read ends the page before it",
          "[replication][scan][cluster]") {
  Cluster cluster;
  write_keys(cluster, 50);
  const auto order = scan(cluster, "quorum");
  const Bytes& bad = order[20];
  for (const std::size_t owner : cluster.owners(bad)) cluster.damage(owner, bad);
  const ScanReply before = page(cluster, 0, {}, "quorum");
  CHECK(before.outcome == Outcome::Ok);
  CHECK(before.rows.size() == 20);
  CHECK(before.next == kWholeKeys.token_of(bad));
  ScanRequest rest;
  rest.from = before.next;
  const ScanReply there = page(cluster, 0, rest, "quorum");
  REQUIRE(there.error);
  CHECK(there.error->code == ErrorCode::Unavailable);
  CHECK(there.error->message.find("the key " + bad + " cannot be read: ") == 0);
  rest.from = before.next + 1;
  CHECK(page(cluster, 0, rest, "quorum").rows.size() == 29);
}

TEST_CASE("span: covers all slots, and each has the owners that its keys have",
          "[replication][scan]") {
  Cluster cluster;
  const auto& view = *cluster.nodes[0].view;
  const Level quorum{Level::Kind::Quorum, 0};
  // It is the tag of the next epoch. So the owners are compared.
  const std::uint64_t other_tag = placement_tag(view) + 1;
  std::size_t spans = 0;
  for (std::size_t first = 0; first < kSlotCount; ++spans) {
    const auto span = plan_span(view, cluster.keyspace(), static_cast<Slot>(first), quorum);
    REQUIRE(span);
    REQUIRE(span->last >= first);
    CHECK(span->plan.required == 2);
    const auto owners = span->owner_ids();
    CHECK(owns_span(view, cluster.keyspace(), static_cast<Slot>(first), span->last, other_tag,
                    owners));
    first = span->last + std::size_t{1};
  }
  CHECK(spans < 200);  // there are 160 virtual nodes, and long spans are cut
  for (int i = 0; i < 100; ++i) {
    const Bytes key = "k" + std::to_string(i);
    const auto plan = plan_replicas(view, cluster.keyspace(), key, quorum);
    const auto span = plan_span(view, cluster.keyspace(), slot_of(plan->key.token), quorum);
    CHECK(span->plan.owner_ids() == plan->owner_ids());
    CHECK(span->plan.asking_order() == plan->asking_order());
  }
}

}  // namespace
}  // namespace parley::replication
