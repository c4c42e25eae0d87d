#include "storage/memtable/record_index.h"

#include <set>
#include <tuple>

#include "base/random.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

struct Record {
  Token token;
  Version committed;
};
Record record_of(const RecordKey& key) { return {key.token, Version(key, Found{})}; }

}  // namespace

TEST_CASE("record index: a walk looks no further than its last token (nearly empty)") {
  RecordIndex<Record> index(1'000'000);
  const Token far = UINT64_MAX - 5;
  for (const Token token : {Token{7}, Token{9}, far}) index.insert(record_of({0, token, "k"}));
  auto cursor = index.behind({0, 0, ""});
  REQUIRE(index.at(cursor, 7) != nullptr);
  ++cursor.at;
  CHECK(index.at(cursor, 8) == nullptr);
  CHECK(index.at(cursor, 9)->token == 9);
  ++cursor.at;
  CHECK(index.at(cursor, Token{1} << 48) == nullptr);
  CHECK(cursor.bucket < 10);
  CHECK(index.at(cursor)->token == far);
}

TEST_CASE("record index: it finds and walks as a sorted set does (keys that share tokens)") {
  Random random(1);
  RecordIndex<Record> index(0);
  std::set<std::tuple<Token, KeyspaceNumber, Bytes>> keys;
  const auto names = GENERATE(as<std::uint64_t>{}, 1, 40);  // many make a bucket split
  for (int step = 0; step < 20'000; ++step) {
    const RecordKey key{static_cast<KeyspaceNumber>(random.below(2)),
                        random.below(4) << 62 | random.below(4),
                        Bytes(random.below(3), random.below(2) == 0 ? 'a' : '\xff') +
                            Bytes(random.below(names), 'n')};
    const std::tuple sorted(key.token, key.keyspace, key.key);
    // Hints change nothing, also when the list has changed between two of them.
    for (auto hints = random.below(5); hints > 0; --hints) index.expect(key.token);
    auto cursor = index.behind(key);
    const Record* const next = index.at(cursor);
    const auto expected = keys.upper_bound(sorted);
    REQUIRE((next == nullptr) == (expected == keys.end()));
    if (next != nullptr) {
      const auto& [token, keyspace, bytes] = *expected;
      REQUIRE(next->committed.key() == KeyView(keyspace, token, bytes));
    }
    const Record* const found = index.find(key);
    REQUIRE((found != nullptr) == keys.contains(sorted));
    if (found != nullptr) {
      index.erase(found);
      keys.erase(sorted);
    } else {
      REQUIRE(index.insert(record_of(key))->committed.key() == key);
      keys.insert(sorted);
    }
    REQUIRE(index.size() == keys.size());
  }
  RecordIndex<Record>::Cursor hand;
  for (const auto& [token, keyspace, bytes] : keys) {
    REQUIRE(index.at_cyclic(hand)->committed.key() == KeyView(keyspace, token, bytes));
    index.erase(index.at_cyclic(hand));
  }
}

}  // namespace parley::storage
