// OwnChange: this node leaves the cluster for good, or shifts on the ring, when its operator says
// so. The driver of Departure.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "node/consent/departure.h"
#include "node/consent/takers.h"
#include "replication/hints/hint_log.h"
#include "runtime/loop.h"

namespace parley::node {

struct OwnChangeWorld {
  runtime::Loop& loop;
  membership::Gossiper& gossiper;
  Takers& takers;
  replication::HintLog& hints;
  Logger log;
  std::function<bool()> has_writes;  // that may still leave something on this disk
  std::function<void()> left;  // once: the others know, and this process has nothing more to do
};

class OwnChange {
 public:
  using Heeded = std::function<void(Result<std::string>)>;

  explicit OwnChange(OwnChangeWorld world);

  // Goes on with what an earlier life began, or the one whose place this node took.
  void view_changed();
  // Tell, Leave, Stay, Shift or Undo. `done`: the state then, as in ChangeReply, when a crash does
  // not change it any more. May be called at once.
  void heed(const client::RingOrder& order, Heeded done);
  // False at the very end of a leave: a further hint would go with this node.
  bool keeps_hints() const { return !closed_; }
  // One line for people; empty: this node neither leaves nor shifts.
  std::string state() const;

 private:
  void begin(const client::RingOrder& order, Heeded done);
  void undo(Heeded done);
  void stay(Heeded done);
  void answer(Heeded done);
  void look();
  void step();
  void say_goodbye();
  bool holds_hints() const;
  bool is_heard() const;
  bool joins() const;
  bool leaves() const;
  bool shifts() const;

  const OwnChangeWorld world_;
  Departure departure_;
  bool closed_ = false;
  std::optional<Instant> left_at_;  // since when the record says so
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::node
