// Moves the old table into runs while the store serves. After the startup scan it takes one range
// at a time, the smallest first:
//
// 1. The range is flushed, since journal entries of earlier formats do not say what they replace.
// 2. A compaction *drains* it, if migration_room.h allows: it merges its runs with its old rows.
// 3. When their last reader has let go, the rows are deleted, in steps with pauses for the clients.
//
// Then the old tables are dropped, and a file that cannot shrink is written anew. The manifest and
// the file's schema say what is left, so a crash or a full disk costs only the step that it hits.
// A store without an old table has nothing to do here. A driver; loop only.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "storage/flush/flusher.h"
#include "storage/old_table/old_table.h"
#include "storage/old_table/startup_scan.h"

namespace parley::storage {

class Migration {
 public:
  struct World {
    Manifest& manifest;
    const Memtable& memtable;
    Flusher& flusher;
    Inventory& inventory;
    std::function<DiskBudget()> budget;
    std::function<void()> wake_compactor;
    std::function<bool()> is_draining;
  };
  // Before any update or flush. It scans for up to `startup_scan_wait`, and throws SqliteError.
  // `table` may be none.
  Migration(const StoreContext& context, World world, std::shared_ptr<OldTable> table,
            bool can_shrink);

  void stop();
  bool holds_data() const { return holds_data_; }
  bool needs_room() const { return table_ != nullptr || lacking_bytes_ > 0; }
  bool is_surveyed() const { return scanned_share_ == 1; }
  // As in Store, for the ranges that needed the old table at the start.
  void when_surveyed(const std::function<void()>& done);
  std::vector<SlotDigest> take_sums(KeyspaceNumber keyspace);
  // As Compactor::DrainBytes.
  std::optional<std::uint64_t> drain_bytes(RangeNumber range) const;

 private:
  void begin_scan();
  void scan_later();
  bool take_scanned();

  void skip_empty_ranges();
  void advance();
  void advance_after(Duration pause);
  void drain_or_make_room(RangeNumber range);
  bool is_flushed(RangeNumber range) const;
  void delete_rows(RangeNumber range);
  void drop_tables();
  void shrink_file();
  std::optional<RangeNumber> smallest_with(OldRows rows) const;
  std::int64_t max_run_bytes(RangeNumber range) const;
  MigrationRoom room_for(RangeNumber range) const;
  void set_lacking(std::int64_t bytes);

  // These try again until there is room. Nothing else advances before `then` is called.
  void write(WriterTask task, const std::function<void()>& then);
  void truncate_files(const std::function<void()>& then);
  template <typename Steps>
  void write_steps(Steps steps, const std::function<void(const Steps&)>& then);

  const StoreContext& context_;
  const World world_;
  std::shared_ptr<OldTable> table_;  // until it is dropped
  bool can_shrink_, holds_data_ = false, is_stopped_ = false;

  StartupScan scan_;  // the job's, while there is one
  const Instant begun_;
  double scanned_share_ = 1;
  std::vector<std::function<void()>> waiting_;

  std::array<std::weak_ptr<const OldRange>, kRanges> readers_;
  std::array<std::uint64_t, kRanges> first_marks_{};  // the flush marks at the start
  std::optional<RangeNumber> draining_;               // it waits for its flush or its compaction
  std::int64_t estimated_ = 0, written_ = 0;          // as in MigrationRoom
  std::int64_t gap_bytes_ = 0;                        // that a BlobPacking may free
  bool is_truncated_ = false;                         // a checkpoint has cut the files to size
  std::int64_t lacking_bytes_ = 0;
  Duration shrink_pause_ = 1s;

  runtime::Timer timer_;
  Gauge migrating_, ranges_left_, lacking_, scanned_;
  JobQueue jobs_;
};

}  // namespace parley::storage
