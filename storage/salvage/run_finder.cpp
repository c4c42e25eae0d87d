#include "storage/salvage/run_finder.h"

#include <tuple>
#include <utility>

#include "storage/run/run_check.h"

namespace parley::storage {
namespace {

// Keys are sought in their order, so each run needs one index at a time.
constexpr std::size_t kFinderIndexBytes = 8_MiB;

}  // namespace

void FoundRun::search() {
  if (folder == nullptr || remains) return;
  remains = std::make_shared<RunRemains>(*folder, name);
  open_key_file();
}

void FoundRun::open_key_file() {
  if (key_folder == nullptr || keys) return;
  reads_without_damage(
      [this] { keys = std::make_shared<KeyFile>(*key_folder, name, key_file_checksum); });
}

std::optional<RunLabel> FoundRun::label() const {
  if (run) return run->head().label;
  return remains ? remains->label() : std::nullopt;
}

bool FoundRun::may_have_lost(const KeyView& key) const {
  if (!remains) return folder == nullptr;
  const auto lost = std::ranges::partition_point(remains->lost(), [&key](const auto& one) {
    return one.before && KeyView(*one.before) <= key;
  });
  if (lost == remains->lost().end() || !lost->contains(key)) return false;
  // The filter rules out nearly all keys that the lost blocks did not have.
  auto outcome = RunLookup::Outcome::Present;
  if (run) reads_without_damage([&] { outcome = run->get(SoughtKey(key)).outcome; });
  return outcome != RunLookup::Outcome::Absent;
}

std::optional<bool> FoundRun::hides(const KeyView& key) const {
  if (key_file_checksum == 0U) return false;
  return keys ? keys->contains(key) : std::nullopt;
}

RunFinder::RunFinder(const DataFiles& files, FileReader& file, std::function<void()> progress)
    : file_(file),
      progress_(std::move(progress)),
      are_stray_(files.exists(DataFiles::kStrayMarker) && !files.exists(DataFiles::kDatabase)),
      live_(files.settings(), files.directory(), kFinderIndexBytes),
      staged_(files.settings(), files.path(DataFiles::kStaged), kFinderIndexBytes),
      damaged_(files.settings(), files.path(DataFiles::kDamaged), kFinderIndexBytes),
      commits_(file.commits()) {
  for (RunFiles* folder : {&live_, &staged_, &damaged_}) {
    for (const RunName& name : folder->list_all()) {
      folder_of_.emplace(name, folder);
      next_id_ = std::max(next_id_, name.id + 1);
    }
  }
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const auto& row = file.row(range);
    if (!row) continue;
    next_id_ = std::max(next_id_, row->next_run_id);
    for (const auto& run : row->runs) ranges_[range].runs.push_back(open(run.info.name, &run.info));
  }
  std::array<std::vector<FoundRun>, kRanges> others;
  for (const auto& [name, folder] : folder_of_) {
    if (name.is_key_file) continue;
    const auto& entered = ranges_[name.range].runs;
    if (folder != &live_ || std::ranges::count(entered, name, &FoundRun::name) > 0) continue;
    others[name.range].push_back(open(name, nullptr));
  }
  const bool is_older = is_database_older();
  for (RangeNumber range = 0; range < kRanges; ++range) {
    choose(range, std::move(others[range]));
    ranges_[range].is_uncovered |=
        is_older || file.may_uncover_any_record() || may_lack_newest(range);
  }
}

// A lost newest run leaves no gap between labels. Only the row rules it out, or a journal that
// reaches back to the runs that are left.
bool RunFinder::may_lack_newest(RangeNumber range) const {
  const RangeParts& parts = ranges_[range];
  if (parts.runs.empty() && !parts.has_base) return false;
  return !file_.has_current_row(range) && file_.whole_from() > parts.last_commit + 1;
}

FoundRun RunFinder::open(const RunName& name, const RunInfo* entered) {
  if (progress_) progress_();
  const auto folder_of = [this](const RunName& file) {
    return folder_of_.contains(file) ? folder_of_.at(file) : nullptr;
  };
  FoundRun out{name, folder_of(name), entered != nullptr};
  out.key_folder = folder_of(name.key_file());
  if (entered != nullptr) out.key_file_checksum = entered->key_file_checksum;
  if (out.folder != nullptr) reads_without_damage([&] { out.run = Run::open(*out.folder, name); });
  if (out.run && entered != nullptr && out.run->info().checksum != entered->checksum) {
    out.folder = nullptr;
    out.run = nullptr;
  }
  if (!out.run) {
    out.open_key_file();
    return out;
  }
  const RunInfo& info = out.run->info();
  out.key_file_checksum = info.key_file_checksum;
  if (out.folder == &damaged_ || (entered != nullptr && info != *entered)) out.search();
  file_bytes_ += info.file_bytes;
  commits_ = std::max(commits_, out.run->head().label.last_commit);
  return out;
}

void RunFinder::choose(RangeNumber range, std::vector<FoundRun> others) {
  RangeParts& parts = ranges_[range];
  const auto& row = file_.row(range);
  parts.has_base = file_.has_base(range);
  const bool lacks_run = std::ranges::count(parts.runs, nullptr, &FoundRun::folder) > 0;
  const auto may_count = [&](const FoundRun& other) {
    return is_database_older() || file_.may_have_old_manifest() || (lacks_run && other.run);
  };
  std::vector<RunPtr> opened;
  for (const FoundRun& one : parts.runs) {
    if (one.run) opened.push_back(one.run);
  }
  const bool follows_row =
      row && are_in_order(opened, row->flush_mark) && std::ranges::none_of(others, may_count);
  if (!follows_row || is_database_older() || !file_.has_current_row(range))
    find_keys_of_lost(range, others);
  if (follows_row) {
    for (const FoundRun& other : others) parts.unused.push_back(other.name);
    if (!parts.runs.empty() && parts.runs.front().run) {
      parts.last_commit = parts.runs.front().run->head().label.last_commit;
    }
    return;
  }
  const bool lacks_newest = !parts.runs.empty() && parts.runs.front().folder == nullptr;
  std::erase_if(parts.runs, [](const FoundRun& one) { return one.folder == nullptr; });
  parts.runs.insert(parts.runs.end(), others.begin(), others.end());
  parts.is_as_entered = false;
  order_by_labels(range);
  commits_ = std::max(commits_, parts.last_commit);
  parts.has_gap |= row && lacks_newest && parts.last_commit < row->flush_mark;
  // What stands for a missing run may be the work of an interrupted salvage, and a base may have
  // been merged into no run at all.
  parts.is_uncovered |= parts.has_gap || lacks_run || (!row && parts.has_base);
}

// What a key file says of the runs under it holds also if its own run was never entered, or was
// replaced: a run is written only from what is committed.
void RunFinder::find_keys_of_lost(RangeNumber range, std::span<const FoundRun> others) {
  RangeParts& parts = ranges_[range];
  std::map<RunName, FoundRun> all;
  for (const FoundRun& one : parts.runs) all.emplace(one.name, one);
  for (const FoundRun& one : others) all.emplace(one.name, one);
  for (const auto& [name, folder] : folder_of_) {
    if (!name.is_key_file || name.range != range || folder != &live_) continue;
    const RunName run{range, name.id};
    FoundRun& one = all.emplace(run, FoundRun{.name = run, .key_folder = folder}).first->second;
    if (one.run) continue;
    one.open_key_file();
    if (one.keys) parts.keys_of_lost.push_back(one.keys);
  }
}

// Runs without a label come last, and so count only for keys that no other one has.
void RunFinder::order_by_labels(RangeNumber range) {
  RangeParts& parts = ranges_[range];
  std::vector<FoundRun>& runs = parts.runs;
  for (FoundRun& one : runs) {
    if (!one.run) one.search();
  }
  std::ranges::sort(runs, std::greater(), [](const FoundRun& one) {
    const auto label = one.label();
    return std::tuple(label.has_value(), label.value_or(RunLabel{}).last_commit, one.name.id);
  });
  if (are_stray_) return;
  for (auto at = runs.begin(); at != runs.end(); ++at) {
    const RunLabel label = at->label().value_or(RunLabel{});
    parts.last_commit = std::max(parts.last_commit, label.last_commit);
    const auto inputs_end = std::find_if(at + 1, runs.end(), [&label](const FoundRun& older) {
      const auto its = older.label();
      return !its || (!label.is_oldest && its->last_commit < label.first_commit);
    });
    const bool replaces_base = label.is_oldest && parts.has_base;
    if (!at->label() ||
        ((inputs_end != at + 1 || replaces_base) && !at->is_entered && !is_whole(*at))) {
      parts.has_gap = true;
      continue;
    }
    if (replaces_base) parts.has_base = false;
    const auto under = runs.erase(at + 1, inputs_end);
    parts.has_gap |=
        under == runs.end()
            ? !label.is_oldest && (!parts.has_base || label.first_commit > 1)
            : under->label().value_or(RunLabel{}).last_commit + 1 != label.first_commit;
  }
}

// A power cut may have torn a run that was not entered yet, anywhere.
bool RunFinder::is_whole(const FoundRun& found) const {
  bool is_sound = found.run != nullptr;
  for (std::size_t part = 0; is_sound && part < parts_to_check(*found.run); ++part) {
    if (progress_) progress_();
    is_sound = false;
    reads_without_damage([&] { is_sound = check_part(*found.run, part).rotten.empty(); });
  }
  return is_sound;
}

}  // namespace parley::storage
