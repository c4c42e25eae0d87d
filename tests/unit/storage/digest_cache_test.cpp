#include "storage/memtable/digest_cache.h"

#include <map>

#include "base/random.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

KeyView at(Token token) { return {kDefaultKeyspace, token, "k"}; }
Token nth(std::uint64_t number) { return number * 0x9e3779b97f4a7c15ULL; }

}  // namespace

TEST_CASE("digest cache: it never has a digest that is out of date (random changes)") {
  const auto bytes_most = GENERATE(as<std::uint64_t>{}, 0, 300, 5000, 1_MiB);
  DigestCache cache(bytes_most);
  Random random(bytes_most);
  std::map<Token, std::uint64_t> digests;
  std::map<std::uint64_t, Token> owners;  // keys may share a tag
  std::size_t found = 0;
  for (std::uint64_t step = 1; step <= 20'000; ++step) {
    const Token token = nth(random.below(1000));
    const std::uint64_t digest = cache.find(at(token)).digest;
    if (digest != 0) ++found;
    REQUIRE((digest == 0 || digest == digests[token] || owners[digest] != token));
    owners[step] = token;
    digests[token] = random.below(3) == 0 ? 0 : step;
    digests[token] == 0 ? cache.erase(at(token)) : cache.add(at(token), {step});
    REQUIRE(cache.bytes() <= bytes_most);
  }
  CHECK((found > 0) == (bytes_most > 0));
}

TEST_CASE("digest cache: a digest with its size takes under 12 bytes (it is full)") {
  constexpr std::uint64_t kKeys = 200'000;
  const bool one_token = GENERATE(false, true);
  const auto key = [one_token](std::uint64_t i) {
    return RecordKey{kDefaultKeyspace, one_token ? 0 : nth(i), std::to_string(i)};
  };
  DigestCache cache(1_MiB);
  for (std::uint64_t i = 0; i < kKeys; ++i) cache.add(key(i), {i + 1});
  std::uint64_t kept = 0;
  for (std::uint64_t i = 0; i < kKeys; ++i) {
    if (cache.find(key(i)).digest == i + 1) ++kept;
  }
  CHECK(kept > 1_MiB / 12);
}

TEST_CASE("digest cache: a size is off by a sixteenth at most") {
  DigestCache cache(1_MiB);
  for (std::uint32_t bytes = 0; bytes <= 256_MiB; bytes += 1 + bytes / 50) {
    cache.add(at(5), {77, bytes});
    const std::uint32_t kept = cache.find(at(5)).bytes;
    REQUIRE(std::max(kept, bytes) - std::min(kept, bytes) <= bytes / 16);
    REQUIRE(DigestCache::rounded(kept) == kept);
  }
}

TEST_CASE("digest cache: it takes memory only for what it holds") {
  DigestCache cache(1_MiB);
  CHECK(cache.bytes() == 0);
  for (std::uint64_t i = 0; i < 20'000; ++i) cache.add(at(nth(i)), {7});
  CHECK(cache.bytes() < 300_KiB);
  for (std::uint64_t i = 0; i < 20'000; ++i) cache.erase(at(nth(i)));
  CHECK(cache.is_empty());
  CHECK(cache.bytes() == 0);
}

TEST_CASE("digest cache: the same key in another keyspace has not that digest") {
  DigestCache cache(1_MiB);
  cache.add(at(5), {77});
  CHECK(cache.find(at(5)).digest == 77);
  CHECK(cache.find({kDefaultKeyspace + 1, 5, "k"}).digest != 77);
}

}  // namespace parley::storage
