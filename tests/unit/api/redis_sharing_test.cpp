// What the Redis ports of one machine have in common.
#include "api/redis/scan_cursors.h"
#include "api/redis/script_cache.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

using runtime::SharedCache;

struct TwoMappings {
  runtime::Descriptor file = std::move(*SharedCache::create_file());
  std::unique_ptr<SharedCache> one = SharedCache::open(file.get());
  std::unique_ptr<SharedCache> other = SharedCache::open(file.get());
};

TEST_CASE("shared cache: it keeps the newest values, and never returns an overwritten one") {
  const TwoMappings cache;
  const std::size_t size = GENERATE(std::size_t{10}, std::size_t{700'000});
  const std::size_t kept = std::min(SharedCache::kMaxEntries, SharedCache::kMaxBytes / size);
  const auto value = [size](std::size_t n) { return Bytes(size, static_cast<char>(n)); };
  for (std::size_t n = 0; n < kept + 5; ++n) cache.one->put(std::to_string(n), value(n));
  CHECK_FALSE(cache.other->get("1").has_value());
  for (const std::size_t n : {std::size_t{5}, kept, kept + 4})
    CHECK((cache.other->get(std::to_string(n)) == value(n)));
}

TEST_CASE("redis scripts: another node finds them until they are flushed") {
  const TwoMappings cache;
  ScriptCache here, there;
  here.share(cache.one.get());
  there.share(cache.other.get());
  const std::string sha1 = *here.add("return 1");
  REQUIRE(there.find(sha1) != nullptr);
  CHECK(*there.find(sha1) == "return 1");
  here.clear();
  CHECK(there.find(sha1) == nullptr);
  REQUIRE(here.add("return 1").ok());
  for (std::size_t n = 0; n < SharedCache::kMaxEntries; ++n) cache.one->put("other", "");
  CHECK(there.find(sha1) == nullptr);
  REQUIRE(here.load("return 1").ok());
  CHECK(there.find(sha1) != nullptr);
}

TEST_CASE("redis cursors: another node goes on inside a partition") {
  const TwoMappings cache;
  ScanCursors here, there;
  here.share(cache.one.get());
  there.share(cache.other.get());
  const std::uint64_t cursor = here.remember("chat", "room/17");
  CHECK(there.find("chat", Partitioner{'/'}, cursor)->after == "room/17");
  CHECK_FALSE(there.find("mail", Partitioner{'/'}, cursor).ok());
}

}  // namespace
}  // namespace parley::api
