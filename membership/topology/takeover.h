// Takeover: tells from a series of polls (place_poll.h) whether a member is lost or only restarts.
// A decider, on the side of the empty node that has its name. The rule is in
// docs/internals/identity.md#names.
#pragma once

#include <optional>

#include "base/units.h"
#include "membership/identity/exclusion.h"
#include "membership/topology/place_poll.h"

namespace parley::membership {

class Takeover {
 public:
  // A member at another address has at least this long for a restart.
  static constexpr Duration kRestartGrace = 10s;
  // A new pod may run beside the one that it replaces, but not for longer than this.
  static constexpr Duration kMaxOverlap = 60s;

  // Polls are at least this far apart, since each asks all members.
  static constexpr Duration kMinPollPause = 1s;

  struct Options {
    std::optional<Endpoint> own_address;  // where nobody else can listen
    Duration timeout;                     // membership.takeover_timeout
    bool has_seat = false;  // so the other nodes of the member's machine are this node's own
    Exclusion::Kind seen = Exclusion::Kind::None;  // in earlier boots
  };
  explicit Takeover(Options options) : options_(std::move(options)), seen_(options_.seen) {}

  // Takes each finished poll. Its result is as that of PlacePoll::verdict().
  Result<Generation> on_poll(Instant now, const PlacePoll& poll);
  // None, Overlapped or Clone.
  Exclusion::Kind seen() const { return seen_; }

 private:
  Duration grace(const PlacePoll& poll) const;

  Options options_;
  Exclusion::Kind seen_;
  Duration said_up_for_{0};
  std::optional<Instant> first_seen_, free_since_;
  std::optional<Generation> first_boot_;
};

}  // namespace parley::membership
