// Memory's part of a reclaim pass (storage/reclaimer.h).
//
// Why the new filter lacks no key: it notes each record that is made after the walk over memory has
// begun. Any other record is either met by that walk, or is in the table by then. It stays there,
// and the table is read only afterwards.
#include <algorithm>
#include <utility>

#include "storage/memtable/record_memory.h"

namespace parley::storage {
namespace {

constexpr int kReclaimedRecords = 256;       // in one step
constexpr std::size_t kFreedTokens = 16384;  // in one step

}  // namespace

// So many erased records take about a hundredth of the memory.
std::uint64_t RecordMemory::min_erased() const {
  return std::max<std::uint64_t>(32, bytes_most_ / 16_KiB);
}

// So a reclaim pass reads about two rows for each erasure, however large the table is.
bool RecordMemory::needs_reclaim() const {
  return erased_ >= std::max(min_erased(), filter_.size() / 3) && !reclaim_ && survey_.is_over();
}

// With room for twice the keys, a steady stream does not fill the filter before the next reclaim
// pass.
void RecordMemory::begin_reclaim() {
  const std::uint64_t left = filter_.size() - std::min(filter_.size(), std::exchange(erased_, 0));
  reclaim_ = Reclaim{};
  reclaim_->keys = 2 * std::max(left, min_erased());
}

bool RecordMemory::reclaim_some() {
  Reclaim& reclaim = *reclaim_;
  if (!reclaim.is_reserved) {
    reclaim.is_reserved = reclaim.filter.reserve_some(reclaim.keys);
    // Only a full memory takes tokens from the queue, so those of earlier reclaim passes may pile
    // up.
    reclaim.refills_queue = reclaim.is_reserved && queue_.size() > 2 * size();
    if (reclaim.refills_queue) queue_.swap(reclaim.old_queue);
    return false;
  }
  auto& old_queue = reclaim.old_queue;
  old_queue.resize(old_queue.size() - std::min(old_queue.size(), kFreedTokens));
  if (!old_queue.empty()) return false;
  auto cursor = reclaim.after ? records_.behind(*reclaim.after) : Records::Cursor{};
  std::vector<Version> gone;
  const Record* record = nullptr;
  for (int i = 0; i < kReclaimedRecords && (record = records_.at(cursor)) != nullptr;
       ++i, ++cursor.at) {
    const bool is_missing = record->committed.condition() == Condition::Missing;
    if (!is_missing) reclaim.note(record->token);
    if (is_missing && record->in_table && !record->staged && !is_listed(*record)) {
      gone.push_back(record->committed);
    } else if (reclaim.refills_queue && record->queued) {
      queue_.push_back(record->token);
    }
  }
  const bool is_done = record == nullptr;
  if (!is_done) reclaim.after = record->committed.key().copy();
  for (const Version& version : gone) forget(records_.find(version.key()));
  return is_done;
}

void RecordMemory::take_tokens(std::span<const Token> rows) {
  for (const Token token : rows) reclaim_->note(token);
}

void RecordMemory::end_reclaim(bool is_complete) {
  if (is_complete) filter_ = std::move(reclaim_->filter);
  reclaim_.reset();
}

}  // namespace parley::storage
