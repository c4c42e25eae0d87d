// Which generations of a backup stay, and which one a restore takes or names.
#include "tools/cli/backup/generations.h"

#include "tests/catch.h"

namespace parley::cli::backup {
namespace {

// Generation n began n seconds after 1970.
Generations six_generations(std::vector<Loss> losses) {
  Generations all;
  for (std::uint32_t n = 1; n <= 6; ++n)
    all[n] = {"", "", "", rfc3339_text({n * 1000}), false, {}, n};
  all[6].keep = kDefaultKeep;
  all[6].losses = std::move(losses);
  return all;
}

TEST_CASE("generations: a tenth is a large loss, and less is not", "[backup]") {
  CHECK(is_large_loss(100, 1000));
  CHECK_FALSE(is_large_loss(100, 1001));
  CHECK_FALSE(is_large_loss(0, 0));
}

TEST_CASE("generations: each keyspace holds back the one with most of its keys", "[backup]") {
  using Numbers = GenerationNumbers;
  CHECK(generations_to_remove(six_generations({}), {}, {}) == Numbers{1, 2, 3, 4});
  Generations all =
      six_generations({{"a", 1, 80}, {"a", 2, 90}, {"a", 3, 70}, {"b", 3, 5}, {"b", 4, 5}});
  CHECK(generations_to_remove(all, {}, {}) == Numbers{1, 3});
  CHECK(generations_to_remove(all, 2, {}) == Numbers{1, 2, 3, 4});
  CHECK(generations_to_remove(all, 1, {3}) == Numbers{1, 2, 4, 5});
  CHECK(generations_to_remove(all, 7, {}).empty());
  CHECK(losses_to_name(all, all[6]) == std::vector<Loss>{{"a", 2, 90}, {"a", 3, 70}, {"b", 4, 5}});
  all.erase(2);
  CHECK(generations_to_remove(all, {}, {}) == Numbers{3});
}

TEST_CASE("generations: as many stay as were noted, or else as there are", "[backup]") {
  CHECK(remembered_keep({}) == 2);
  Generations all = six_generations({{"a", 1, 80}, {"b", 3, 80}});
  all[6].keep = 1;
  CHECK(remembered_keep(all) == 2);
  all[6].keep = 4;
  CHECK(generations_to_remove(all, {}, {}) == GenerationNumbers{2});
  all[6].keep = 0;
  CHECK(remembered_keep(all) == 6);
  for (const std::uint64_t number : {2U, 4U}) all.erase(number);
  CHECK(remembered_keep(all) == 2);
  all[5].keep = 9;
  CHECK(remembered_keep(all) == 9);
}

TEST_CASE("generations: a time chooses the newest that had begun", "[backup]") {
  const Generations all = six_generations({});
  CHECK_FALSE(generation_at(all, {999}).ok());
  CHECK(*generation_at(all, {2999}) == 2);
  CHECK(*generation_at(all, {3000}) == 3);
  CHECK(*generation_at(all, kMaxExpiryTime) == 6);
}

}  // namespace
}  // namespace parley::cli::backup
