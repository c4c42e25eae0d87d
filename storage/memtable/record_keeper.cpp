#include "storage/memtable/record_keeper.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/holding_decide.h"
#include "storage/journal_entry.h"

namespace parley::storage {
namespace {

// A slice of the fold rides in a commit that clients wait for.
constexpr std::size_t kSliceRecords = 256;
constexpr std::size_t kSliceBytes = 1_MiB;
// When writers are quicker than the fold, its slices grow.
constexpr std::size_t kHurry = 8;

constexpr std::uint64_t kKeptFreeBytes = 24_MiB;  // in the file, for journal and table
constexpr std::uint64_t kMinFreedBytes = 4_MiB;
constexpr std::uint64_t kRowBytes = 16;  // of a row of the journal, without its entries

// With so many records waiting for the reader, either the disk or the loop has enough to do.
constexpr std::size_t kGlancesEndAt = 8;

constexpr std::size_t kPrefetched = 32;  // records at a time
constexpr std::int64_t kRetryAfterMs = 50;

}  // namespace

Error queue_full() { return {ErrorCode::Overloaded, "the store's queue is full", kRetryAfterMs}; }

RecordKeeper::RecordKeeper(RecordMemory memory, const FoldMarks& marks, FoldPlan::Moment journal,
                           Limits limits, DiskRoom& room, Counter& refused, World world)
    : memory_(std::move(memory)),
      limits_(limits),
      room_(room),
      refused_(refused),
      world_(std::move(world)),
      plan_(limits.memory_bytes, marks, journal) {}

// --- reads ---

RecordMemory::Place RecordKeeper::glance(const RecordKey& key) {
  if (finished_ || loading_.size() >= kGlancesEndAt || loading_.contains(key)) return nullptr;
  std::optional<Found> found = world_.glance(key);
  return found ? learn(key, std::move(*found)) : nullptr;
}

const Version* RecordKeeper::committed(const RecordKey& key) {
  if (const Version* version = memory_.committed(key)) return version;
  if (memory_.is_unread(key)) return nullptr;
  const auto place = glance(key);
  return place == nullptr ? nullptr : &place->committed;
}

const Found* RecordKeeper::known(const RecordKey& key) {
  const Version* version = committed(key);
  return version == nullptr ? nullptr : &version->found(shown_);
}

void RecordKeeper::get(const RecordKey& key, Completion<Found> done) {
  if (const Version* known = committed(key)) {
    return world_.post([done = std::move(done), version = *known] { done(version.found()); });
  }
  if (refuse_read(done)) return;
  if (memory_.is_unread(key)) return get_unread(key, std::move(done));
  load(key).reads.push_back(std::move(done));
}

// Memory does not learn the answer: the new version may be committed before it comes.
void RecordKeeper::get_unread(const RecordKey& key, Completion<Found> done) {
  world_.read(GetRecord{key, [this, key = key, done = std::move(done)](Result<Found> found) {
                          --reads_;
                          if (found && found->condition == Condition::Damaged) mark(key);
                          done(std::move(found));
                        }});
}

std::uint64_t RecordKeeper::known_digest(const RecordKey& key) {
  const std::uint64_t digest = memory_.known_digest(key);
  return digest != 0 && loading_.contains(key) ? 0 : digest;  // updates that wait there come first
}

RecordKeeper::Waiting& RecordKeeper::load(const RecordKey& key) {
  const auto [at, is_new] = loading_.try_emplace(key);
  if (is_new) {
    world_.read(
        GetRecord{key, [this, at = at](Result<Found> found) { loaded(at, std::move(found)); }});
  }
  return at->second;
}

RecordMemory::Place RecordKeeper::learn(const RecordKey& key, Found found) {
  const auto place = memory_.learn(key, std::move(found));
  if (place->committed.condition() == Condition::Damaged) mark(key);
  return place;
}

// The writer looks again, and marks the row or mends it.
void RecordKeeper::mark(const RecordKey& key) {
  world_.write(MarkRecord{key}, sizeof(WriteRequest));
  tell_of_damage(key);
}

void RecordKeeper::tell_of_damage(const RecordKey& key) {
  if (is_hint_keyspace(key.keyspace) || finished_) return;
  if (observer_ != nullptr) return observer_->damage_met(key);
  memory_.inventory().damaged_slots.emplace(key.keyspace, slot_of(key.token));
}

void RecordKeeper::loaded(Loading::iterator at, Result<Found> found) {
  const auto node = loading_.extract(at);
  Waiting& waiting = node.mapped();
  reads_ -= waiting.reads.size();
  updates_ -= waiting.updates.size();
  const auto place = found ? learn(node.key(), std::move(*found)) : nullptr;
  const Version version = place == nullptr ? Version() : place->committed;
  for (Update& update : waiting.updates) {
    if (place == nullptr) {
      // After another error the store ends, and answers no write.
      if (found.error().code == ErrorCode::Overloaded) refuse(std::move(update), found.error());
    } else if (bytes_ > limits_.bytes_most && !pending_.empty()) {
      refuse(std::move(update), queue_full());  // those before it made large records
    } else {
      decide(std::move(update), place);
    }
  }
  memory_.make_room();
  const auto alive = world_.alive;  // an answer may destroy the store
  std::size_t copied = 0;
  for (auto& done : waiting.reads) {
    if (copied > kSliceBytes) {  // each read gets a copy, and the loop has other work too
      world_.post([later = std::move(done), version] { later(version.found()); });
      continue;
    }
    if (version) copied += version.value().size();
    version ? done(version.found()) : done(found.error());
    if (!*alive) return;
  }
}

void RecordKeeper::take_page(const SurveyPage& page) {
  memory_.take_page(page);
  memory_.make_room();  // for its digests
}

// --- updates ---

bool RecordKeeper::overloaded(std::size_t bytes) const {
  // Named values wait there, too.
  const std::size_t count = updates_ + std::max(pending_.size(), world_.writes());
  return finished_ || count >= limits_.updates_most ||
         (count > 0 && bytes_ + bytes > limits_.bytes_most);
}

void RecordKeeper::update(RecordKey key, Decide decide, Durability durability,
                          Completion<Updated> done) {
  const std::size_t bytes = sizeof(Pending) + key.key.size() + HoldingDecide::bytes_of(decide);
  if (overloaded(bytes)) return world_.post([done = std::move(done)] { done(queue_full()); });
  bytes_ += bytes;
  // Updates that wait for the reader come first, even if the survey has since shown the key to be
  // new.
  auto place = loading_.contains(key) ? nullptr : memory_.find(key);
  if (place == nullptr) place = glance(key);
  Update update{std::move(key), std::move(decide), durability, std::move(done), bytes};
  if (place != nullptr) return this->decide(std::move(update), place);
  ++updates_;
  auto& waiting = load(update.key).updates;
  waiting.push_back(std::move(update));
}

void RecordKeeper::replace(const RecordKey& key, std::uint64_t digest, Bytes value,
                           Durability durability, Completion<Updated> done) {
  memory_.stand_in(key, digest);
  // Memory has the record now, so this is decided, or refused, inside the call.
  const std::size_t bytes = value.size();
  update(key,
         HoldingDecide([&value](const Found&) { return std::move(value); }, bytes)
             .with_purpose(Purpose::Copy),
         durability, std::move(done));
  memory_.forget_unread(key);
}

void RecordKeeper::after_commits(const std::function<void()>& done) {
  const auto uncommitted = pending_.begin() + static_cast<std::ptrdiff_t>(committed_);
  const auto is_answered = [](const Pending& one) { return one.version && !one.done; };
  if (std::none_of(uncommitted, pending_.end(), is_answered)) return done();
  Pending last;
  last.done = [done](const Result<Updated>&) { done(); };
  append(std::move(last));
}

void RecordKeeper::refuse(Update update, const Error& error) {
  bytes_ -= update.bytes;
  world_.post([done = std::move(update.done), error] { done(error); });
}

void RecordKeeper::refuse_for_room(Update update) {
  refused_.add();
  fold();  // it may make room, and no commit will come to start it
  refuse(std::move(update), disk_full_error());
}

void RecordKeeper::decide(Update update, RecordMemory::Place place) {
  const DiskBudget disk = budget();
  const Purpose purpose =
      disk.room() > 0 ? Purpose::Write : HoldingDecide::purpose_of(update.decide);
  const bool may_grow = disk.may_grow(purpose);
  if (disk.is_exhausted || (!may_grow && purpose == Purpose::Write)) {
    return refuse_for_room(std::move(update));
  }
  const Found& current = place->latest().found(shown_);
  std::optional<Bytes> value = update.decide(current);
  if (value && value->size() > kValueBytesMost) {
    return refuse(std::move(update), {ErrorCode::TooLarge, "the record is too large"});
  }
  const bool erased = value && value->empty() && current.condition != Condition::Missing;
  const bool written = value && !value->empty() &&
                       (current.condition != Condition::Sound || *value != current.value);
  // The promise before the delete of a serial key leaves the size as it is.
  const bool shrinks =
      erased ||
      (written && value->size() < current.value.size() + (purpose >= Purpose::Urgent ? 1 : 0));
  if ((erased || written) && !may_grow && !(shrinks && disk.may_shrink())) {
    if (purpose == Purpose::Delete) world_.undone();
    return refuse_for_room(std::move(update));
  }
  Pending pending;
  pending.updated = {current.condition, false, current.digest};
  pending.done = std::move(update.done);
  pending.bytes = update.bytes;
  if (erased || written) {
    Found found;
    if (written) {
      found.condition = Condition::Sound;
      found.digest = record_digest(update.key.key, *value);
      found.value = std::move(*value);
    }
    const std::size_t made = found.value.size() * (1 + HoldingDecide::copies_of(update.decide));
    pending.bytes += made;
    bytes_ += made;
    pending.updated.changed = true;
    pending.updated.digest = found.digest;
    pending.version = Version(update.key, std::move(found));
    memory_.stage(place, pending.version);
  }
  if (update.durability == Durability::Memory) {
    world_.post([done = std::exchange(pending.done, nullptr), updated = pending.updated] {
      done(updated);
    });
  }
  append(std::move(pending));
}

void RecordKeeper::append(Pending pending) {
  if (pending.version) pending.token = pending.version.key().token;
  const std::size_t bytes = pending.version ? entry_bytes(pending.version) : 0;
  uncommitted_bytes_ += bytes;
  world_.write(AppendRecord{pending.version, era_}, sizeof(WriteRequest) + bytes);
  pending_.push_back(std::move(pending));
}

// --- what the writer did ---

// The next ones to be committed. The processor's caches have lost them during the sync.
void RecordKeeper::prefetch(std::size_t records) {
  std::array<Token, kPrefetched> tokens{};
  for (std::size_t i = 0; i < records; ++i) {
    const Pending& one = pending_[committed_ + i];
    if (one.version) one.version.prefetch();
    tokens[i] = one.token;
  }
  memory_.prefetch(std::span(tokens).first(records));
}

bool RecordKeeper::commit(std::size_t records) {
  const auto alive = world_.alive;
  for (std::size_t i = 0; i < records; ++i) {
    if (i % kPrefetched == 0) prefetch(std::min(kPrefetched, records - i));
    const Pending& one = pending_[committed_++];
    if (!one.version) continue;
    uncommitted_bytes_ -= entry_bytes(one.version);
    const KeyView key = one.version.key();
    const std::uint64_t before = memory_.commit(one.version), after = one.version.digest();
    if (observer_ == nullptr || before == after || is_hint_keyspace(key.keyspace)) continue;
    observer_->record_changed(key.keyspace, key.token, key.key, before, after);
    if (!*alive) return false;
  }
  return true;
}

bool RecordKeeper::answer(std::size_t records) {
  const auto alive = world_.alive;
  for (; records > 0; --records) {
    const Pending one = std::move(pending_.front());
    pending_.pop_front();
    --committed_;
    bytes_ -= one.bytes;
    if (one.done) one.done(one.updated);
    if (!*alive) return false;
  }
  return true;
}

void RecordKeeper::undo() {
  const std::deque<Pending> undone = std::exchange(pending_, {});
  ++era_;
  uncommitted_bytes_ = 0;
  for (const Pending& one : undone) {
    if (one.version) memory_.undo(one.version);
    bytes_ -= one.bytes;
  }
  if (!undone.empty()) world_.undone();
  const auto alive = world_.alive;
  for (const Pending& one : undone) {
    if (!one.done) continue;
    if (one.bytes > 0) refused_.add();  // otherwise it only waited, for after_commits()
    one.done(disk_full_error());
    if (!*alive) return;
  }
}

void RecordKeeper::marked(const RecordMarked& row) {
  if (row.mended) return memory_.forget_damage(row.key);
  memory_.learn_of_damage(row.key);
  const auto place = memory_.find(row.key);
  if (place == nullptr || (place->in_table && place->committed.condition() == Condition::Damaged)) {
    if (is_hint_keyspace(row.key.keyspace)) return;
    memory_.survey().marked(row.key, row.before);
    tell_of_damage(row.key);
    if (observer_ == nullptr) return;
    return observer_->record_changed(row.key.keyspace, row.key.token, row.key.key, row.before, 0);
  }
  if (!place->in_table) return;
  memory_.table_lost(place);
  // The journal may have it no more.
  if (place->staged) return;
  Pending again;
  again.version = place->committed;
  memory_.stage(place, again.version);
  append(std::move(again));
}

// --- the fold ---

void RecordKeeper::wrote(std::uint64_t commits, std::size_t journal_bytes) {
  plan_.wrote(commits, journal_bytes + kRowBytes * (commits - plan_.now().commits));
  // Deletes write too little to push the fold, which alone frees the room of their values.
  if (memory_.freed_bytes() > std::max(kMinFreedBytes, limits_.memory_bytes / 8)) {
    memory_.reset_freed_bytes();
    plan_.flush();
  }
  fold();
  memory_.make_room();
}

void RecordKeeper::set_idle(bool is_idle) {
  plan_.set_idle(is_idle);
  fold();
}

// Digests make the fold begin earlier, so that some memory is left for the cache of records.
std::uint64_t RecordKeeper::fold_pressure() const {
  return memory_.unfolded_bytes() + memory_.digest_bytes() / 5 * 3;
}

void RecordKeeper::fold() {
  if (at_work_ || finished_) return;
  const std::uint64_t unfolded = fold_pressure();
  const std::uint64_t most = limits_.memory_bytes;
  const DiskBudget disk = budget();
  // Until its flush a record counts twice. That should end before writes are refused for it.
  if (disk.room() / 4 < static_cast<std::int64_t>(plan_.needed_journal_bytes()) &&
      !disk.is_exhausted) {
    plan_.flush();
  }
  const bool is_due = disk.may_flush() && plan_.is_due(unfolded, disk.room() == 0);
  const bool makes_room = !disk.may_flush() && disk.may_flush_smaller() &&
                          memory_.unfolded_bytes() > memory_.growing_bytes();
  if (!is_due && !makes_room && trim_to_ == 0) return;
  const auto slice = std::make_shared<Slice>();
  const bool hurried = plan_.is_behind(unfolded);
  if (is_due) {
    const std::size_t behind = unfolded / std::max<std::uint64_t>(most, kSliceBytes);
    const std::size_t pace = hurried ? kHurry * (1 + behind) : 1;
    *slice = {memory_.to_fold(plan_.after(), pace * kSliceRecords, pace * kSliceBytes),
              plan_.now()};
  } else if (makes_room) {
    *slice = {memory_.to_fold(freed_to_, kSliceRecords, kSliceBytes, true), std::nullopt};
    freed_to_ = slice->last;
  }
  at_work_ = true;
  const auto done = [this, slice](const Result<bool>& more) { wrote_slice(*slice, more); };
  // A stretch of memory with nothing for the table.
  if (slice->records.empty() && trim_to_ == 0) return world_.post([done] { done(false); });
  Bytes marks = std::exchange(marks_moved_, false) ? plan_.marks().encode() : Bytes();
  world_.write(Fold{{slice, &slice->records},
                    0,
                    hurried,
                    trim_to_,
                    std::move(marks),
                    done,
                    std::max(kKeptFreeBytes, most / 16)},
               sizeof(Fold));
}

void RecordKeeper::wrote_slice(const Slice& slice, const Result<bool>& more) {
  at_work_ = false;
  if (!more) return;  // the disk is full: the slice is taken again when there is room
  memory_.folded(slice.records);
  if (!*more) trim_to_ = 0;
  if (slice.taken) {
    const std::uint64_t before = plan_.journal_to();
    if (plan_.folded(*slice.taken, slice.last)) marks_moved_ = true;
    if (plan_.journal_to() > before) trim_to_ = plan_.journal_to();
  }
  fold();
  memory_.make_room();
}

void RecordKeeper::finish(const std::function<Result<Found>(const RecordKey&)>& read) {
  finished_ = true;
  for (auto& [key, waiting] : loading_) {
    std::vector<Update> updates = std::exchange(waiting.updates, {});
    updates_ -= updates.size();
    if (updates.empty()) continue;
    const Result<Found> found = read(key);
    if (!found) return;  // nothing is answered after that
    const auto place = learn(key, *found);
    for (Update& update : updates) decide(std::move(update), place);
  }
}

}  // namespace parley::storage
