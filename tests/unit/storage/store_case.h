// What every storage test needs: a world, a temporary store over it, and calls that wait.
#pragma once

#include "storage/store.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::storage_test {

using namespace parley::storage;

RecordKey record_key(const Bytes& key, Token token = 0);
RecordKey nth(int number);  // "k0", "k1", ..., in this order on the ring
Decide put(Bytes value);
Decide keep();
NodeId node_id(std::uint8_t number);
HintKey hint_key(std::uint8_t target, const Bytes& key, Token token = 0);

struct StoreCase {
  fake::World world;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::TempStore store;

  explicit StoreCase(SqliteSettings settings = fake::inline_settings());
  // From now on memory keeps nothing: what is written is flushed at once, and is read in the runs.
  void use_the_table();
  // Until nothing is unflushed.
  void await_flush();
  // Waits for threads, and lets the time pass for which the store slows writers. False: in vain.
  bool run_until(const std::function<bool()>& is_done);

  template <typename T>
  Result<T> wait(const std::function<void(Completion<T>)>& call) {
    std::optional<Result<T>> answer;
    call([&](Result<T> result) { answer = std::move(result); });
    const bool done = run_until([&] { return answer.has_value(); });
    REQUIRE(done);
    return std::move(*answer);
  }
  Result<Found> get(RecordKey key);
  Result<Updated> update(RecordKey key, Decide decide, Durability durability = Durability::Fsync);
  Result<Updated> update_hint(HintKey key, bool sole, WallTime now, Decide decide);
  Result<bool> erase_hint(HintKey key, std::uint64_t digest);
  Result<std::vector<HintRow>> list_hints(NodeId target, std::optional<HintKey> after = {},
                                          std::size_t limit = 100, std::size_t bytes = 1_MiB);
  Result<std::vector<HintRow>> find_hints(RecordKey key);
  Result<std::uint64_t> drop_hints(std::optional<NodeId> target);
  Result<std::vector<ListedKey>> list_slot(Slot slot, std::optional<RecordKey> after = {},
                                           std::size_t limit = 100000);
  Result<std::vector<ListedRecord>> list_records(std::optional<RecordKey> after = {},
                                                 std::size_t limit = 100,
                                                 std::size_t bytes = 1_MiB);
  Result<Done> put_named(Bytes name, Bytes value);
  // Each of them writes one record over and over, so many times, and waits for each write.
  void write_in_loops(int writers, int each);
  // `name` as it is rendered, with its labels.
  std::uint64_t metric(const Bytes& name);
};

inline SqliteSettings threaded_settings() { return {}; }

}  // namespace parley::storage_test
