#include "storage/records/commit_queue.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/journal_entry.h"

namespace parley::storage {
namespace {

constexpr std::size_t kPrefetchedRecords = 32;  // at a time

}  // namespace

void CommitQueue::observe(RecordObserver* observer) {
  observer_ = observer;
  if (observer == nullptr) return;
  for (const auto& [key, before] : std::exchange(unobserved_marks_, {})) {
    observer->record_changed(key.keyspace, key.token, key.key, before, 0);
  }
}

void CommitQueue::add_change(Memtable::Place place, Version version, Reply reply) {
  const Stored replaced = place->latest().stored();
  const std::size_t bytes = entry_bytes(version);
  memtable_.stage(place, version);
  uncommitted_bytes_ += bytes;
  held_bytes_ += reply.bytes;
  write_(AppendRecord{version, era_, replaced}, sizeof(WriteRequest) + bytes);
  pending_.push_back(
      {std::move(reply), std::move(version), place->token, place->position, replaced.digest});
}

void CommitQueue::add_reply(Reply reply) {
  held_bytes_ += reply.bytes;
  write_(AppendRecord{{}, era_}, sizeof(WriteRequest));
  pending_.push_back({std::move(reply)});
}

void CommitQueue::after_commits(const std::function<void()>& done) {
  const auto uncommitted = pending_.begin() + static_cast<std::ptrdiff_t>(committed_);
  const auto is_answered = [](const Pending& one) { return one.version && !one.reply.done; };
  if (std::none_of(uncommitted, pending_.end(), is_answered)) return done();
  add_reply({[done](const Result<Updated>&) { done(); }});
}

// The next ones to be committed. The processor's caches have lost them during the sync.
void CommitQueue::prefetch(std::size_t updates) {
  std::array<Token, kPrefetchedRecords> tokens{};
  for (std::size_t i = 0; i < updates; ++i) {
    const Pending& one = pending_[committed_ + i];
    if (one.version) one.version.prefetch();
    memtable_.range(range_of(one.token)).prefetch(one.position);
    tokens[i] = one.token;
  }
  memtable_.prefetch(std::span(tokens).first(updates));
}

bool CommitQueue::commit(std::size_t updates, std::uint64_t commit) {
  const auto alive = alive_;
  for (std::size_t i = 0; i < updates; ++i) {
    if (i % kPrefetchedRecords == 0) prefetch(std::min(kPrefetchedRecords, updates - i));
    const Pending& one = pending_[committed_++];
    if (!one.version) continue;
    uncommitted_bytes_ -= entry_bytes(one.version);
    memtable_.commit(one.version, commit);
    const KeyView key = one.version.key();
    const std::uint64_t before = one.digest_before, after = one.version.digest();
    if (before == after || is_hint_keyspace(key.keyspace)) continue;
    if (before == 0) inventory_.with_records.insert(key.keyspace);
    if (observer_ == nullptr) {
      const bool is_mark = one.version.condition() == Condition::Damaged;
      if (is_mark) unobserved_marks_.emplace_back(key.copy(), before);
      continue;
    }
    observer_->record_changed(key.keyspace, key.token, key.key, before, after);
    if (!*alive) return false;
  }
  return true;
}

bool CommitQueue::answer(std::size_t updates) {
  const auto alive = alive_;
  for (; updates > 0 && *alive; --updates) {
    const Reply reply = std::move(pending_.front().reply);
    pending_.pop_front();
    --committed_;
    held_bytes_ -= reply.bytes;
    if (reply.done) reply.done(reply.updated);
  }
  return *alive;
}

bool CommitQueue::undo() {
  const std::deque<Pending> undone = std::exchange(pending_, {});
  ++era_;
  uncommitted_bytes_ = held_bytes_ = 0;
  for (const Pending& one : undone) {
    if (one.version) memtable_.undo(one.version);
  }
  if (!undone.empty()) count_undone();
  const auto alive = alive_;
  for (const Pending& one : undone) {
    if (!one.reply.done) continue;
    if (one.reply.bytes > 0) refused_.add();
    one.reply.done(disk_full_error());
    if (!*alive) return false;
  }
  return true;
}

}  // namespace parley::storage
