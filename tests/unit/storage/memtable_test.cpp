#include "storage/memtable/memtable.h"

#include "tests/catch.h"

namespace parley::storage {
namespace {

// Room for ten of these records. With `one_token` all keys have the same.
struct SmallMemory {
  explicit SmallMemory(bool its_one_token) : one_token(its_one_token) {}
  RecordKey key(int number) const {
    const auto token = one_token ? 0 : static_cast<Token>(number) * 0x9e3779b97f4a7c15ULL;
    return {kDefaultKeyspace, token, "k" + std::to_string(1000 + number)};
  }
  static Found sound(char letter) {
    return {Condition::Sound, Bytes(10'000, letter), static_cast<std::uint8_t>(letter)};
  }
  void learn(int from, int to) {
    for (int i = from; i < to; ++i) memory.learn({key(i), sound('a')});
    memory.make_room();
  }
  Version stage(int number, char letter) {
    Version version(key(number), sound(letter));
    memory.stage(memory.learn({key(number), sound('a')}), version);
    return version;
  }
  void flush() {
    memory.begin_flush(0);
    memory.end_flush(0);
    memory.release_flushed();
  }

  const bool one_token;
  Memtable memory{105'000};
};

}  // namespace

TEST_CASE("memtable: a record that is read stays while others come and go") {
  SmallMemory test(false);
  test.learn(1, 20);
  test.learn(0, 1);
  for (int i = 20; i < 200; ++i) {
    REQUIRE(test.memory.find(test.key(0)) != nullptr);
    test.learn(i, i + 1);
    REQUIRE(test.memory.peek(test.key(0)));
    REQUIRE(test.memory.size() == 10);
  }
}

TEST_CASE("memtable: it makes room for many records, a few at a time (it is large)") {
  Memtable memory(16_MiB);
  const SmallMemory keys(false);
  std::uint64_t least = UINT64_MAX;
  for (int i = 0; i < 100'000; ++i) {
    const std::size_t before = memory.size();
    const bool had_room = memory.bytes() <= 16_MiB;
    memory.learn({keys.key(i), {Condition::Sound, Bytes(400, 'a'), 1}});
    if (had_room) REQUIRE(memory.size() + 10 > before);
    REQUIRE(memory.bytes() < 16_MiB + 100_KiB);  // while second chances are used up
    if (i > 50'000) least = std::min(least, memory.bytes());
  }
  CHECK(least > 15_MiB - 1_KiB);
  CHECK(least < 15_MiB + 1_KiB);
}

TEST_CASE("memtable: it keeps a third of its cache (it is large, and the flush is behind)") {
  Memtable memory(16_MiB);
  const SmallMemory keys(false);
  int next = 0;
  while (memory.unflushed_bytes() < 15_MiB)
    memory.replay({keys.key(++next), SmallMemory::sound('a')}, {}, 1);
  memory.learn({keys.key(0), SmallMemory::sound('a')});
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(memory.find(keys.key(0)) != nullptr);
    memory.learn({keys.key(++next), SmallMemory::sound('a')});
    if (i > 100) REQUIRE(memory.bytes() > 15_MiB + 320_KiB);
  }
}

TEST_CASE("memtable: a changed record stays until a run has it, and then goes") {
  SmallMemory test(GENERATE(false, true));
  const Version version = test.stage(0, 'b');
  test.learn(1, 30);
  REQUIRE(test.memory.peek(test.key(0)));
  test.memory.commit(version, 1);
  test.learn(30, 60);
  REQUIRE(test.memory.peek(test.key(0)));
  CHECK(test.memory.size() == 10);
  test.flush();
  CHECK(test.memory.unflushed_bytes() == 0);
  test.learn(60, 90);
  CHECK_FALSE(test.memory.peek(test.key(0)));
  CHECK(test.memory.size() == 10);
}

TEST_CASE("memtable: stand-ins that came to nothing leave no work behind") {
  SmallMemory test(false);
  for (int i = 0; i < 10'000; ++i) {
    test.memory.stand_in(test.key(0), 1, 1);
    test.memory.evict_unread(test.key(0));
  }
  test.learn(1, 20);
  CHECK(test.memory.size() == 10);
}

TEST_CASE("memtable: a walk tells what the runs hold (a record changes during its flush)") {
  SmallMemory test(false);
  const auto in_runs = [&test] {
    std::optional<Stored> out;
    test.memory.walk({kDefaultKeyspace, 0, {}}, 0, [&out](const Version&, const auto& stored) {
      out = stored;
      return true;
    });
    return out.value_or(Stored{}).digest;
  };
  test.memory.commit(test.stage(0, 'b'), 1);
  const std::uint64_t one_record = test.memory.bytes();
  test.memory.begin_flush(0);
  test.memory.commit(test.stage(0, 'c'), 2);
  CHECK(in_runs() == 'a');
  CHECK(test.memory.bytes() == 2 * one_record);
  const bool fails = GENERATE(false, true);
  fails ? test.memory.abort_flush(0) : test.memory.end_flush(0);
  CHECK(in_runs() == (fails ? 'a' : 'b'));
  CHECK(test.memory.range(0).first_commit() == (fails ? 1 : 2));
  CHECK(test.memory.unflushed_bytes() == one_record);
  test.flush();
  CHECK(in_runs() == 0);
  CHECK(test.memory.bytes() == one_record);
}

TEST_CASE("memtable: the newest version stays staged until it is committed or undone") {
  SmallMemory test(false);
  const Version first = test.stage(0, 'b'), second = test.stage(0, 'c');
  test.memory.commit(first, 1);
  CHECK(test.memory.find(test.key(0))->committed == first);
  CHECK(test.memory.find(test.key(0))->latest() == second);
  const bool undone = GENERATE(false, true);
  if (undone) {
    test.memory.undo(second);
  } else {
    test.memory.commit(second, 2);
  }
  CHECK(test.memory.find(test.key(0))->latest() == (undone ? first : second));
  CHECK_FALSE(test.memory.find(test.key(0))->staged);
}

}  // namespace parley::storage
