// What the memtable counts is one thing, and what the allocator takes from the kernel for it is
// another. Only the second is what an operator sees.
#include <gperftools/malloc_extension.h>

#include <string>

#include "base/random.h"
#include "storage/memtable/memtable.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kMemoryBytes = 128_MiB;

std::uint64_t allocator_bytes(const char* name) {
  std::size_t bytes = 0;
  REQUIRE(MallocExtension::instance()->GetNumericProperty(name, &bytes));
  return bytes;
}
std::uint64_t heap_bytes() { return allocator_bytes("generic.heap_size"); }
std::uint64_t used_bytes() { return allocator_bytes("generic.current_allocated_bytes"); }

// Writes new keys, and flushes as a store does.
struct Writer {
  void write(std::uint64_t keys, std::size_t value_bytes) {
    for (const std::uint64_t end = written + keys; written < end; ++written) {
      const RecordKey key{kDefaultKeyspace, random.next(), std::to_string(written)};
      const Version version(key, {Condition::Sound, Bytes(value_bytes, 'v'), written + 1});
      memory.stage(memory.learn({key, {}}), version);
      memory.commit(version, 1);
      while (memory.unflushed_bytes() + memory.digest_bytes() / 5 * 3 > kMemoryBytes / 4 * 3) {
        const RangeNumber range = flushes++ % kRanges;
        memory.begin_flush(range);
        memory.end_flush(range);
        while (memory.release_flushed()) {
        }
      }
    }
  }

  Memtable memory{kMemoryBytes};
  Random random{1};
  std::size_t flushes = 0;
  std::uint64_t written = 0;
};

}  // namespace

TEST_CASE("heap: it stays flat while digests take the place of records (keys are added)") {
  Writer writer;
  writer.write(1'000'000, 200);
  const std::uint64_t full = heap_bytes();
  CHECK(full > kMemoryBytes);
  writer.write(4'400'000, 200);
  CHECK(writer.memory.digest_bytes() > kMemoryBytes / 3);
  CHECK(heap_bytes() < full + full / 7);
}

TEST_CASE("heap: a digest with its size takes under 12 bytes (the cache is full)") {
  const std::uint64_t before = used_bytes();
  DigestCache cache(12_MiB);
  Random random(1);
  for (int i = 0; i < 2'000'000; ++i) cache.add({kDefaultKeyspace, random.next(), "k"}, {7});
  CHECK(cache.bytes() > 11_MiB);
  CHECK(used_bytes() - before < cache.bytes() / 11 * 12);
}

}  // namespace parley::storage
