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
    const bool stays = now - *first_seen_ > kMaxOverlap || (boot && boot != first_boot_);
    seen_ = std::max(seen_, stays ? Exclusion::Kind::Clone : Exclusion::Kind::Overlapped);
  }
  // A firewall may hide the member, but no crash goes unnoticed by all others for so long.
  said_up_for_ = poll.is_up_for_all() ? said_up_for_ + kMinPollPause : Duration{0};
  if (said_up_for_ > kMaxOverlap && poll.member().peer() != options_.own_address)
    seen_ = Exclusion::Kind::Clone;
  if (runs || poll.is_seen_up()) free_since_.reset();
  const std::string member = poll.described(poll.member().node);
  if (seen_ == Exclusion::Kind::Clone) {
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
  if (seen_ == Exclusion::Kind::Overlapped) return options_.timeout;
  if (poll.member().peer() == options_.own_address) return Duration{0};
  return std::min(options_.timeout, kRestartGrace);
}

}  // namespace parley::membership
