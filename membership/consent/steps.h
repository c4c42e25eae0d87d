// ConsentSteps: the steps by which a node changes the ring of a cluster that has no layout yet.
#pragma once

#include <functional>
#include <vector>

#include "base/result.h"
#include "ring/shift.h"

namespace parley::membership {

class ConsentSteps {
 public:
  virtual ~ConsentSteps() = default;

  // A node that joins a cluster with data is first Joining, then Entering (ring/ring.h). With
  // enter_ring() it owns its slots, beside those who serve them; with step_back() no more.
  virtual void enter_ring() = 0;
  virtual void step_back() = 0;
  // A node that leaves for good is first Leaving, with the consent of all members; with hand_over()
  // Emptying, which step_back() undoes; and with end_change() Left. One that joins has nothing to
  // hand over, and is Left at once. `done`: may be called at once. Errors: NotReady and Unavailable
  // (try again), Refused.
  virtual void leave_ring(std::function<void(const Status&)> done) = 0;
  // The same of one that serves on with another stand: Shifting, Shifted, and Normal or, if it goes
  // further, Shifting again. Refused too if it has what is wished.
  virtual void shift_on_ring(const ring::ShiftWish& wish,
                             std::function<void(const Status&)> done) = 0;
  virtual void hand_over() = 0;
  virtual void end_change() = 0;
  // Back to where it was before all that.
  virtual void stay_on_ring() = 0;
  // Not once the others have all that it had.
  virtual bool may_stay() const = 0;
  // `done`: a crash undoes none of these steps that were taken so far. May be called at once.
  virtual void when_saved(std::function<void()> done) = 0;
  // Not after end_change(), also in a later life: somebody may have heard that the step is over.
  virtual bool may_step_back() const = 0;
  // Other members, which are down and will not come back, leave for good: with the consent of all
  // others they are Removing. `vouched`: the operator knows that they are lost and not cut off, and
  // the others need be no majority. `done`: may be called at once. Errors as above.
  virtual void remove_members(const std::vector<NodeId>& lost, bool vouched,
                              std::function<void(const Status&)> done) = 0;
  // Of one that is being removed: Dropped and then Removed, or Normal, which Dropped rules out.
  virtual void go_on_removing(const NodeId& node, ring::RingStatus status) = 0;
};

}  // namespace parley::membership
