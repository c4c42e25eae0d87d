#include "storage/flush/flush_job.h"

#include <algorithm>
#include <utility>

#include "storage/hints/hint_record.h"
#include "storage/hints/stored_hints.h"

namespace parley::storage {
namespace {

constexpr std::size_t kFlushStepBytes = 1_MiB;
constexpr std::size_t kFlushPrefetch = 4;  // records

}  // namespace

bool has_only_sound_runs(const RangeState& range) {
  const auto is_sound = [](const RunPtr& run) { return run->head().damaged_slots.empty(); };
  return std::ranges::all_of(range.runs, is_sound);
}

FlushJob::FlushJob(RunFiles& files, const RunName& name, RangeSnapshot under, std::uint64_t commit,
                   WallTime now, std::shared_ptr<const UnflushedRecords> records)
    : files_(files),
      name_(name),
      label_{under->runs.empty() ? 1 : under->runs.front()->head().label.last_commit + 1, commit,
             under->is_empty()},
      is_over_sound_runs_(has_only_sound_runs(*under)),
      records_(std::move(records)),
      now_(now),
      under_(std::move(under)) {}

void FlushJob::sort() {
  sorted_.reserve(records_->size());
  for (const UnflushedRecord& record : *records_) {
    if (!record.version) continue;
    if (!record.changes_runs() && is_over_sound_runs_) continue;
    sorted_.push_back({record.version.key().keyspace, record.version.key().token, &record});
  }
  std::ranges::sort(sorted_, [](const Sorted& a, const Sorted& b) {
    if (a.keyspace != b.keyspace) return a.keyspace < b.keyspace;
    if (a.token != b.token) return a.token < b.token;
    return a.record->version.key().key < b.record->version.key().key;
  });
}

HintSums FlushJob::sum_up_hints() {
  const RangeSnapshot under = std::move(under_);
  std::vector<const UnflushedRecord*> hints;
  for (const Sorted& one : sorted_) {
    if (is_hint_keyspace(one.keyspace)) hints.push_back(one.record);
  }
  return can_sum_hints(*under, hints) ? sum_hints(*under, hints, now_) : HintSums();
}

bool FlushJob::step(Flushed& out) {
  if (!writer_) {
    sort();
    out.hints = sum_up_hints();
    if (sorted_.empty()) return true;
    writer_.emplace(files_, name_, label_, is_over_sound_runs_);
  }
  const std::size_t max_entries = files_.settings().run_sizes.step_entries;
  for (std::size_t entries = 0, bytes = 0; written_ < sorted_.size(); ++entries, ++written_) {
    if (bytes >= kFlushStepBytes || (max_entries > 0 && entries == max_entries)) return false;
    sorted_[std::min(written_ + kFlushPrefetch, sorted_.size() - 1)].record->version.prefetch();
    const Version& version = sorted_[written_].record->version;
    const Stored replaced = sorted_[written_].record->replaced;
    writer_->add({version.key(), version.condition(), version.digest(), version.stored().bytes,
                  replaced.digest, replaced.bytes},
                 version.value());
    bytes += memory_bytes_of(version);
  }
  out.run = writer_->finish();
  return true;
}

}  // namespace parley::storage
