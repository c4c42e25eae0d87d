// Takeover: tells from a series of polls (place_poll.h) whether a member is lost or only restarts.
// A decider, on the side of the empty node that has its name. The rule is in
// docs/internals/identity.md#names.
#pragma once

#include <optional>

#include "base/units.h"
#include "membership/topology/place_poll.h"

namespace parley::membership {

class Takeover {
 public:
  // A member at another address has at least this long for a restart.
  static constexpr Duration kRestartGrace = 10s;
  // A new pod may run beside the one that it replaces, but not for longer than this.
  static constexpr Duration kMaxOverlap = 60s;

  struct Options {
    Endpoint self_at;
    Duration timeout;       // membership.takeover_timeout
    bool has_seat = false;  // so the other nodes of the member's machine are this node's own
    bool is_clone = false;  // an earlier boot has seen the member run
  };
  explicit Takeover(Options options) : options_(std::move(options)), is_clone_(options_.is_clone) {}

  // Takes each finished poll. Its result is as that of PlacePoll::verdict().
  Result<Generation> on_poll(Instant now, const PlacePoll& poll);
  bool has_seen_it_run() const { return first_seen_.has_value(); }

 private:
  Duration grace(const PlacePoll& poll) const;

  Options options_;
  bool is_clone_;
  std::optional<Instant> first_seen_, free_since_;
  std::optional<Generation> first_boot_;
};

}  // namespace parley::membership
