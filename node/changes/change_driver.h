// ChangeDriver: takes every kind of change through its steps, and empties the trash. The driver of
// membership/layout/change_progress.h.
//
// Any member may do that, and needs to know nothing but the layout, so none has to be elected and
// two at once do no harm. The first voter that is up does, and so does a node that is asked how far
// the change is.
#pragma once

#include <set>

#include "node/changes/own_part.h"
#include "runtime/rpc/open_calls.h"

namespace parley::node {

// How far a change is.
struct ChangeState {
  std::string text;                          // one line for people; empty if there is no change
  std::vector<std::string> full_disks = {};  // the addresses of those that it waits for
};

class ChangeDriver {
 public:
  ChangeDriver(const ChangeWorld& world, OwnPart& own);

  void view_changed();
  ChangeState state();

 private:
  void look();
  void enter_stage(const membership::View& view);
  void judge(const membership::ViewPtr& view);
  void ask(const membership::View& view);
  void step(const membership::View& view);
  void empty_trash(const membership::View& view);

  const ChangeWorld& world_;
  OwnPart& own_;
  Instant watched_until_{};

  // Of one stage.
  std::uint64_t stage_ = 0;
  Instant begun_{};
  std::vector<membership::MovedRange> ranges_;
  membership::ProgressReports reports_;
  std::set<NodeId> asked_;

  // Judging visits every range, so it is done only for another view or other reports.
  membership::ViewPtr judged_view_;
  membership::ProgressReports judged_reports_;
  std::string blocked_;
  membership::ChangeVerdict verdict_;

  StepProposer steps_;
  runtime::OpenCalls calls_;
  runtime::Timer timer_;
  Lifetime stage_lifetime_;
};

}  // namespace parley::node
