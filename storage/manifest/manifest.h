// The manifest says which runs each range has. A range changes only through commit(): its new row
// becomes durable, then its snapshot is replaced, and the files that have left it are deleted when
// their last reader has let go. A crash in between leaves only orphans, which
// the next start deletes. Loop only.
#pragma once

#include <array>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "storage/job_queue.h"
#include "storage/manifest/orphans.h"
#include "storage/manifest/range_state.h"

namespace parley::storage {

class Manifest {
 public:
  using Edit = std::function<void(RangeState&)>;

  Manifest(const StoreContext& context, RunFiles& files, std::vector<RangeSnapshot> ranges,
           std::uint64_t next_run_id, ReplacedRuns replaced);
  ~Manifest() { stop(); }

  const RangeSnapshot& snapshot(RangeNumber range) const { return ranges_[range]; }
  RunFiles& files() const { return files_; }
  RunName new_run_name(RangeNumber range) { return {range, next_run_id_++}; }

  // The edits of a range take turns, and each is given a copy of the state that the one before it
  // has left. Runs that it adds must be durable. `due_from` need not be tidied up.
  // `done` comes right after the snapshot was replaced, and may be empty. After DiskFull, the only
  // error, nothing has changed and the added runs are deleted.
  void commit(RangeNumber range, Edit edit, Completion<Done> done);
  // Listeners are told of each commit after its `done`.
  void on_changed(std::function<void(RangeNumber)> listener) {
    changed_.push_back(std::move(listener));
  }
  void on_file_deleted(std::function<void()> listener) { deleted_.push_back(std::move(listener)); }
  // Files that leave the manifest meanwhile stay until then, so that they can be linked.
  void hold_deletions(bool holds);
  bool holds_deletions() const { return held_.has_value(); }
  // No snapshot changes after it, and nobody is told anything.
  void stop();

  std::size_t run_count() const { return run_count_; }
  std::uint64_t entered_bytes() const { return entered_bytes_; }
  // Of the files that are no longer entered, and not yet deleted.
  std::uint64_t discarded_bytes() const { return discarded_bytes_; }

 private:
  struct Waiting {
    Edit edit;
    Completion<Done> done;
    RangeSnapshot edited = nullptr;  // once it is with the writer
  };

  void write_next(RangeNumber range);
  // False: no run leaves.
  bool note_replaced(const RangeState& before, const RangeState& after);
  void written(RangeNumber range, const Status& status);
  void discard_runs(const RangeState& dropped, const RangeState& kept);
  void delete_file(const RunName& name, std::uint64_t bytes);

  const StoreContext& context_;
  RunFiles& files_;
  std::vector<RangeSnapshot> ranges_;
  std::array<std::list<Waiting>, kRanges> waiting_;
  std::uint64_t next_run_id_;
  ReplacedRuns replaced_;
  // Those of them that are deleted, each with `next_run_id_` as it was then.
  std::map<std::uint64_t, std::uint64_t> deleted_at_;
  std::size_t run_count_ = 0;
  std::uint64_t entered_bytes_ = 0, discarded_bytes_ = 0;
  std::vector<std::function<void(RangeNumber)>> changed_;
  std::vector<std::function<void()>> deleted_;
  std::optional<std::vector<std::pair<RunName, std::uint64_t>>> held_;  // with their bytes
  bool is_stopped_ = false;
  JobQueue deletions_;
};

}  // namespace parley::storage
