#include "storage/memtable/record_memory.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace parley::storage {
namespace {

// Of one record, besides the bytes of key and value: what version, index and allocator add.
constexpr std::uint64_t kOverhead = 112;
constexpr std::uint64_t kUsualBytes = 256;  // of a small record, with that
// How many records make_room() looks at for each call: a turn of the loop must stay short.
constexpr int kLooksMost = 256;
constexpr int kLooksAhead = 8;  // while memory is under its limit
constexpr int kFoldLooksMost = 8192;
constexpr std::uint64_t kListingsMost = (std::uint64_t{1} << 50) - 1;  // as Record::settled has it

}  // namespace

RecordMemory::RecordMemory(std::uint64_t bytes_most)
    : bytes_most_(bytes_most), records_(bytes_most / kUsualBytes), digests_(bytes_most / 5 * 2) {}

std::uint64_t RecordMemory::bytes_of(const Record& record) {
  return kOverhead + record.committed.key().key.size() + record.committed.value().size();
}

RecordMemory::Place RecordMemory::find(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place == nullptr) {
    return table_may_have(key.token) ? nullptr : add(key, Found{}, Source::Table);
  }
  place->used = true;
  return place;
}

const Version* RecordMemory::committed(const RecordKey& key) {
  static const Version kNone(RecordKey{}, Found{});
  const Place place = records_.find(key);
  if (place == nullptr) return table_may_have(key.token) ? nullptr : &kNone;
  if (place->unread) return nullptr;
  if (!place->used) place->used = true;  // most reads leave the memory as it is
  return &place->committed;
}

RecordMemory::Place RecordMemory::add(const RecordKey& key, Found found, Source source) {
  if (const Place there = records_.find(key)) return there;
  make_room();
  const Place place = records_.insert({key.token, Version(key, std::move(found)), {}});
  place->is_hint = is_hint_keyspace(key.keyspace);
  place->keyspace_byte = key.keyspace & 0xffU;
  if (!place->is_hint) digests_.erase(key.token);
  place->in_table = source != Source::Journal;
  place->fits = place->committed.condition() == Condition::Missing;
  place->unread = source == Source::Digest;
  survey_.enters(place->committed);
  if (!survey_.is_over() && place->committed.condition() != Condition::Missing)
    take_stock(key, place->committed.digest());
  put_in(place);
  return place;
}

void RecordMemory::put_in(Place place) {
  const std::uint64_t bytes = bytes_of(*place);
  bytes_ += bytes;
  if (!place->in_table) {
    unfolded_bytes_ += bytes;
    if (!place->fits) growing_bytes_ += bytes;
  } else if (!place->queued && !place->unread) {
    place->queued = true;
    queue_.push_back(place->token);
  }
}

void RecordMemory::take_out(Place place) {
  const std::uint64_t bytes = bytes_of(*place);
  bytes_ -= bytes;
  if (place->in_table) return;
  unfolded_bytes_ -= bytes;
  if (!place->fits) growing_bytes_ -= bytes;
}

void RecordMemory::forget(Place place) {
  take_out(place);
  survey_.leaves(place->committed);
  records_.erase(place);
}

void RecordMemory::keep_only_digest(Place place) {
  const Version& version = place->committed;
  if (version.condition() == Condition::Sound && !place->is_hint) {
    digests_.add(version.key(), version.digest());
  }
  forget(place);
}

void RecordMemory::stand_in(const RecordKey& key, std::uint64_t digest) {
  PARLEY_CHECK(!holds(key));
  add(key, {Condition::Sound, {}, digest}, Source::Digest);
}

bool RecordMemory::is_unread(const KeyView& key) {
  const Place place = records_.find(key);
  return place != nullptr && place->unread;
}

void RecordMemory::forget_unread(const KeyView& key) {
  const Place place = records_.find(key);
  if (place != nullptr && place->unread && !place->staged) keep_only_digest(place);
}

void RecordMemory::learn_of_damage(const RecordKey& key) {
  digests_.erase(key.token);
  const Place place = records_.find(key);
  if (place == nullptr || !place->unread) return;
  take_out(place);
  survey_.leaves(place->committed);
  place->committed = Version(key, {Condition::Damaged, {}, 0});
  place->unread = false;
  put_in(place);
}

RecordMemory::Place RecordMemory::learn(const RecordKey& key, Found found) {
  return add(key, std::move(found), Source::Table);
}

void RecordMemory::replay(const RecordKey& key, Found found) {
  forget_replayed(key);
  note(key.token);
  add(key, std::move(found), Source::Journal);
}

void RecordMemory::forget_replayed(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place != nullptr) forget(place);
}

void RecordMemory::forget_damage(const RecordKey& key) {
  const Place place = records_.find(key);
  if (place == nullptr || place->committed.condition() != Condition::Damaged) return;
  if (place->in_table && !place->staged && !is_listed(*place)) forget(place);
}

void RecordMemory::note(Token token) {
  if (!filter_.may_hold(token)) filter_.add(token);
  if (reclaim_) reclaim_->note(token);
}

std::uint64_t RecordMemory::commit(const Version& version) {
  const Place place = records_.find(version.key());
  PARLEY_CHECK(place != nullptr && place->staged);
  if (place->committed.condition() != Condition::Sound) note(place->token);
  const std::uint64_t before = place->committed.digest();
  if (before == 0 && version.digest() != 0) take_stock(version.key(), version.digest());
  if (!place->unread) {
    freed_bytes_ += place->committed.value().size();
    freed_bytes_ -= std::min<std::uint64_t>(freed_bytes_, version.value().size());
  }
  take_out(place);
  place->fits = version.condition() == Condition::Missing ||
                ((place->in_table || place->fits) &&
                 version.value().size() <= place->committed.value().size());
  place->in_table = false;
  place->used = false;
  place->unread = false;
  place->committed = version;
  if (place->staged == version) place->staged = {};
  put_in(place);
  return before;
}

void RecordMemory::undo(const Version& version) {
  const Place place = records_.find(version.key());
  if (place == nullptr) return;  // it was unread, and went with an earlier version
  place->staged = {};
  if (place->unread) keep_only_digest(place);
}

// --- the survey ---

void RecordMemory::begin_survey(bool keeps_digests) {
  PARLEY_CHECK(size() == 0);
  survey_.begin();
  survey_listing_ = begin_listing();
  survey_keeps_digests_ = keeps_digests;
}

void RecordMemory::take_stock(const KeyView& key, std::uint64_t digest) {
  if (is_hint_keyspace(key.keyspace)) return;
  inventory_.with_records.insert(key.keyspace);
  if (digest == 0) inventory_.damaged_slots.emplace(key.keyspace, slot_of(key.token));
}

void RecordMemory::take_row(const KeyView& key, std::uint64_t digest) {
  take_stock(key, digest);
  const Place place = records_.find(key);
  if (place != nullptr) {
    note(key.token);
    // Damage that a read has found is no change: until the row is marked, its digest counts.
    const bool as_read = place->in_table && !is_listed(*place);
    if (!as_read || place->committed.condition() != Condition::Damaged) return;
  } else {
    filter_.add(key.token);
  }
  survey_counted_ = true;
  if (!survey_.count(key, digest) || digest == 0 || place != nullptr) return;
  const bool has_room = unfolded_bytes_ + digest_bytes() < bytes_most_;
  if (survey_keeps_digests_ && has_room) digests_.add(key, digest);
}

void RecordMemory::take_page(const SurveyPage& page) {
  page.for_each([this](const KeyView& key, std::uint64_t digest) { take_row(key, digest); });
  survey_.passed(page);
  if (page.keeps_snapshot) return;
  end_listing(survey_listing_);
  if (!page.is_last) survey_listing_ = begin_listing();
}

bool RecordMemory::may_have_records() const {
  if (!survey_.is_over() || survey_counted_) return true;
  Records::Cursor cursor;
  for (; const Record* record = records_.at(cursor); ++cursor.at) {
    if (record->committed.condition() != Condition::Missing) return true;
  }
  return false;
}

// --- folds ---

void RecordMemory::set_in_table(Place place, bool in_table) {
  take_out(place);
  place->in_table = in_table;
  put_in(place);
}

RecordMemory::Slice RecordMemory::to_fold(const std::optional<RecordKey>& after,
                                          std::size_t records_most, std::size_t bytes_most,
                                          bool only_if_fits) const {
  Slice out;
  std::size_t bytes = 0;
  int looks = 0;
  auto cursor = after ? records_.behind(*after) : Records::Cursor{};
  const Record *last = nullptr, *record = records_.at(cursor);
  while (record != nullptr && out.records.size() < records_most && bytes < bytes_most &&
         looks < kFoldLooksMost) {
    if (!record->in_table && (record->fits || !only_if_fits)) {
      out.records.push_back(record->committed);
      bytes += bytes_of(*record);
    }
    ++looks;
    last = record;
    ++cursor.at;
    record = records_.at(cursor);
  }
  if (record != nullptr && last != nullptr) out.last = last->committed.key().copy();
  return out;
}

void RecordMemory::folded(const std::vector<Version>& records) {
  for (const Version& version : records) {
    const Place place = records_.find(version.key());
    // It may have changed again meanwhile.
    if (place == nullptr || place->committed != version) continue;
    set_in_table(place, true);
    place->settled = listings_ & kListingsMost;
    if (version.condition() == Condition::Missing) ++erased_;
  }
}

// --- listings ---

std::uint64_t RecordMemory::begin_listing() {
  listing_.insert(++listings_);
  return listings_;
}

void RecordMemory::end_listing(std::uint64_t listing) { listing_.erase(listing); }

// --- the cache ---

bool RecordMemory::is_listed(const Record& record) const {
  return !listing_.empty() && *listing_.begin() <= record.settled;
}

// If one record went for each that came, the allocator would give the new one the place of the old
// one. Its pages would never become empty, so digests or records of another size could not use what
// records give up. So a full memory frees more than an allocator keeps at hand, but leaves a
// third of its cache. A small memory would gain nothing by it.
std::uint64_t RecordMemory::low_mark() const {
  if (bytes_most_ < 16_MiB) return bytes_most_;
  const std::uint64_t cache = bytes_most_ - std::min(bytes_most_, unfolded_bytes_ + digest_bytes());
  return bytes_most_ - std::min<std::uint64_t>({8_MiB, bytes_most_ / 16, cache / 3 * 2});
}

// First in, first out, with a second chance for a record that was used.
void RecordMemory::make_room() {
  if (bytes() > bytes_most_) is_making_room_ = true;
  if (!is_making_room_) return;
  const std::uint64_t mark = low_mark();
  for (int looks = 0; bytes() > mark && !queue_.empty(); ++looks) {
    if (looks >= (bytes() > bytes_most_ ? kLooksMost : kLooksAhead)) return;
    const auto same = records_.with_token(queue_.front());
    const auto place = std::ranges::find_if(same, [](const Record& one) { return one.queued; });
    queue_.pop_front();
    if (place == same.end()) continue;
    if (!place->in_table) {
      place->queued = false;
    } else if (is_listed(*place)) {
      return queue_.push_back(place->token);  // those behind it may all be listed, too
    } else if ((place->used && bytes_most_ > 0) || place->staged) {
      place->used = false;
      queue_.push_back(place->token);
    } else {
      keep_only_digest(&*place);
    }
  }
  is_making_room_ = false;
}

}  // namespace parley::storage
