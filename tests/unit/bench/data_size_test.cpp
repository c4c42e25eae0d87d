#include "tools/bench/load/data_size.h"

#include "base/units.h"
#include "tests/catch.h"

namespace parley::bench {
namespace {

TEST_CASE("data size: each node gets several times its memory (any value size and cluster)") {
  const std::size_t value = GENERATE(as<std::size_t>{}, 100, 1000, 1_MiB);
  const std::size_t nodes = GENERATE(as<std::size_t>{}, 1, 3, 9);
  const std::uint64_t keys = keys_beyond_memory({16, value}, nodes, {});
  const std::uint64_t bytes_of_node = keys * (16 + value) * std::min<std::size_t>(3, nodes) / nodes;
  CHECK(bytes_of_node > 5 * 128_MiB / 2);
  CHECK(bytes_of_node <= 4 * 128_MiB);
}

TEST_CASE("data size: it follows the memory that the nodes are given") {
  const Sizes sizes{16, 1_MiB};
  CHECK(keys_beyond_memory(sizes, 3, {"--set", "storage.memory_bytes=1GiB"}) == 4095);
  CHECK(keys_beyond_memory(sizes, 3, {"--set=storage.memory_bytes=32MiB"}) == 127);
  CHECK(keys_beyond_memory(sizes, 3, {"--set", "storage.memory_bytes=0"}) == 63);
  CHECK(keys_beyond_memory(sizes, 3, {"--set", "storage.memory_bytes=much"}) == 511);
}

}  // namespace
}  // namespace parley::bench
