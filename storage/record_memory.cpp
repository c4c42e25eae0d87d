#include "storage/record_memory.h"

#include <utility>

#include "base/check.h"

namespace parley::storage {
namespace {

// Of one record, besides the bytes of key and value: what index, state and allocator add.
constexpr std::uint64_t kOverhead = 256;
// How many records make_room() looks at for each call: a turn of the loop must stay short.
constexpr int kLooksMost = 256;
constexpr int kFoldLooksMost = 8192;

}  // namespace

RecordMemory::RecordMemory(std::uint64_t bytes_most)
    : bytes_most_(bytes_most), records_(bytes_most / kOverhead) {}

std::uint64_t RecordMemory::bytes_of(const Records::Record& record) {
  return kOverhead + record.key.key.size() + record.state.committed->value.size();
}

RecordMemory::Place RecordMemory::find(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place == nullptr) return filter_.may_hold(key.token) ? nullptr : add(key, Found{}, true);
  place->state.used = true;
  return place;
}

Version RecordMemory::committed(const RecordKey& key) {
  static const Version kNone = std::make_shared<const Found>();
  const Place place = records_.find(key);
  if (place == nullptr) return filter_.may_hold(key.token) ? nullptr : kNone;
  place->state.used = true;
  return place->state.committed;
}

RecordMemory::Place RecordMemory::add(const RecordKey& key, Found found, bool in_table) {
  if (const Place there = records_.find(key)) return there;
  make_room();
  const Place place = records_.insert(key);
  place->state.committed = std::make_shared<const Found>(std::move(found));
  place->state.in_table = in_table;
  put_in(place);
  return place;
}

void RecordMemory::put_in(Place place) {
  const std::uint64_t bytes = bytes_of(*place);
  bytes_ += bytes;
  if (place->state.in_table) {
    place->state.cached = cached_.insert(cached_.end(), &place->key);
  } else {
    unfolded_bytes_ += bytes;
  }
}

void RecordMemory::take_out(Place place) {
  const std::uint64_t bytes = bytes_of(*place);
  bytes_ -= bytes;
  if (place->state.in_table) {
    cached_.erase(place->state.cached);
  } else {
    unfolded_bytes_ -= bytes;
  }
}

void RecordMemory::forget(Place place) {
  take_out(place);
  records_.erase(place->key);
}

RecordMemory::Place RecordMemory::learn(const RecordKey& key, Found found) {
  return add(key, std::move(found), true);
}

void RecordMemory::replay(const RecordKey& key, Found found) {
  forget_replayed(key);
  note(key);
  add(key, std::move(found), false);
}

void RecordMemory::forget_replayed(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place != nullptr) forget(place);
}

void RecordMemory::forget_damage(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place == nullptr || place->state.committed->condition != Condition::Damaged) return;
  const State& state = place->state;
  if (state.in_table && state.on_the_way == 0 && !is_listed(state)) forget(place);
}

void RecordMemory::note(const RecordKey& key) {
  if (!filter_.may_hold(key.token)) filter_.add(key.token);
}

void RecordMemory::stage(Place place, Version version) {
  place->state.staged = std::move(version);
  ++place->state.on_the_way;
}

void RecordMemory::commit(Place place, const Version& version) {
  State& state = place->state;
  PARLEY_CHECK(state.on_the_way > 0);
  if (state.committed->condition != Condition::Sound) note(place->key);
  take_out(place);
  --state.on_the_way;
  state.in_table = false;
  state.committed = version;
  if (state.staged == version) state.staged = nullptr;
  put_in(place);
}

void RecordMemory::undo(Place place) {
  place->state.staged = nullptr;
  place->state.on_the_way = 0;
}

// --- folds ---

void RecordMemory::set_in_table(Place place, bool in_table) {
  take_out(place);
  place->state.in_table = in_table;
  put_in(place);
}

RecordMemory::Slice RecordMemory::to_fold(const std::optional<RecordKey>& after,
                                          std::size_t records_most, std::size_t bytes_most) const {
  Slice out;
  std::size_t bytes = 0;
  int looks = 0;
  auto cursor = after ? records_.behind(*after) : Records::Cursor{};
  Place last = nullptr, place = records_.at(cursor);
  while (place != nullptr && out.records.size() < records_most && bytes < bytes_most &&
         looks < kFoldLooksMost) {
    if (!place->state.in_table) {
      out.records.push_back({place->key, place->state.committed});
      bytes += bytes_of(*place);
    }
    ++looks;
    last = place;
    ++cursor.at;
    place = records_.at(cursor);
  }
  if (place != nullptr && last != nullptr) out.last = last->key;
  return out;
}

void RecordMemory::folded(const std::vector<FoldedRecord>& records) {
  for (const FoldedRecord& record : records) {
    const Place place = records_.find(record.key);
    // It may have changed again meanwhile.
    if (place == nullptr || place->state.committed != record.version) continue;
    set_in_table(place, true);
    place->state.settled = listings_;
  }
}

// --- listings ---

std::uint64_t RecordMemory::begin_listing() {
  listing_.insert(++listings_);
  return listings_;
}

void RecordMemory::end_listing(std::uint64_t listing) { listing_.erase(listing); }

// --- the cache ---

bool RecordMemory::is_listed(const State& state) const {
  return !listing_.empty() && *listing_.begin() <= state.settled;
}

void RecordMemory::make_room() {
  for (int looks = 0; looks < kLooksMost && bytes_ > bytes_most_ && !cached_.empty(); ++looks) {
    const Place place = records_.find(*cached_.front());
    State& state = place->state;
    if (is_listed(state)) return;  // until that listing has ended
    const bool used = std::exchange(state.used, false) && bytes_most_ > 0;
    if (used || state.on_the_way > 0) {
      cached_.splice(cached_.end(), cached_, cached_.begin());
    } else {
      forget(place);
    }
  }
}

}  // namespace parley::storage
