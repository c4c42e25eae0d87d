// What the tests of single runs share: a folder, and a map as the model of a run.
#pragma once

#include <cstring>
#include <fstream>

#include "base/hash.h"
#include "base/random.h"
#include "storage/run/run_merge.h"
#include "storage/sqlite/sqlite_statement.h"
#include "tests/catch.h"
#include "tests/fake/temp_store.h"

namespace parley::run_test {

using namespace parley::storage;

struct Item {
  Condition condition = Condition::Sound;
  Bytes value = {};
  bool operator==(const Item&) const = default;
};
using Items = std::map<RecordKey, Item>;

inline Bytes noise(Random& random, std::size_t size) {
  Bytes out;
  while (out.size() < size) {
    const std::uint64_t word = random.next();
    out.append(reinterpret_cast<const char*>(&word), std::min(sizeof word, size - out.size()));
  }
  return out;
}

inline Bytes json_text(Random& random, std::size_t size) {
  Bytes out;
  while (out.size() < size)
    out += R"({"article":)" + std::to_string(random.below(1'000'000)) + R"(,"state":"sent"},)";
  return out.substr(0, size);
}

inline Items even_items(Random& random, std::size_t count, std::size_t size,
                        Bytes (*value)(Random&, std::size_t) = noise) {
  Items items;
  for (Bytes key(7, 'k'); items.size() < count;) {
    const std::uint64_t bits = random.next();
    std::memcpy(key.data(), &bits, key.size());
    if (range_of(hash64(key)) == 0) items[{1, hash64(key), key}].value = value(random, size);
  }
  return items;
}

inline std::uint64_t digest_of(const RecordKey& key, const Item& item) {
  return item.condition == Condition::Sound ? record_digest(key.key, item.value) : 0;
}

inline Items read_all(const SourcePtr& source, Detail detail = Detail::Value) {
  Items items;
  while (const RunEntry* entry = source->next()) {
    PARLEY_CHECK(items.empty() || entry->key > items.rbegin()->first);
    Found found = source->found(*entry, detail);
    items.emplace_hint(items.end(), entry->key.copy(),
                       Item{found.condition, std::move(found.value)});
  }
  return items;
}

inline bool has_item(std::span<const RunPtr> runs, const RecordKey& key, const Item& item) {
  const RunLookup got = get_newest(runs, key);
  return got.outcome == RunLookup::Outcome::Present && got.digest == digest_of(key, item) &&
         Item{got.found.condition, got.found.value} == item;
}

struct RunCase {
  explicit RunCase(SqliteSettings settings = {}, std::size_t index_bytes = 64_MiB)
      : files(std::move(settings), directory.path(), index_bytes) {}

  // `older` is what the runs under it hold.
  RunPtr write(const Items& items, const Items& older = {}) {
    ++last_id;
    RunWriter writer(files, {0, last_id}, {last_id, last_id + 1, false});
    for (const auto& [key, item] : items) {
      RunEntry entry{key, item.condition, digest_of(key, item)};
      if (const auto old = older.find(key); old != older.end()) {
        entry.replaced = digest_of(key, old->second);
        entry.replaced_bytes = static_cast<std::uint32_t>(old->second.value.size());
      }
      writer.add(entry, item.value);
    }
    return writer.finish();
  }
  RunPtr merge(std::span<const RunPtr> runs, MergePlan plan) {
    plan.name = {0, ++last_id};
    RunMerge merging(files, plan, merge_runs(runs));
    while (!merging.step()) ++steps;
    rotten = merging.take_rotten();
    return merging.run();
  }

  std::string path(const RunPtr& run) const {
    return directory.path() + "/" + run->info().name.path();
  }
  Bytes contents(const RunPtr& run) const {
    Bytes bytes(run->info().file_bytes - run->head().key_file_bytes, '\0');
    std::ifstream(path(run)).read(bytes.data(), std::ssize(bytes));
    return bytes;
  }
  void overwrite(const RunPtr& run, std::size_t at, ByteView bytes) const {
    std::fstream(path(run)).seekp(static_cast<std::streamoff>(at)) << bytes;
  }
  std::string integrity(const RunPtr& run) const {
    return Connection(path(run), SQLITE_OPEN_READONLY, "").text("PRAGMA integrity_check");
  }
  std::uint64_t take_bytes_read() { return files.bytes_read.exchange(0); }

  fake::TempDirectory directory;
  RunFiles files;
  std::uint64_t last_id = 0, steps = 0;
  std::vector<RottenValue> rotten;
};

}  // namespace parley::run_test
