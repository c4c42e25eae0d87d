// KeyspacePlan: one change of a keyspace's levels over its attempts: what the members are asked to
// hold, when that is made again, and what may be said in the end. A decider.
//
// Why what was told ok stands until a later change of the same level: what a member holds of a
// level only grows (held_keyspace.h), by whatever way it comes, and a member counts for a change
// that holds the change's own version and level once that is durable. Two majorities share a
// member. It held the first change when that was told ok, so a second one that it counts for is not
// below it, and takes its place everywhere.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/units.h"
#include "membership/records/held_keyspace.h"

namespace parley::membership {

class KeyspacePlan {
 public:
  explicit KeyspacePlan(const KeyspaceChange& change) : change_(change) {}

  // Begins an attempt on top of what this node holds by now. `up` of the ring's `members` can be
  // asked, this node among them if it is one. Each of them must be asked to hold what is returned.
  // Nothing: it ended instead.
  std::optional<HeldKeyspace> begin(const HeldKeyspace& held, std::size_t members, std::size_t up);
  // The number of the attempt under way.
  unsigned attempt() const { return attempt_; }

  enum class Next : std::uint8_t {
    Wait,   // for another answer
    Again,  // begin() once more, after a pause by chance of up to pause_most()
    End,    // see ending()
  };
  // One that was asked in this attempt holds this, durably.
  Next holds(unsigned attempt, const HeldKeyspace& held);
  // It failed, or said nothing.
  Next fails(unsigned attempt);
  Duration pause_most() const;

  // Something outside ends it, such as its deadline.
  void end(ErrorCode code, std::string why);
  // Ok: a majority holds the change.
  const std::optional<Status>& ending() const { return ending_; }

 private:
  bool is_late(unsigned attempt) const { return ending_ || paused_ || attempt != attempt_; }
  Next count();

  const KeyspaceChange change_;
  std::optional<Status> ending_;
  unsigned attempt_ = 0;
  bool paused_ = false;  // before the next one: what else is answered to the last changes nothing
  // Of this attempt.
  HeldKeyspace record_;
  std::size_t needed_ = 0, taken_ = 0, open_ = 0;
};

}  // namespace parley::membership
