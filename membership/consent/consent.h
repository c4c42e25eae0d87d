// All members consent before one leaves, shifts or is removed, so that the ring changes in one way
// at a time: who has to, and whether they did. Pure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"
#include "membership/messages.h"
#include "membership/view.h"

namespace parley::membership {

// All others that own slots, but for those that are lost. No lost ones: this node is to change.
// Errors: what stands in the way, and what to do about it.
Result<std::vector<Endpoint>> who_must_consent(const View& view, const std::vector<NodeId>& lost);

// The other side: why a member does not even consider a request for its consent. `nodes` are all
// that it knows, also those that have left; no view: it has none yet.
std::optional<JoinGrantReply> objection_to(const JoinGrant& grant,
                                           const std::map<NodeId, NodeRecord>& nodes,
                                           const View* view);

// The first layout may be from a node that the others have removed without hearing of it.
inline bool may_send_first_layout(const NodeRecord& sender) { return !sender.ring.is_out(); }

// What they answered; all are asked at once, as none of them waits for another one.
class Consents {
 public:
  // Each consent ends by itself, `lease` after it was given.
  Consents(std::size_t members, Instant asked, Duration lease)
      : members_(members), good_until_(asked + lease / 2) {}

  void heard(const Endpoint& member, const Result<JoinGrantReply>& answer);
  bool complete() const { return heard_.size() == members_; }
  const std::vector<Endpoint>& heard_from() const { return heard_; }
  // Once complete: do all consent, and for long enough to begin now?
  Status outcome(Instant now) const;

 private:
  const std::size_t members_;
  const Instant good_until_;
  std::vector<Endpoint> heard_;
  Status refused_ = Done{};
};

}  // namespace parley::membership
