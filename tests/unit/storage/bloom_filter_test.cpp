#include "storage/memtable/bloom_filter.h"

#include "base/random.h"
#include "tests/catch.h"

using namespace parley;

TEST_CASE("Bloom filter: knows every key that it was told, and few others") {
  Random random(7);
  storage::BloomFilter filter;
  CHECK_FALSE(filter.may_hold(0));
  // Of one slot each, as on a node that owns few.
  const auto token = [&](Token slot) { return slot << 48 | random.next() >> 16; };
  std::vector<Token> told;
  told.reserve(50'000);
  for (int i = 0; i < 50'000; ++i) told.push_back(token(static_cast<Token>(i % 5)));
  for (const Token one : told) filter.add(one);
  int known = 0, wrong = 0;
  for (const Token one : told) known += filter.may_hold(one) ? 1 : 0;
  for (int i = 0; i < 50'000; ++i)
    wrong += filter.may_hold(token(static_cast<Token>(i % 5))) ? 1 : 0;
  CHECK(known == 50'000);
  INFO(wrong);
  CHECK(wrong < 2'500);
}
