// One store on a simulated disk, without a node.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/truth/disk_reader.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {

class LoneStore {
 public:
  explicit LoneStore(std::uint64_t seed) : disk(Random(seed)) { vfs_.mount("/one", disk); }

  storage::SqliteSettings disk_settings() { return vfs_.settings("/one"); }
  // The store that is open is killed first. False: see `failure`.
  bool open() {
    disk.kill();
    store.reset();
    failure.reset();
    storage::SqliteSettings settings = disk_settings();
    settings.run_sizes = sizes;
    if (has_quota) settings.free_bytes = [](const std::string&) { return SimDisk::kRoomy; };
    settings.batch_time = [this] { return random.below(2) == 0 ? 1ms : 3ms; };
    const auto fatal = [this](const Error& error) { failure = error; };
    auto opened = storage::open_sqlite_store_with(settings, "/one", options,
                                                  world.node("one").loop(), {}, metrics, fatal);
    if (opened) store = std::move(*opened);
    if (!opened) failure = opened.error();
    return opened.ok();
  }

  // The answer to what `ask` submits, or the error that ends the store first.
  template <typename T>
  Result<T> answer(const std::function<void(storage::Completion<T>)>& ask) {
    const auto got = std::make_shared<std::optional<Result<T>>>();
    ask([got](Result<T> result) { *got = std::move(result); });
    PARLEY_CHECK(world.run_until([&] { return *got || failure; }, 60s));
    return *got ? std::move(**got) : *failure;
  }
  Result<storage::Found> get(const storage::RecordKey& key) {
    return answer<storage::Found>([&](auto done) { store->get(key, std::move(done)); });
  }
  // An empty value erases.
  void put(const storage::RecordKey& key, const Bytes& value,
           storage::Completion<storage::Updated> done) {
    constexpr auto kFsync = storage::Durability::Fsync;
    store->update(
        key, [value = value](const auto&) { return value; }, kFsync, std::move(done));
  }
  DiskContents contents() const { return DiskReader("/one/parley.db", disk).read(); }
  double metric(const char* name) const { return metrics.total(name).value(); }

  fake::World world{1};

 private:
  SimVfs vfs_{1, [] { return WallTime{}; }};

 public:
  SimDisk disk;
  Random random{7};  // the same workload every time
  storage::StoreOptions options;
  storage::RunSizes sizes;
  bool has_quota = false;  // the store cannot see the disk's capacity
  MetricRegistry metrics;
  std::optional<Error> failure;
  std::unique_ptr<storage::Store> store;
};

}  // namespace parley::sim
