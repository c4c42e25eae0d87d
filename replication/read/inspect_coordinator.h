// InspectOperation: the state of one key on each of its owners, and the hints kept for them.
// With tokens it fetches the copies, and judges them here.
#pragma once

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/hints/hint_search.h"
#include "replication/read/session_forecast.h"

namespace parley::replication {

// Unless all owners are reachable, sound and hold the same record, they have diverged. Pure.
bool has_diverged(const std::vector<InspectRow>& rows);

class InspectOperation {
 public:
  InspectOperation(Coordination& parts, InspectRequest request,
                   std::function<void(InspectReply)> reply, std::function<void()> ended);
  void start();

 private:
  void ask(std::size_t owner, const ReplicaPlan& plan);
  Result<LocalCopy> keep_copy(std::size_t owner, Result<ReadAnswer>&& answer);
  void forecast_levels();
  void on_row(std::size_t owner, const Result<InspectCopyReply>& copy);
  void one_ended();
  void answer(std::optional<Error> error);

  Coordination& parts_;
  const InspectRequest request_;
  membership::ViewPtr view_;
  std::vector<CausalContext> tokens_;
  KeyCopies copies_;  // only with tokens
  std::function<void(InspectReply)> reply_;
  std::function<void()> ended_;
  InspectReply result_;
  HintSearch search_;
  std::size_t waiting_ = 0;
  bool finished_ = false;
  runtime::Timer deadline_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
