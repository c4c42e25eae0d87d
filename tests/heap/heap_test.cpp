// What RecordMemory counts is one thing, and what the allocator takes from the kernel for it is
// another. Only the second is what an operator sees.
#include <gperftools/malloc_extension.h>

#include <string>

#include "base/random.h"
#include "storage/record_memory.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kMemoryBytes = 128_MiB;

std::uint64_t heap_bytes() {
  std::size_t bytes = 0;
  REQUIRE(MallocExtension::instance()->GetNumericProperty("generic.heap_size", &bytes));
  return bytes;
}

// Writes new keys, and folds as a store does.
struct Writer {
  void write(std::uint64_t keys, std::size_t value_bytes) {
    for (const std::uint64_t end = written + keys; written < end; ++written) {
      const RecordKey key{kDefaultKeyspace, random.next(), std::to_string(written)};
      const Version version(key, {Condition::Sound, Bytes(value_bytes, 'v'), written + 1});
      memory.stage(memory.learn(key, {}), version);
      memory.commit(version);
      while (memory.unfolded_bytes() > kMemoryBytes / 2) {
        const RecordMemory::Slice slice = memory.to_fold(after, 128, 1_MiB);
        memory.folded(slice.records);
        after = slice.last;
      }
    }
  }

  RecordMemory memory{kMemoryBytes};
  Random random{1};
  std::optional<RecordKey> after;
  std::uint64_t written = 0;
};

}  // namespace

TEST_CASE("heap: it stays flat while digests take the place of records (keys are added)") {
  Writer writer;
  writer.write(1'000'000, 200);
  const std::uint64_t full = heap_bytes();
  CHECK(full > kMemoryBytes);
  writer.write(4'000'000, 200);
  CHECK(writer.memory.digest_bytes() > kMemoryBytes / 3);
  CHECK(heap_bytes() < full + full / 7);
}

}  // namespace parley::storage
