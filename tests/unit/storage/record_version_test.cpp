#include "storage/memtable/record_version.h"

#include "tests/catch.h"

namespace parley::storage {

TEST_CASE("record version: it has what it was made of, also as a copy that outlives it") {
  const std::size_t size =
      GENERATE(std::size_t{0}, Version::kSmallBytesMost, Version::kSmallBytesMost + 1);
  const RecordKey key{7, 42, Bytes("a\0key", 5)};
  const Bytes value(size, 'v');
  Version copy;
  CHECK_FALSE(copy);
  {
    const Version version(key, {Condition::Sound, value, 9});
    copy = version;
    CHECK(copy == version);
    CHECK(copy != Version(key, version.found()));
  }
  CHECK(copy.key() == key);
  CHECK(copy.value() == value);
  Found buffer{Condition::Damaged, "an earlier one", 1};
  const Found& found = copy.found(buffer);
  CHECK(found.condition == Condition::Sound);
  CHECK(found.value == value);
  CHECK(found.digest == 9);
}

TEST_CASE("record version: a large value is never copied") {
  Found found{Condition::Sound, Bytes(1_MiB, 'v'), 9};
  const void* const bytes = found.value.data();
  const Version version(RecordKey{}, std::move(found));
  Found buffer;
  CHECK(static_cast<const void*>(version.found(buffer).value.data()) == bytes);
}

}  // namespace parley::storage
