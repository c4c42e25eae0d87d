#include "storage/memtable/record_memory.h"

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
  static Found sound(char letter) { return {Condition::Sound, Bytes(10'000, letter), 1}; }
  void learn(int from, int to) {
    for (int i = from; i < to; ++i) memory.learn(key(i), sound('a'));
    memory.make_room();
  }
  Version stage(int number, char letter) {
    Version version(key(number), sound(letter));
    memory.stage(memory.learn(key(number), sound('a')), version);
    return version;
  }

  const bool one_token;
  RecordMemory memory{105'000};
};

}  // namespace

TEST_CASE("record memory: a record that is read stays while others come and go") {
  SmallMemory test(false);
  test.learn(1, 20);
  test.learn(0, 1);
  for (int i = 20; i < 200; ++i) {
    REQUIRE(test.memory.committed(test.key(0)) != nullptr);
    test.learn(i, i + 1);
    REQUIRE(test.memory.holds(test.key(0)));
    REQUIRE(test.memory.size() == 10);
  }
}

TEST_CASE("record memory: it makes room for many records, a few at a time (it is large)") {
  RecordMemory memory(16_MiB);
  const SmallMemory keys(false);
  std::uint64_t least = UINT64_MAX;
  for (int i = 0; i < 100'000; ++i) {
    const std::size_t before = memory.size();
    const bool had_room = memory.bytes() <= 16_MiB;
    memory.learn(keys.key(i), {Condition::Sound, Bytes(400, 'a'), 1});
    if (had_room) REQUIRE(memory.size() + 10 > before);
    REQUIRE(memory.bytes() < 16_MiB + 100_KiB);  // while second chances are used up
    if (i > 50'000) least = std::min(least, memory.bytes());
  }
  CHECK(least > 15_MiB - 1_KiB);
  CHECK(least < 15_MiB + 1_KiB);
}

TEST_CASE("record memory: it keeps a third of its cache (it is large, and the fold is behind)") {
  RecordMemory memory(16_MiB);
  const SmallMemory keys(false);
  int next = 0;
  while (memory.unfolded_bytes() < 15_MiB) memory.replay(keys.key(++next), SmallMemory::sound('a'));
  memory.learn(keys.key(0), SmallMemory::sound('a'));
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(memory.committed(keys.key(0)) != nullptr);
    memory.learn(keys.key(++next), SmallMemory::sound('a'));
    if (i > 100) REQUIRE(memory.bytes() > 15_MiB + 320_KiB);
  }
}

TEST_CASE("record memory: a changed record stays until the table has it, and then goes") {
  SmallMemory test(GENERATE(false, true));
  const Version version = test.stage(0, 'b');
  test.learn(1, 30);
  REQUIRE(test.memory.holds(test.key(0)));
  CHECK(test.memory.commit(version) == 1);
  test.learn(30, 60);
  REQUIRE(test.memory.holds(test.key(0)));
  CHECK(test.memory.size() == 10);
  test.memory.folded({version});
  CHECK(test.memory.unfolded_bytes() == 0);
  test.learn(60, 90);
  CHECK_FALSE(test.memory.holds(test.key(0)));
  CHECK(test.memory.size() == 10);
}

TEST_CASE("record memory: stand-ins that came to nothing leave no work behind") {
  SmallMemory test(false);
  for (int i = 0; i < 10'000; ++i) {
    test.memory.stand_in(test.key(0), 1);
    test.memory.forget_unread(test.key(0));
  }
  test.learn(1, 20);
  CHECK(test.memory.size() == 10);
}

TEST_CASE("record memory: a stand-in that turns out damaged can be forgotten") {
  SmallMemory test(false);
  test.memory.stand_in(test.key(0), 1);
  test.memory.learn_of_damage(test.key(0));
  test.learn(1, 40);
  CHECK_FALSE(test.memory.holds(test.key(0)));
}

TEST_CASE("record memory: a listing keeps what was folded after it began") {
  SmallMemory test(GENERATE(false, true));
  const Version version = test.stage(0, 'b');
  test.memory.commit(version);
  const std::uint64_t listing = test.memory.begin_listing();
  test.memory.folded({version});
  test.learn(1, 30);
  CHECK(test.memory.holds(test.key(0)));
  if (!test.one_token) CHECK(test.memory.size() <= 11);  // it keeps no others from going
  test.memory.end_listing(listing);
  test.learn(30, 60);
  CHECK_FALSE(test.memory.holds(test.key(0)));
  CHECK(test.memory.size() == 10);
}

TEST_CASE("record memory: the newest version stays staged until it is committed or undone") {
  SmallMemory test(false);
  const Version first = test.stage(0, 'b'), second = test.stage(0, 'c');
  test.memory.commit(first);
  CHECK(*test.memory.committed(test.key(0)) == first);
  CHECK(test.memory.find(test.key(0))->latest() == second);
  const bool undone = GENERATE(false, true);
  if (undone) {
    test.memory.undo(second);
  } else {
    test.memory.commit(second);
  }
  CHECK(test.memory.find(test.key(0))->latest() == (undone ? first : second));
  CHECK_FALSE(test.memory.find(test.key(0))->staged);
}

}  // namespace parley::storage
