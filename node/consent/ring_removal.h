// RingRemoval: removes members that are lost, when an operator says so here, or when another member
// has begun and this one is to go on. The driver of removal_steps.h.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "node/consent/takers.h"
#include "runtime/loop.h"

namespace parley::node {

struct RingRemovalWorld {
  runtime::Loop& loop;
  membership::Gossiper& gossiper;
  Takers& takers;
  Logger log;
};

class RingRemoval {
 public:
  using Heeded = std::function<void(Result<std::string>)>;

  explicit RingRemoval(const RingRemovalWorld& world) : world_(world), timer_(world_.loop) {}

  void view_changed();
  // TellRemoval, Remove, Recover or Keep. `done`: how far it is then, one line for people; empty:
  // none of them is being removed. A crash does not change it any more. May be called at once.
  void heed(const std::vector<NodeId>& lost, client::RingWord word, Heeded done);

 private:
  void look();
  void step(const membership::View& view);
  void answer(const std::vector<NodeId>& lost, Heeded done);
  void answer_when_agreed(const std::vector<NodeId>& lost, Instant from, Heeded done);
  std::string state(const std::vector<NodeId>& lost) const;

  const RingRemovalWorld world_;
  std::optional<Instant> asked_;  // when an operator last asked here
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::node
