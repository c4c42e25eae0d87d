#include "storage/memtable/memtable.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kUsualRecordBytes = 256;  // of a small one in memory
// How many records one call looks at: a turn of the loop must stay short.
constexpr int kMaxEvictionLooks = 256;
constexpr int kEarlyEvictions = 8;  // while memory is under its limit
constexpr int kMaxReleasedRecords = 1024;
constexpr std::uint64_t kPositionMask = (std::uint64_t{1} << 52) - 1;  // as Record has it

}  // namespace

Memtable::Memtable(std::uint64_t max_bytes)
    : max_bytes_(max_bytes),
      records_(max_bytes / kUsualRecordBytes),
      digests_(max_bytes / 5 * 2),
      sums_(max_bytes / 64) {}

Memtable::Place Memtable::find(const KeyView& key) {
  const Place place = records_.find(key);
  if (place != nullptr && !place->used) place->used = true;  // most reads write nothing
  return place;
}

Memtable::Place Memtable::learn(Version version) {
  const KeyView key = version.key();
  if (const Place there = records_.find(key)) return there;
  make_room();
  cached_bytes_ += memory_bytes_of(version);
  const Place place = records_.insert({key.token, std::move(version), {}});
  place->is_hint = is_hint_keyspace(key.keyspace);
  place->keyspace_byte = key.keyspace & 0xffU;
  if (!place->is_hint) digests_.erase(key);
  return place;
}

void Memtable::replay(const Version& version, Stored replaced, std::uint64_t commit) {
  const Place place = learn(version);
  change(place, version, is_unflushed(*place) ? place->committed.stored() : replaced, commit);
}

// --- digests ---

std::uint64_t Memtable::known_digest(const KeyView& key) {
  return digests_.is_empty() || peek(key) != nullptr ? 0 : digests_.find(key).digest;
}

void Memtable::learn_digest(const KeyView& key, Stored stored) {
  PARLEY_CHECK(peek(key) == nullptr);
  make_room();
  if (!is_hint_keyspace(key.keyspace)) digests_.add(key, stored);
}

void Memtable::stand_in(const KeyView& key, std::uint64_t digest, std::size_t value_bytes) {
  PARLEY_CHECK(peek(key) == nullptr);
  std::uint32_t bytes = digests_.find(key).bytes;
  // Most overwrites keep their size, and the errors of rounding should not add up.
  const auto new_bytes = static_cast<std::uint32_t>(value_bytes);
  if (bytes == DigestCache::rounded(new_bytes)) bytes = new_bytes;
  learn(Version(key, Condition::Sound, {digest, bytes}))->unread = true;
}

void Memtable::evict_unread(const KeyView& key) {
  const Place place = peek(key);
  if (place != nullptr && place->unread && !place->staged) evict(place);
}

// --- changes ---

void Memtable::change(Place place, const Version& version, Stored replaced, std::uint64_t commit) {
  UnflushedRange& range = ranges_[range_of(place->token)];
  if (!range.holds(place->position)) cached_bytes_ -= memory_bytes_of(place->committed);
  unflushed_bytes_ -= range.bytes();
  const std::uint64_t before = place->position;
  place->position = range.change(before, version, replaced, commit) & kPositionMask;
  sums_.change(version, replaced.digest);
  if (listener_) listener_(version, before, std::uint64_t{place->position});
  unflushed_bytes_ += range.bytes();
  place->used = place->unread = place->is_only_copy = false;
  place->committed = version;
}

void Memtable::commit(const Version& version, std::uint64_t commit) {
  const Place place = peek(version.key());
  PARLEY_CHECK(place != nullptr && place->staged);
  change(place, version, place->committed.stored(), commit);
  if (place->staged == version) place->staged = {};
}

void Memtable::undo(const Version& version) {
  const Place place = peek(version.key());
  if (place == nullptr) return;  // it was unread, and went with an earlier version
  place->staged = {};
  if (place->unread) evict(place);
}

// --- flushes ---

std::shared_ptr<const UnflushedRecords> Memtable::begin_flush(RangeNumber range) {
  std::uint64_t sum = 0;
  for (const UnflushedRange& one : ranges_) sum += one.bytes();
  PARLEY_CHECK(sum == unflushed_bytes_);
  return ranges_[range].begin_flush();
}

void Memtable::abort_flush(RangeNumber range) {
  unflushed_bytes_ -= ranges_[range].bytes();
  ranges_[range].abort_flush();
  unflushed_bytes_ += ranges_[range].bytes();
}

void Memtable::end_flush(RangeNumber range) {
  sums_.clear(range);
  cached_bytes_ += ranges_[range].current_frozen_bytes();
  unflushed_bytes_ -= ranges_[range].bytes();
  flushed_.push_back(ranges_[range].end_flush());
  unflushed_bytes_ += ranges_[range].bytes();
}

bool Memtable::release_flushed() {
  for (int i = 0; i < kMaxReleasedRecords && !flushed_.empty(); ++i) {
    UnflushedRecords& records = *flushed_.back();
    const Version& version = records.back().version;
    if (version && version.condition() == Condition::Missing) {
      const Place place = peek(version.key());
      if (place != nullptr && place->committed == version && !place->staged) evict(place);
    }
    records.pop_back();
    if (records.empty()) flushed_.pop_back();
  }
  for (int i = 0; i < 2 * kMaxReleasedRecords / kMaxEvictionLooks; ++i) make_room();
  return !flushed_.empty();
}

// --- the cache ---

void Memtable::evict(Place place) {
  const Version& version = place->committed;
  PARLEY_CHECK(!is_unflushed(*place) && !place->staged &&
               cached_bytes_ >= memory_bytes_of(version));
  if (version.condition() == Condition::Sound && !place->is_hint) {
    digests_.add(version.key(), version.stored());
  }
  cached_bytes_ -= memory_bytes_of(version);
  records_.erase(place);
}

// If one record went for each that came, the allocator would give the new one the place of the old
// one. Its pages would never become empty, so digests or records of another size could not use what
// records give up. So a full memory frees more than an allocator keeps at hand, but leaves a
// third of its cache. A small memory would gain nothing by it.
std::uint64_t Memtable::low_mark() const {
  if (max_bytes_ < 16_MiB) return max_bytes_;
  const std::uint64_t cache = max_bytes_ - std::min(max_bytes_, unflushed_bytes_ + digest_bytes());
  return max_bytes_ - std::min<std::uint64_t>({8_MiB, max_bytes_ / 16, cache / 3 * 2});
}

// The clock algorithm: a hand goes round the records, and spares once each that was used.
void Memtable::make_room() {
  if (bytes() > max_bytes_) is_making_room_ = true;
  if (!is_making_room_) return;
  const std::uint64_t mark = low_mark();
  std::size_t looks = std::min<std::size_t>(kMaxEvictionLooks, 2 * size());
  // A smaller cache is not worth the search among the unflushed records.
  const std::uint64_t min_cache = unflushed_bytes_ / 64;
  for (int evicted = 0; bytes() > mark && cached_bytes_ > min_cache; --looks) {
    if (looks == 0 || (evicted >= kEarlyEvictions && bytes() <= max_bytes_)) return;
    const Place place = records_.at_cyclic(hand_);
    if (is_unflushed(*place) || place->staged || place->is_only_copy) {
      ++hand_.at;
    } else if (place->used) {
      place->used = false;
      ++hand_.at;
    } else {
      evict(place);
      ++evicted;
    }
  }
  is_making_room_ = false;
}

}  // namespace parley::storage
