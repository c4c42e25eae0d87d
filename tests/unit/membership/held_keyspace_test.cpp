#include "membership/records/held_keyspace.h"

#include "base/random.h"
#include "tests/catch.h"

namespace parley::membership {
namespace {

HeldKeyspace held(std::uint64_t read_version, LevelCode read, std::uint64_t write_version,
                  LevelCode write) {
  HeldKeyspace out;
  out.record.version = std::max(read_version, write_version);
  out.record.read_level = read;
  out.record.write_level = write;
  out.read_version = read_version;
  out.write_version = write_version;
  return out;
}

}  // namespace

TEST_CASE("held keyspace: each level has a version of its own", "[membership][keyspace]") {
  CHECK(join(held(2, 17, 1, 1), held(1, 1, 2, 18)) == held(2, 17, 2, 18));
  CHECK(join(held(2, 17, 1, 1), held(3, 2, 1, 0)) == held(3, 2, 1, 1));
}

TEST_CASE("held keyspace: joins to the same in whatever order",
          "[membership][keyspace][property]") {
  Random random(1);
  const auto draw = [&] {
    return held(random.below(3), static_cast<LevelCode>(random.below(3)), random.below(3),
                static_cast<LevelCode>(random.below(3)));
  };
  for (int i = 0; i < 3000; ++i) {
    const HeldKeyspace a = draw(), b = draw(), c = draw();
    CHECK(join(a, a) == a);
    CHECK(join(a, b) == join(b, a));
    CHECK(join(join(a, b), c) == join(a, join(b, c)));
    CHECK(join(join(a, b), b) == join(a, b));
  }
}

}  // namespace parley::membership
