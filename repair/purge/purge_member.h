// PurgeMember: this node's part in purges. It keeps the numbers of the Fence on disk, carries out
// the steps that a driving node orders, and notices when its disk is from before a purge. A driver.
#pragma once

#include <memory>
#include <optional>

#include "repair/purge/purge_plan.h"
#include "repair/purge/purge_state.h"
#include "repair/purge/step_work.h"

namespace parley::repair {

class PurgeMember {
 public:
  PurgeMember(const PurgeWorld& world, const PurgeState& stored, std::function<void()> found_old);

  // Begins the step, or goes on with it. Refused: this member takes no part in that purge any more.
  Status heed(const PurgeOrder& order);
  // The fence and the horizon of any member hold for all.
  void hear(const runtime::PurgeNumbers& peer);
  void view_changed();
  PurgeReport report() const;
  bool has_kept_old_disk() const;

  // Set if the disk is old: the numbers that it has missed.
  const std::optional<runtime::PurgeNumbers>& missed() const { return missed_; }
  // Takes them, for the next start. `done` comes once that is durable.
  void take_missed(const OldDiskVerdict& verdict, std::function<void()> done);

 private:
  Status begin(const PurgeOrder& order);
  Status work_on(const PurgeOrder& order);
  bool fits(const PurgeOrder& order) const;
  void save();
  void on_saved(const PurgeState& saved);

  const PurgeWorld& world_;
  runtime::Fence& fence_;
  const std::function<void()> found_old_;
  PurgeState wanted_, durable_;
  bool is_saving_ = false;
  std::optional<runtime::PurgeNumbers> missed_;
  std::function<void()> took_missed_;
  PurgeOrder order_;  // the last one taken
  bool takes_part_ = false;
  std::unique_ptr<StepWork> work_;
  Instant step_begun_{};
  std::string waits_for_;
  std::uint64_t unsettled_ = 0;  // as the Sweeper counted when the second pass began
  runtime::Timer retry_;
  Lifetime alive_;
};

}  // namespace parley::repair
