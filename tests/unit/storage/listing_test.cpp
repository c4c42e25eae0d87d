// Listings, sums and splits: the memtable over runs, and what they read.
#include "storage/read/listing.h"

#include "tests/unit/storage/read_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct IntervalCase : ReadCase {
  using ReadCase::ReadCase;

  void write(const RecordMap& records) {
    write_all(records);
    for (const auto& [key, value] : records)
      value.empty() ? (void)model.erase(key) : (void)(model[key] = value);
  }
  template <typename T>
  T ask(const std::function<void(Completion<T>)>& call) {
    return wait<T>(call).value();
  }
  RecordMap scan(KeyInterval rest, std::size_t limit, std::size_t bytes = 1_MiB) {
    RecordMap all;
    for (;;) {
      const auto page = ask<std::vector<ListedRecord>>([&](auto done) {
        store->scan({rest, limit, bytes}, done);
      });
      if (page.empty()) return all;
      std::size_t page_bytes = 0;
      for (const auto& [key, found] : page) {
        REQUIRE(std::exchange(rest.after, key) < key);
        page_bytes += (all[key] = found.value).size();
      }
      REQUIRE((page.size() == 1 || (page.size() <= limit && page_bytes <= bytes)));
    }
  }
  std::vector<IntervalSum> sums(const std::vector<KeyInterval>& intervals) {
    return ask<std::vector<IntervalSum>>([&](auto done) { store->sum_intervals(intervals, done); });
  }
  std::vector<KeyInterval> split(const KeyInterval& whole, std::size_t count) {
    std::vector<KeyInterval> parts{whole};
    const auto call = [&](auto done) { store->split_interval(whole, count, done); };
    for (const RecordKey& cut : ask<std::vector<RecordKey>>(call)) {
      REQUIRE((parts.back().after < cut && end_of(whole) > cut));
      parts.back().last = cut;
      parts.push_back({cut, whole.last});
    }
    REQUIRE(parts.size() <= count);
    return parts;
  }

  RecordMap expected(const KeyInterval& interval) const {
    return {model.upper_bound(interval.after), model.upper_bound(end_of(interval).copy())};
  }
  std::vector<IntervalSum> expected_sums(const std::vector<KeyInterval>& intervals) const {
    std::vector<IntervalSum> all(intervals.size());
    for (std::size_t i = 0; i < all.size(); ++i) {
      for (const auto& [key, value] : expected(intervals[i]))
        all[i] += {slot_term(key.token, key.key, record_digest(key.key, value)), 1};
    }
    return all;
  }

  RecordMap model;
};

// Tokens at the ends of slots, of ranges and of the ring, each with many keys.
RecordKey key_at_an_edge(Random& random) {
  constexpr std::array<Token, 7> kTokens{
      0, 5, (Token{1} << 48) - 1, Token{1} << 48, last_token_of(0), first_token_of(1), UINT64_MAX};
  return {static_cast<KeyspaceNumber>(1 + random.below(2)), kTokens[random.below(kTokens.size())],
          row_name(random.below(12))};
}

const KeyInterval kFirstSlot = KeyInterval::of_slot(kDefaultKeyspace, 0);

}  // namespace

TEST_CASE("intervals: scans, sums and splits agree with a map (amid flushes and compactions)") {
  Random random(GENERATE(1U, 2U));
  IntervalCase test;
  test.store.close();
  test.store.settings().run_sizes = {3, 2, 2, 16, 0};
  test.store.settings().batch_time = [&random] {
    return Duration(1ms) * static_cast<int>(random.below(8));
  };
  REQUIRE(test.store.options().memory_bytes.set(4_KiB).ok());
  test.store.open();
  for (int round = 0; round < 80; ++round) {
    RecordMap writes;
    for (int i = 0; i < 8; ++i)
      writes[key_at_an_edge(random)] = Bytes(random.below(3) * 40, static_cast<char>(round));
    test.write(writes);
    RecordKey from = key_at_an_edge(random), to = key_at_an_edge(random);
    to.keyspace = from.keyspace;
    KeyInterval interval{std::min(from, to), std::max(from, to)};
    if (random.below(4) == 0) interval.last.reset();
    REQUIRE(test.scan(interval, 1 + random.below(30), random.below(1000)) ==
            test.expected(interval));

    const auto partition = KeyInterval::of_tokens(from.keyspace, from.token, from.token);
    const RecordMap rows = test.expected(partition);
    const auto last_row = test.page_of(partition, true, 1);
    REQUIRE((rows.empty() ? last_row.empty() : last_row.at(0).key == rows.rbegin()->first));

    KeyInterval slot = KeyInterval::of_slot(from.keyspace, slot_of(from.token));
    if (random.below(2) == 0) slot.after = from;
    auto parts = test.split(slot, 1 + random.below(8));
    if (parts.size() > 2) parts.erase(parts.begin() + 1);
    REQUIRE(test.sums(parts) == test.expected_sums(parts));
  }
  CHECK(test.metric("parley_store_compactions_total") > 0);
}

TEST_CASE("intervals: a flush between two steps hides no record and counts none twice") {
  IntervalCase test;
  test.write(rows_of_token(7, 2 * ReadSources::kMaxWalked + 100, "value"));
  Duration delay = 1ms;
  test.store.settings().batch_time = [&delay] { return delay; };
  REQUIRE(test.store.options().memory_bytes.set(0).ok());
  test.store.reopen();
  const RecordKey cut = record_key(row_name(100), 7);
  const std::vector<KeyInterval> parts{{kFirstSlot.after, cut}, {cut, kFirstSlot.last}};
  std::vector<IntervalSum> sums;
  std::size_t keys = 0;
  delay = 10s;
  test.store->sum_intervals(parts, [&](const auto& answer) { sums = *answer; });
  test.store->scan(RecordScan::keys(kFirstSlot, SIZE_MAX),
                   [&](const auto& answer) { keys = answer->size(); });
  delay = 1ms;
  REQUIRE(test.metric("parley_store_unfolded_bytes") > 0);
  test.world.run_for(9s);
  REQUIRE(test.metric("parley_store_unfolded_bytes") == 0);
  test.world.run_for(2s);
  CHECK(sums == test.expected_sums(parts));
  CHECK(keys == test.model.size());
}

TEST_CASE("intervals: the parts of one token are even, and a sum reads only at their bounds") {
  constexpr std::size_t kRows = 4000, kParts = 16;
  IntervalCase test;
  test.write(rows_of_token(7, kRows, incompressible(900)));
  const bool is_flushed = GENERATE(false, true);
  if (is_flushed) test.move_to_runs();
  const auto before = test.pages_read();
  const auto parts = test.split(kFirstSlot, kParts);
  const auto sums = test.sums(parts);
  CHECK(test.pages_read() - before <= (is_flushed ? 4 * kParts : 0));
  CHECK(sums == test.expected_sums(parts));
  for (const IntervalSum& sum : sums) CHECK(sum.records <= kRows / kParts * 3 / 2);
}

TEST_CASE("listings: nothing is read behind the interval, nor of runs without the keyspace") {
  IntervalCase test;
  for (RangeNumber range = 0; range < 8; ++range)
    test.write(rows_of_token(first_token_of(range), 100, incompressible(900)));
  test.move_to_runs();
  test.write({{{2, first_token_of(5), "other"}, "value"}});
  const auto before = test.pages_read();
  CHECK(test.scan({{2, 0, {}}, std::nullopt}, 100).size() == 1);
  CHECK(test.sums({KeyInterval::of_slot(2, 0)}) == std::vector<IntervalSum>(1));
  CHECK(test.list_slot(slot_of(last_token_of(8)))->empty());
  CHECK(test.pages_read() == before);
  CHECK(test.scan({record_key(row_name(10)), record_key(row_name(12))}, 1000).size() == 2);
  CHECK(test.pages_read() - before <= 5);
}

TEST_CASE("listings: many erasures are crossed in steps, and never look like the end") {
  constexpr std::size_t kErased = Listing::kMaxStepEntries + 500;
  IntervalCase test;
  test.write(rows_of_token(7, kErased + 1, "v"));
  test.write({{record_key("ballast", last_token_of(0)), incompressible(2_MiB)}});
  test.move_to_runs();
  test.write(rows_of_token(7, kErased, ""));
  for (const bool is_flushed : {false, true}) {
    std::size_t steps = 0;
    if (is_flushed) test.move_to_runs();
    test.store.settings().batch_time = [&steps] { return ++steps, Duration{0}; };
    test.store.reopen();
    test.world.run_for(0ms);
    steps = 0;
    CHECK(test.list_slot(0, {}, 1)->at(0).key == row_name(kErased));
    CHECK(steps == 1 + kErased / (is_flushed ? Listing::kMaxStepEntries : ReadSources::kMaxWalked));
    CHECK(test.scan(kFirstSlot, 5) == test.expected(kFirstSlot));
    test.store.close();
    test.store.settings().batch_time = nullptr;
  }
}

TEST_CASE("listings: only a page of records ends early at many erasures") {
  constexpr std::size_t kErased = ReadSources::kMaxWalked + 500;
  IntervalCase test;
  test.write(rows_of_token(7, kErased + 1, "v"));
  test.write({{record_key("first", 6), "v"}});
  test.move_to_runs();
  test.write(rows_of_token(7, kErased, ""));
  CHECK(test.list_records()->size() == 1);
  CHECK(test.list_slot(0)->size() == 2);
  const auto partition = KeyInterval::of_tokens(kDefaultKeyspace, 7, 7);
  CHECK(test.page_of(partition, true, 1).at(0).key.key == row_name(kErased));
}

TEST_CASE("intervals: cached sums of the memtable follow writes, erasures and flushes") {
  Random random(GENERATE(1U, 2U));
  IntervalCase test;
  REQUIRE(test.store.options().memory_bytes.set(256_KiB).ok());
  test.store.settings().batch_time = [&random] {
    return Duration(1ms) * static_cast<int>(random.below(8));
  };
  test.store.reopen();
  const auto any_key = [&] { return record_key(row_name(random.below(1500)), random.below(2)); };
  for (int round = 0; round < 40; ++round) {
    RecordMap writes{{{2, 0, any_key().key}, "other"}};
    for (auto left = random.below(300); left > 0; --left)
      writes[any_key()] = Bytes(random.below(4), static_cast<char>(round));
    test.write(writes);
    const auto parts = test.split({any_key(), kFirstSlot.last}, 1 + random.below(4));
    REQUIRE(test.sums(parts) == test.expected_sums(parts));
    REQUIRE(test.sums({kFirstSlot}) == test.expected_sums({kFirstSlot}));
  }
  CHECK(test.metric("parley_store_flushes_total") > 1);
}

TEST_CASE("intervals: only the first comparison walks a partition in memory (steady appends)") {
  constexpr std::size_t kRows = 12 * ReadSources::kMaxWalked, kParts = 8;
  std::size_t turns = 0;
  IntervalCase test;
  test.store.settings().batch_time = [&turns] { return ++turns, Duration{0}; };
  test.store.reopen();
  test.write(rows_of_token(7, kRows, "v"));
  turns = 0;
  test.sums({kFirstSlot});
  CHECK(turns >= 12);
  for (std::size_t i = 0; i < 2; ++i) {
    test.write({{record_key(row_name(kRows + i), 7), "v"}, {record_key(row_name(i), 7), "w"}});
    turns = 0;
    const auto parts = test.split(kFirstSlot, kParts);
    const auto sums = test.sums(parts);
    CHECK(turns <= 3);
    CHECK(sums == test.expected_sums(parts));
    for (const IntervalSum& sum : sums) CHECK(sum.records <= kRows / kParts * 3 / 2);
  }
}
