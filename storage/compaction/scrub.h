// The scrub reads all runs once in `storage.scrub_interval`, so that rot is found while other
// replicas still have the record. A pass takes the runs that were there when it began, in the order
// of their ids, and pauses after each part for that part's share of the interval. Its position is a
// named value, so restarts do not keep it from the later runs.
//
// A rotten value is reported as if a read had met it. Then its run is rewritten, which also removes
// rot that a newer entry hides. Any other damage ends the store, which is then salvaged.
// A driver; loop only.
#pragma once

#include <set>

#include "storage/compaction/compactor.h"
#include "storage/flush/flusher.h"
#include "storage/run/run_check.h"

namespace parley::storage {

class Scrub {
 public:
  static constexpr const char* kName = "scrub";

  // `position`: the named value kName, if there is one.
  Scrub(const StoreContext& context, Manifest& manifest, Flusher& flusher, Compactor& compactor,
        ReportRot report_rot, const std::optional<Bytes>& position);

  void stop();

 private:
  struct Position {
    std::uint64_t id = 0, part = 0;  // what comes next
    std::uint64_t last_id = 0;       // of this pass; 0: none has begun
  };

  void wake();
  RunPtr next_run() const;
  void begin_pass();
  void step();
  void checked(const RunName& name, const CheckedPart& part);
  void save();
  void repair();

  const StoreContext& context_;
  Manifest& manifest_;
  Flusher& flusher_;
  Compactor& compactor_;
  const ReportRot report_rot_;
  const Duration interval_;
  // Also the time before the first step, and between two savings of the position.
  const Duration max_pause_;

  Position position_;
  Instant saved_;
  bool is_awake_ = false;
  CheckedPart part_;                      // belongs to the job while one runs
  std::set<RunName> reported_, flushed_;  // runs with rot, on their way to the compactor
  runtime::Timer timer_, repair_timer_;
  Counter bytes_, passes_, rotten_;
  JobQueue jobs_;
};

}  // namespace parley::storage
