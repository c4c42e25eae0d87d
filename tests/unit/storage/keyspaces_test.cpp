// Equal keys in several keyspaces, whose numbers are large or alike in their lowest byte.
#include "base/hash.h"
#include "storage/salvage/salvage.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

const std::set<KeyspaceNumber> kNumbers = {1, 2, 258, 65538, INT32_MAX};

Token hashed(ByteView key) { return hash64(key); }

RecordKey key_in(KeyspaceNumber keyspace, std::uint64_t i) {
  const Bytes key = Bytes(i % 50 == 7 ? 2000 : 1, 'k') + std::to_string(i);
  return {keyspace, hashed(key), key};
}

using Model = std::map<RecordKey, Bytes>;

// Adds the keyspace to `out`, and gives the number of pages.
int list_into(Model& out, StoreCase& test, KeyspaceNumber keyspace) {
  RecordKey after{keyspace, 0, {}};
  for (int pages = 0;; ++pages) {
    const auto page = test.wait<std::vector<ListedRecord>>([&](auto done) {
      test.store->scan({{after}, 16, 1_MiB}, done);
    });
    if (page->empty()) return pages;
    for (const ListedRecord& one : *page) REQUIRE(out.emplace(one.key, one.found.value).second);
    after = page->back().key;
  }
}

void check_reopened(StoreCase& test, const Model& records) {
  CHECK(test.store->inventory().with_records == kNumbers);
  CHECK(test.store->inventory().with_hints == kNumbers);
  std::map<KeyspaceNumber, std::uint64_t> sums;
  for (const auto& [key, value] : records)
    sums[key.keyspace] += slot_term(key.token, key.key, record_digest(key.key, value));
  Model listed;
  for (const KeyspaceNumber keyspace : kNumbers) {
    for (const SlotDigest& slot : test.store->take_slot_digests(keyspace))
      sums[keyspace] -= slot.sum;
    CHECK(sums[keyspace] == 0);
    list_into(listed, test, keyspace);
    CHECK(test.find_hints(key_in(keyspace, 0))->at(0).value == std::to_string(keyspace));
  }
  CHECK(listed == records);
}

TEST_CASE("keyspaces: equal keys stay apart (flushes, restarts and a salvage)", "[store]") {
  StoreCase test;
  REQUIRE(test.store.options().memory_bytes.set(GENERATE(0_KiB, 32_KiB, 16_MiB)).ok());
  test.store.reopen();
  for (const KeyspaceNumber one : kNumbers)
    REQUIRE(
        test.update_hint({node_id(1), key_in(one, 0)}, true, {}, put(std::to_string(one))).ok());
  Random random(5);
  Model records;
  const std::vector<Bytes> values = {"", "a", "b", Bytes(5000, 'c')};
  const std::vector<KeyspaceNumber> numbers(kNumbers.begin(), kNumbers.end());
  for (int step = 1; step <= 900; ++step) {
    const KeyspaceNumber keyspace = numbers[random.below(numbers.size())];
    const RecordKey key = key_in(keyspace, random.below(30));
    for (const Bytes& value : values) {
      if (test.store->known_digest(key) == record_digest(key.key, value))
        REQUIRE(records[key] == value);
    }
    REQUIRE(test.get(key)->value == records[key]);
    records[key] = values[random.below(values.size())];
    REQUIRE(test.update(key, put(records[key])).ok());
    if (records[key].empty()) records.erase(key);
    if (step % 300 != 0) continue;
    test.store.close();
    const ClosedDirectory closed{test.store.directory(), test.store.settings()};
    if (step == 600) REQUIRE(salvage_directory(closed, {}, 0, [](auto&, const auto&) {}).ok());
    test.store.open();
    check_reopened(test, records);
  }
}

TEST_CASE("keyspaces: a small one is listed in slices (memory is full of another)", "[store]") {
  StoreCase test;
  test.use_the_table();
  Model records, listed;
  for (std::uint64_t i = 0; i < 12; ++i) {
    if (i == 6) {
      test.world.run_for(1s);
      REQUIRE(test.store.options().memory_bytes.set(64_MiB).ok());
      test.store.reopen();
    }
    REQUIRE(test.update(key_in(2, i), put(records[key_in(2, i)] = "v")).ok());
  }
  for (std::uint64_t i = 0; i < 30'000; ++i) {
    test.store->update(key_in(258, i), put("w"), Durability::Fsync, [](const auto&) {});
    if (i % 1000 == 999) test.world.run_for(1ms);
  }
  CHECK(list_into(listed, test, 2) > 2);
  CHECK(list_into(listed, test, 3) == 0);
  CHECK(listed == records);
}

}  // namespace
}  // namespace parley::storage_test
