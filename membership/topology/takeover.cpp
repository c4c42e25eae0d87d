#include "membership/topology/takeover.h"

#include <algorithm>

#include "base/option.h"

namespace parley::membership {

Result<Generation> Takeover::on_poll(Instant now, const PlacePoll& poll) {
  const std::optional<Generation> boot = poll.running_boot();
  const bool runs = boot || (!options_.has_seat && poll.machine_runs());
  if (runs) {
    if (!first_seen_) first_seen_ = now;
    if (!first_boot_) first_boot_ = boot;
    is_clone_ = is_clone_ || now - *first_seen_ > kMaxOverlap || (boot && boot != first_boot_);
  }
  if (runs || poll.is_seen_up()) free_since_.reset();
  const std::string member = poll.described(poll.member().node);
  if (is_clone_) {
    return Error{ErrorCode::NotReady, "its operator, as this empty node has run beside " + member +
                                          ", whose name it has (give it another --name, or if "
                                          "that member is lost, " +
                                          poll.way_out() + ")"};
  }
  if (runs) return poll.still_up();
  auto generation = poll.verdict();
  if (!generation) return generation;
  if (!free_since_) free_since_ = now;
  if (now - *free_since_ >= grace(poll)) return generation;
  return Error{ErrorCode::NotReady, member + " to stay down for " + duration_text(grace(poll)) +
                                        ", in case it only restarts (to skip that, " +
                                        poll.way_out() + ")"};
}

// The member cannot restart at an address at which this node listens.
Duration Takeover::grace(const PlacePoll& poll) const {
  if (has_seen_it_run()) return options_.timeout;
  if (poll.member().peer() == options_.self_at) return Duration{0};
  return std::min(options_.timeout, kRestartGrace);
}

}  // namespace parley::membership
