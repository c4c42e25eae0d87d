#include "storage/run/run_merge.h"

namespace parley::storage {

RunMerge::RunMerge(RunFiles& files, const MergePlan& plan, SourcePtr source)
    : plan_(plan),
      step_entries_(files.settings().run_sizes.step_entries),
      source_(std::move(source)),
      writer_(files, plan.name, plan.label, plan.is_over_sound_runs) {}

bool RunMerge::step() {
  constexpr std::size_t kStepBytes = 1_MiB, kEntryOverhead = 64;
  for (std::size_t entries = 1, bytes = 0; const RunEntry *entry = source_->next(); ++entries) {
    add(*entry);
    bytes += kEntryOverhead + entry->key.key.size() + entry->value_bytes;
    if (entries == step_entries_ || bytes >= kStepBytes) return false;
  }
  source_.reset();
  if (is_empty_ && first_dropped_ && !plan_.label.is_oldest) writer_.add({*first_dropped_}, {});
  run_ = writer_.finish();
  return true;
}

void RunMerge::add(RunEntry entry) {
  constexpr std::size_t kMaxRotten = 4096;
  if (plan_.label.is_oldest) entry.replaced = entry.replaced_bytes = 0;
  const bool hides_nothing =
      entry.replaced == 0 && (plan_.label.is_oldest || plan_.is_over_sound_runs);
  if (entry.condition == Condition::Missing && hides_nothing) {
    if (!first_dropped_) first_dropped_ = entry.key.copy();
    return;
  }
  is_empty_ = false;
  if (entry.condition != Condition::Sound) return writer_.add(entry, {});
  if (const auto value = source_->value(Detail::Value)) return writer_.add(entry, *value);
  if (rotten_.size() < kMaxRotten)
    rotten_.push_back({entry.key.copy(), entry.digest, entry.value_bytes});
  if (plan_.marks_rot) {
    entry.condition = Condition::Damaged;
    entry.digest = 0;
  }
  writer_.add(entry, {});
}

}  // namespace parley::storage
