// Which files make up each range of a closed directory. Throws SqliteError.
//
// As a rule the manifest says so, and only heads are read. Where its row is lost or may be out of
// date, the labels of the files do: each run begins at the commit behind the last one of the run
// under it, and the output of a compaction stands for its inputs once it has proved to be whole.
#pragma once

#include "storage/run/key_file.h"
#include "storage/run/run_remains.h"
#include "storage/salvage/data_files.h"
#include "storage/salvage/file_reader.h"

namespace parley::storage {

struct FoundRun {
  RunName name;
  RunFiles* folder = nullptr;  // nullptr: the file is missing, or is not the one that was entered
  bool is_entered = false;
  RunPtr run = nullptr;                           // nullptr: its head cannot be read
  std::shared_ptr<RunRemains> remains = nullptr;  // once damage was met
  RunFiles* key_folder = nullptr;
  std::optional<std::uint64_t> key_file_checksum = std::nullopt;  // as in RunInfo, if it is known
  std::shared_ptr<KeyFile> keys = nullptr;  // of a bad run, if its head can be read

  bool is_bad() const { return run == nullptr || remains != nullptr; }
  // It reads the whole file, once.
  void search();
  void open_key_file();
  std::optional<RunLabel> label() const;
  // Whether an entry of this key may be among those that are known to be lost.
  bool may_have_lost(const KeyView& key) const;
  // Whether it had an entry that hid an older record of this key. nullopt: nothing tells.
  std::optional<bool> hides(const KeyView& key) const;
};

struct RangeParts {
  std::vector<FoundRun> runs;   // from new to old
  std::vector<RunName> unused;  // runs that are not entered, and do not count
  // Where labels decide: the key files of the runs that are missing or have no head.
  std::vector<std::shared_ptr<KeyFile>> keys_of_lost;
  bool has_base = false;          // as in FileReader, unless a run has replaced it
  std::uint64_t last_commit = 0;  // of the runs
  bool is_as_entered = true;
  bool has_gap = false;         // the runs do not fit together
  bool is_uncovered = false;    // any of its records may be
  bool has_superseded = false;  // as a RangeReader has found

  bool is_damaged() const {
    return has_gap || !keys_of_lost.empty() || std::ranges::any_of(runs, &FoundRun::is_bad);
  }
};

class RunFinder {
 public:
  RunFinder(const DataFiles& files, FileReader& file, std::function<void()> progress);

  RangeParts& parts(RangeNumber range) { return ranges_[range]; }
  // The runs have commits of which parley.db knows nothing.
  bool is_database_older() const { return commits_ > file_.commits(); }
  std::uint64_t commits() const { return commits_; }
  std::uint64_t file_bytes() const { return file_bytes_; }

  // The folder has only stray runs. They need not fit together, and none replaces another.
  bool are_stray() const { return are_stray_; }

  RunFiles& live() { return live_; }
  RunFiles& staged() { return staged_; }
  RunName new_name(RangeNumber range) { return {range, next_id_++}; }
  std::uint64_t next_id() const { return next_id_; }

 private:
  FoundRun open(const RunName& name, const RunInfo* entered);
  void choose(RangeNumber range, std::vector<FoundRun> others);
  void find_keys_of_lost(RangeNumber range, std::span<const FoundRun> others);
  void order_by_labels(RangeNumber range);
  bool may_lack_newest(RangeNumber range) const;
  bool is_whole(const FoundRun& found) const;

  FileReader& file_;
  const std::function<void()> progress_;
  const bool are_stray_;
  // A power cut may have left an entered run in any of them.
  RunFiles live_, staged_, damaged_;
  std::map<RunName, RunFiles*> folder_of_;
  std::array<RangeParts, kRanges> ranges_;
  std::uint64_t commits_, next_id_ = 1, file_bytes_ = 0;
};

}  // namespace parley::storage
