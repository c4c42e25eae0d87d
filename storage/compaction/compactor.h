// Runs the compactions that compaction_policy.h chooses. Each writes one run on a background
// thread, and then has the manifest put it in the place of its inputs. Until then nothing has
// changed, so a crash, a stop or a full disk costs only the work. The compactor also tells the disk
// budget how much room to keep. A driver; loop only.
#pragma once

#include <array>
#include <functional>
#include <set>

#include "storage/compaction/ballast.h"
#include "storage/compaction/compaction_policy.h"
#include "storage/disk/disk_room.h"
#include "storage/manifest/manifest.h"
#include "storage/run/run_merge.h"

namespace parley::storage {

// Told on the loop of a value that has rotted, with the digest of its entry.
using ReportRot = std::function<void(const RecordKey&, std::uint64_t digest)>;

class Compactor {
 public:
  // The constructor calls none of the functions.
  Compactor(const StoreContext& context, Manifest& manifest, DiskRoom& room, Ballast& ballast,
            std::function<DiskBudget()> budget, ReportRot report_rot);
  ~Compactor();

  void set_idle(bool is_idle);
  // Replaces a run that has rot, unless it is gone already.
  void rewrite(const RunName& name);
  // Has the present runs of a range merged. RangeShape::is_requested holds until they are.
  void request(RangeNumber range);
  // A page of a partition has read these runs, which are in order from new to old.
  void count_seeks(std::span<const RunName> runs);
  void stop();

  std::span<const RangeShape> shapes() const { return shapes_; }
  // Nothing runs, and what is due does not fit on the disk.
  bool waits_for_room() const { return waits_for_room_; }
  double debt() const { return debt_; }  // as in write_rate.h

 private:
  struct Running;
  class Merge;

  void measure(RangeNumber range);
  std::uint64_t garbage_bytes() const;
  // Begins what is due, in a later turn.
  void check_soon();
  void check();
  std::vector<Compaction> progress() const;
  void watch_room(const std::optional<Compaction>& lacks_room);
  void begin(const Compaction& compaction);
  void install(Running& running);
  void end(Running& running, const Status& status);

  const StoreContext& context_;
  Manifest& manifest_;
  DiskRoom& room_;
  Ballast& ballast_;
  const std::function<DiskBudget()> budget_;
  const ReportRot report_rot_;
  const std::size_t threads_;
  const std::uint64_t journal_bytes_;

  std::array<RangeShape, kRanges> shapes_;
  std::set<RunName> rotten_;
  std::array<std::optional<std::uint64_t>, kRanges> requested_to_;  // a commit
  std::vector<std::unique_ptr<Running>> running_;
  // After a full disk that the budget did not foresee, such as a quota.
  std::uint64_t max_file_bytes_ = 0;
  Instant limited_until_ = Instant::min();
  std::array<bool, kRanges> has_failed_{};
  std::uint64_t waiting_bytes_ = 0;  // both as last chosen
  double debt_ = 0;
  std::uint64_t seeks_ = 0;
  bool waits_for_room_ = false;
  bool is_idle_ = false, is_check_posted_ = false, has_warned_ = false, is_stopped_ = false;
  runtime::Timer timer_;
  Counter compactions_, compacted_bytes_;
  Gauge running_gauge_, garbage_gauge_;
  JobQueue jobs_;
};

}  // namespace parley::storage
