// WaitingJoiners: the nodes that ask this member to let them join and have to wait, in their own
// words. A decider.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/units.h"
#include "membership/messages.h"

namespace parley::membership {

struct WaitingJoiner {
  NodeId node;
  Endpoint at;            // where peers reach it
  std::string waits_for;  // as its own log says it
  std::string name = {};
  NodeId claims = {};  // the member elsewhere whose name it has; nil: none
  bool operator==(const WaitingJoiner&) const = default;
};

class WaitingJoiners {
 public:
  // `retry`: the pause between two attempts of a joiner.
  explicit WaitingJoiners(Duration retry);

  // Only some of a joiner's questions tell what it `claims`.
  void heard(Instant now, const JoinAsk& ask, const NodeId& claims = {});
  // Those that have asked lately, sorted by address.
  std::vector<WaitingJoiner> list(Instant now) const;

 private:
  struct Heard {
    Instant at{};
    NodeId node;
    std::string waits_for, name;
    NodeId claims;
    Instant claimed_at{};
  };
  bool is_late(Instant now, const Heard& heard) const { return now - heard.at > kept_for_; }

  const Duration kept_for_;
  std::map<Endpoint, Heard> joiners_;  // one that begins anew has another id there
};

}  // namespace parley::membership
