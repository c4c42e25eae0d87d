#include "storage/manifest/manifest.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

void tidy_up(RangeState& state) {
  std::erase_if(state.due_from, [&state](const auto& one) {
    return std::ranges::none_of(
        state.runs, [&one](const RunPtr& run) { return run->info().name.id == one.first; });
  });
}

void check_edit(const RangeState& before, const RangeState& after) {
  PARLEY_CHECK(after.range == before.range && after.flush_mark >= before.flush_mark);
  PARLEY_CHECK(are_in_order(after.runs, after.flush_mark));
  for (const RunPtr& run : after.runs) PARLEY_CHECK(run->info().name.range == after.range);
}

ManifestRow manifest_row_of(const RangeState& state, std::uint64_t next_run_id) {
  ManifestRow row{state.range, state.flush_mark, next_run_id, OldRows::Gone, {}, state.hints};
  for (const RunPtr& run : state.runs) {
    row.runs.push_back({run->info()});
    const auto due = state.due_from.find(run->info().name.id);
    if (due != state.due_from.end()) row.runs.back().due_from = due->second;
  }
  return row;
}

}  // namespace

Manifest::Manifest(const StoreContext& context, RunFiles& files, std::vector<RangeSnapshot> ranges,
                   std::uint64_t next_run_id, ReplacedRuns replaced)
    : context_(context),
      files_(files),
      ranges_(std::move(ranges)),
      next_run_id_(next_run_id),
      replaced_(std::move(replaced)),
      deletions_(context, 1, JobQueue::Priority::Normal) {
  for (const auto& [id, checksums] : replaced_.by_id) deleted_at_[id] = next_run_id_;
  for (const RangeSnapshot& range : ranges_) {
    run_count_ += range->runs.size();
    entered_bytes_ += range->file_bytes();
  }
  files_.on_unused([this](const RunName& name, std::uint64_t bytes) {
    context_.post([this, name, bytes] { delete_file(name, bytes); });
  });
}

void Manifest::stop() {
  is_stopped_ = true;
  files_.on_unused(nullptr);
  deletions_.stop();
}

void Manifest::commit(RangeNumber range, Edit edit, Completion<Done> done) {
  waiting_[range].push_back({std::move(edit), std::move(done)});
  write_next(range);
}

void Manifest::write_next(RangeNumber range) {
  if (is_stopped_ || waiting_[range].empty() || waiting_[range].front().edited) return;
  Waiting& next = waiting_[range].front();
  const auto state = std::make_shared<RangeState>(*ranges_[range]);
  std::exchange(next.edit, nullptr)(*state);
  tidy_up(*state);
  check_edit(*ranges_[range], *state);
  next.edited = state;
  std::optional<ReplacedRuns> replaced;
  if (note_replaced(*ranges_[range], *state)) replaced = replaced_;
  context_.write(WriterTask{
      [row = manifest_row_of(*state, next_run_id_), replaced](const Connection& connection) {
        put_manifest_row(connection, row);
        if (replaced) replaced->save(connection);
      },
      [this, range](const Status& status) { written(range, status); }});
}

// A run that was begun after a deletion has synced the folder, so that file cannot come back.
bool Manifest::note_replaced(const RangeState& before, const RangeState& after) {
  std::uint64_t newest = 0;
  for (const RunPtr& run : after.runs) newest = std::max(newest, run->info().name.id);
  std::erase_if(deleted_at_, [&](const auto& one) {
    if (one.second <= newest) replaced_.by_id.erase(one.first);
    return one.second <= newest;
  });
  bool has_any = false;
  for (const RunPtr& run : before.runs) {
    if (std::ranges::find(after.runs, run) != after.runs.end()) continue;
    replaced_.add(run->info());
    deleted_at_.erase(run->info().name.id);
    has_any = true;
  }
  return has_any;
}

void Manifest::written(RangeNumber range, const Status& status) {
  if (is_stopped_) return;
  PARLEY_CHECK(!waiting_[range].empty() && waiting_[range].front().edited);
  RangeSnapshot dropped = std::move(waiting_[range].front().edited);
  Completion<Done> done = std::move(waiting_[range].front().done);
  waiting_[range].pop_front();
  if (status) {
    ranges_[range].swap(dropped);
    run_count_ += ranges_[range]->runs.size() - dropped->runs.size();
    entered_bytes_ += ranges_[range]->file_bytes() - dropped->file_bytes();
  }
  discard_runs(*std::exchange(dropped, nullptr), *ranges_[range]);
  write_next(range);
  const auto alive = context_.alive;
  if (done) std::exchange(done, nullptr)(status);
  for (std::size_t i = 0; status && *alive && i < changed_.size(); ++i) changed_[i](range);
}

void Manifest::discard_runs(const RangeState& dropped, const RangeState& kept) {
  for (const RunPtr& run : dropped.runs) {
    if (std::ranges::find(kept.runs, run) != kept.runs.end()) continue;
    discarded_bytes_ += run->info().file_bytes;
    run->discard();
  }
}

void Manifest::hold_deletions(bool holds) {
  PARLEY_CHECK(holds != held_.has_value());
  if (holds) {
    held_.emplace();
    return;
  }
  const auto held = *std::exchange(held_, std::nullopt);
  for (const auto& [name, bytes] : held) delete_file(name, bytes);
}

void Manifest::delete_file(const RunName& name, std::uint64_t bytes) {
  if (held_) return held_->push_back({name, bytes});
  const auto remove = [&files = files_, name] {
    files.remove(name);
    return true;
  };
  deletions_.add({"delete", remove, [this, name, bytes](const Status&) {
                    // After a failure, the next start needs the proof.
                    if (replaced_.by_id.contains(name.id) && !files_.is_claimed(name))
                      deleted_at_[name.id] = next_run_id_;
                    discarded_bytes_ -= std::min(discarded_bytes_, bytes);
                    for (const auto& listener : deleted_) listener();
                  }});
}

}  // namespace parley::storage
