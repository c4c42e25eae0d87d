// What repair asks of its own store: more at once than the store may take.
#include "repair/local_copies.h"

#include <algorithm>

#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/unit/repair/memory_floor.h"

namespace parley::repair {
namespace {

constexpr std::size_t kKeys = 200, kBytes = 1_MiB;

// Refuses what goes beyond so many questions at a time.
class NarrowStore final : public storage::ForwardingStore {
 public:
  NarrowStore(std::unique_ptr<storage::Store> store, runtime::Loop& loop, std::size_t most)
      : storage::ForwardingStore(std::move(store)), loop_(loop), most_(most) {}

  void get(storage::RecordKey key, storage::Completion<storage::Found> done) override {
    if (auto counted = enter(std::move(done))) {
      storage::ForwardingStore::get(std::move(key), std::move(counted));
    }
  }
  void scan(storage::RecordScan request,
            storage::Completion<std::vector<storage::ListedRecord>> done) override {
    if (auto counted = enter(std::move(done))) {
      storage::ForwardingStore::scan(std::move(request), std::move(counted));
    }
  }

 private:
  template <typename T>
  storage::Completion<T> enter(storage::Completion<T> done) {
    if (inside_ == most_) {
      loop_.post([done = std::move(done)] { done(Error{ErrorCode::Overloaded, "full", 50}); });
      return nullptr;
    }
    ++inside_;
    return [this, done = std::move(done)](Result<T> result) {
      --inside_;
      done(std::move(result));
    };
  }

  runtime::Loop& loop_;
  const std::size_t most_;
  std::size_t inside_ = 0;
};

struct Stage {
  explicit Stage(std::size_t most) : loop(world.node("127.0.0.1").loop()) {
    auto memory = std::make_unique<test::MemoryStore>(loop);
    for (std::size_t i = 0; i < kKeys; ++i) {
      keys.push_back("key" + std::to_string(i));
      slots.push_back(slot_of(kWholeKeys.token_of(keys.back())));
      memory->put(keys.back(), "a");
    }
    std::sort(slots.begin(), slots.end());
    slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
    store = std::make_unique<NarrowStore>(std::move(memory), loop, most);
  }
  Result<std::vector<FetchedCopy>> read() {
    std::optional<Result<std::vector<FetchedCopy>>> out;
    read_copies(*store, alive, {storage::kDefaultKeyspace, kWholeKeys, keys, kBytes},
                [&out](auto copies) { out = std::move(copies); });
    world.run_for(1s);
    REQUIRE(out);
    return *std::move(out);
  }
  Result<ListReply> list() {
    std::optional<Result<ListReply>> out;
    list_slots(*store, index, alive,
               {storage::kDefaultKeyspace, kWholeKeys, slots, {}, 2 * kKeys, kBytes},
               [&out](auto reply) { out = std::move(reply); });
    world.run_for(1s);
    REQUIRE(out);
    return *std::move(out);
  }

  fake::World world;
  runtime::Loop& loop;
  std::vector<Bytes> keys;
  std::vector<Slot> slots;
  SlotIndex index;
  std::unique_ptr<storage::Store> store;
  Lifetime alive;
};

}  // namespace

TEST_CASE("local copies: all are read and listed, however few the store takes at once",
          "[repair]") {
  Stage stage(GENERATE(1U, 16U, 1000U));
  const auto copies = stage.read();
  REQUIRE(copies.ok());
  CHECK(copies->size() == kKeys);
  const auto listed = stage.list();
  REQUIRE(listed.ok());
  CHECK(listed->keys.size() == kKeys);
  CHECK(listed->last);
}

TEST_CASE("local copies: a store that takes nothing is told", "[repair]") {
  Stage stage(0);
  const auto copies = stage.read();
  REQUIRE_FALSE(copies.ok());
  CHECK(copies.error().code == ErrorCode::Overloaded);
  const auto listed = stage.list();
  REQUIRE_FALSE(listed.ok());
  CHECK(listed.error().code == ErrorCode::Overloaded);
}

}  // namespace parley::repair
