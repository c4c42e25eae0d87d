#include "base/pool.h"

#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "base/random.h"
#include "tests/catch.h"

namespace parley {

TEST_CASE("pool: each object keeps its place and address while others come and go") {
  Pool<std::string> pool;
  std::map<Pool<std::string>::Place, std::pair<const std::string*, std::string>> model;
  Random random(1);
  for (int step = 0; step < 20000; ++step) {
    // It grows past what is kept as spare, empties, and grows again.
    const bool grows = step / 4000 % 2 == 0;
    if (model.empty() || random.below(3) < (grows ? 2U : 1U)) {
      const std::string text = "an object that is number " + std::to_string(step);
      const auto place = pool.add(text);
      REQUIRE(model.try_emplace(place, &pool[place], text).second);
    } else {
      const auto one = std::next(model.begin(), static_cast<int>(random.below(model.size())));
      REQUIRE(&pool[one->first] == one->second.first);
      REQUIRE(pool[one->first] == one->second.second);
      pool.erase(one->first);
      model.erase(one);
    }
    REQUIRE(pool.size() == model.size());
  }
}

TEST_CASE("pool: spare memory is bounded, and is used first (after a burst)") {
  Pool<int> pool;
  for (int i = 0; i < 1000; ++i) pool.add(i);
  for (Pool<int>::Place place = 0; place < 1000; ++place) pool.erase(place);
  CHECK(pool.spare() == Pool<int>::kSpareMost);
  for (std::size_t i = 0; i < Pool<int>::kSpareMost; ++i) pool.add();
  CHECK(pool.spare() == 0);
}

TEST_CASE("pool: an object is destroyed when it is erased, or with the pool") {
  const auto held = std::make_shared<int>();
  {
    Pool<std::shared_ptr<int>> pool;
    const auto first = pool.add(held);
    pool.add(held);
    pool.erase(first);
    CHECK(held.use_count() == 2);
    CHECK(pool.add() == first);
    CHECK(pool[first] == nullptr);
  }
  CHECK(held.use_count() == 1);
}

}  // namespace parley
