// ConsentEntry: the steps that a node takes between copying and serving in a cluster without a
// layout, as Arrival decides. Under a layout there are none: on_copied() calls `end` at once.
#pragma once

#include <functional>
#include <string>

#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "runtime/loop.h"

namespace parley::node {

struct ConsentEntryWorld {
  runtime::Loop& loop;
  membership::Gossiper& gossiper;
  NodeId self;
  Logger log;
  std::function<void()> await_copies;  // on_copied() follows
  std::function<void()> end;           // the node may serve
  std::function<std::string()> state;  // one line for people
};

class ConsentEntry {
 public:
  explicit ConsentEntry(ConsentEntryWorld world)
      : world_(std::move(world)), ring_timer_(world_.loop) {}

  // The node has all that its co-owners had when the present step began.
  void on_copied() { advance(true); }
  // The node stops: the owners of before count again.
  void stop();

 private:
  void advance(bool has_all);
  void look_again(bool has_all);
  void enter();
  void step_back();
  void end();

  const ConsentEntryWorld world_;
  bool has_ended_ = false, stopping_ = false;
  runtime::Timer ring_timer_;
};

}  // namespace parley::node
