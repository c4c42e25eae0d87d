#include "storage/sqlite/stored_state.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/hash.h"
#include "storage/flush/journal_replay.h"
#include "storage/hints/stored_hints.h"
#include "storage/lost_records.h"
#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

NamedValues read_named_values(const Connection& connection) {
  NamedValues out;
  Statement rows(connection, "SELECT name, digest, value FROM named");
  while (rows.step()) {
    const Bytes name(rows.blob(0));
    StoredRow row = load_row(rows, 1, 2, name);
    if (row.found.condition != Condition::Sound) {
      throw SqliteError{SQLITE_CORRUPT, "the named value \"" + name + "\" fails its checksum"};
    }
    out[name] = std::move(row.found.value);
  }
  return out;
}

void count_records(const RangeState& range, const Memtable& memtable, StoredState& state) {
  SlotChanges sums = std::move(state.ranges.slot_sums[range.range]);
  std::set<std::pair<KeyspaceNumber, Slot>> damaged;
  for (const RunPtr& run : range.runs) {
    damaged.insert(run->head().damaged_slots.begin(), run->head().damaged_slots.end());
  }
  memtable.range(range.range).for_each([&](const UnflushedRecord& record) {
    const KeyView key = record.version.key();
    const IntervalSum change = sum_change(key, record.replaced.digest, record.version.digest());
    sums[key.keyspace].push_back({slot_of(key.token), change.sum});
    if (record.version.condition() != Condition::Damaged) return;
    damaged.emplace(key.keyspace, slot_of(key.token));
  });
  const auto has_records = [&state](KeyspaceNumber keyspace) {
    state.inventory.with_records.insert(keyspace);
    state.holds_data = true;
  };
  for (auto& [keyspace, terms] : sums) {
    add_up(terms);
    if (terms.empty() || is_hint_keyspace(keyspace)) continue;
    has_records(keyspace);
    std::ranges::copy(terms, std::back_inserter(state.slot_sums[keyspace]));
  }
  for (const auto& slot : damaged) {
    if (is_hint_keyspace(slot.first)) continue;
    has_records(slot.first);
    state.inventory.damaged_slots.insert(slot);
  }
}

void count_hints(const RangeState& range, const Memtable& memtable, StoredState& state) {
  std::vector<const UnflushedRecord*> unflushed;
  memtable.range(range.range).for_each([&unflushed](const UnflushedRecord& record) {
    if (is_hint_keyspace(record.version.key().keyspace)) unflushed.push_back(&record);
  });
  std::ranges::sort(unflushed, std::less(), [](const auto* one) { return one->version.key(); });
  for (const auto& [target, sum] : sum_hints(range, unflushed, state.opened)) {
    state.hints.add_stored(target, sum.totals);
    state.inventory.with_hints.insert(sum.keyspaces.begin(), sum.keyspaces.end());
    state.holds_data = true;
  }
}

}  // namespace

StoredState read_stored_state(const Connection& connection, RunFiles& files, Memtable& memtable,
                              WallTime opened) {
  StoredState state;
  state.opened = opened;
  state.named = read_named_values(connection);
  state.ranges = open_ranges(connection, files);
  if (const auto replaced = state.named.extract(ReplacedRuns::kName))
    state.ranges.replaced = ReplacedRuns::decode(replaced.mapped());
  state.journal = replay_journal(connection, state.ranges.snapshots, memtable, state.rotten);
  for (const RangeSnapshot& range : state.ranges.snapshots) {
    count_records(*range, memtable, state);
    count_hints(*range, memtable, state);
  }
  return state;
}

// Each start meets a rotten entry again until it is flushed, so those that were counted are noted.
void mark_losses(const Connection& connection, StoredState& state, bool has_lost_database) {
  constexpr const char* kCountedName = "rotten_entries";
  constexpr std::size_t kMaxCountedBytes = 32_KiB;
  if (state.rotten.empty() && !has_lost_database) return;
  LostRecords lost{has_lost_database ? 1U : 0U};
  Bytes counted;
  for (const auto& [key, commit] : std::exchange(state.rotten, {})) {
    ByteWriter hash;
    hash.number(hash64(key.key, commit));
    if (state.named[kCountedName].find(hash.bytes()) == Bytes::npos)
      ++(is_hint_keyspace(key.keyspace) ? lost.hints : lost.records);
    if (counted.size() < kMaxCountedBytes) counted += hash.bytes();
  }
  if (!lost.any()) return;
  Bytes& mark = state.named[LostRecords::kName];
  lost.add_to(mark);
  try {
    put_named_row(connection, LostRecords::kName, mark);
    put_named_row(connection, kCountedName, counted);
  } catch (const SqliteError& error) {
    if (!error.disk_full()) throw;
  }
}

}  // namespace parley::storage
