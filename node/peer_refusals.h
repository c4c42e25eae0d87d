// PeerRefusals: which peers refuse this node because their secrets differ, and whether it should
// get no clients for that. Pure.
//
// A refusal is mutual, and does not say which end is wrong. A node takes the blame if more than
// half of the machines refuse it, or if some peer does and no other machine has accepted it since
// it began to use its secret. So a node that has been accepted stays ready beside a wrong one, even
// while all others are down. Silence is no refusal, so nodes that start together wait for nobody.
// Only this node's own dials count, which go to members and seeds, so a stranger cannot make it
// unready.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "membership/view.h"

namespace parley::node {

class PeerRefusals {
 public:
  static constexpr Duration kMaxAge = 10s;

  void on_refused(Instant now, const Endpoint& peer, std::string reason);
  // `is_in_cluster`: the peer is no newcomer, which may have the same wrong secret.
  void on_accepted(const Endpoint& peer, bool is_in_cluster);
  void expire(Instant now);

  bool empty() const { return refusals_.empty(); }
  // Empty: that peer does not refuse this node.
  std::string reason_of(const Endpoint& peer) const;
  std::optional<std::string> not_ready(const membership::View& view) const;

 private:
  struct Refusal {
    Instant at;
    std::string reason;
  };
  std::map<Endpoint, Refusal> refusals_;
  std::set<Endpoint> accepted_by_;  // at most one more than a machine has nodes
};

}  // namespace parley::node
