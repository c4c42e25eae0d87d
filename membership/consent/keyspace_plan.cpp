#include "membership/consent/keyspace_plan.h"

#include <utility>

namespace parley::membership {
namespace {

// A change of the same level made elsewhere a moment ago takes one more; several at one moment take
// turns by chance.
constexpr unsigned kAttemptsMost = 8;
constexpr Duration kPause = 20ms;  // before the second; more before each further one

}  // namespace

std::optional<HeldKeyspace> KeyspacePlan::begin(const HeldKeyspace& held, std::size_t members,
                                                std::size_t up) {
  needed_ = members / 2 + 1;
  if (up < needed_) {
    end(ErrorCode::Unavailable, std::to_string(up) + " of the ring's members are up, " +
                                    std::to_string(needed_) + " are needed");
  }
  if (ending_) return std::nullopt;
  record_ = with_change(held, change_);
  taken_ = 0;
  open_ = up;
  paused_ = false;
  ++attempt_;
  return record_;
}

// Where it is not our change, that is made again over what we have heard by then: at once, before a
// majority may have taken this one, for others that are silent could keep us waiting for it.
KeyspacePlan::Next KeyspacePlan::holds(unsigned attempt, const HeldKeyspace& held) {
  if (is_late(attempt)) return Next::Wait;
  if (stands(record_, change_, held)) {
    ++taken_;
    return count();
  }
  if (attempt_ >= kAttemptsMost) {
    end(ErrorCode::Unknown, "others change the keyspace at the same time");
    return Next::End;
  }
  paused_ = true;
  return Next::Again;
}

KeyspacePlan::Next KeyspacePlan::fails(unsigned attempt) {
  return is_late(attempt) ? Next::Wait : count();
}

KeyspacePlan::Next KeyspacePlan::count() {
  --open_;
  // Ours has what was told ok before by now: some member of this majority held it, and said so.
  if (taken_ >= needed_) {
    ending_ = Done{};
    return Next::End;
  }
  if (taken_ + open_ >= needed_) return Next::Wait;
  end(ErrorCode::Unknown,
      std::to_string(taken_) + " of " + std::to_string(needed_) + " members stored the keyspace");
  return Next::End;
}

Duration KeyspacePlan::pause_most() const { return attempt_ * kPause; }

// As soon as something was sent it may prevail, whatever happened since.
void KeyspacePlan::end(ErrorCode code, std::string why) {
  if (!ending_) ending_ = Error{attempt_ == 0 ? code : ErrorCode::Unknown, std::move(why)};
}

}  // namespace parley::membership
