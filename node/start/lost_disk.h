// LostDisk tells the operator if keys are lost although a rebuild has succeeded. An empty disk or
// an old copy can fetch only what some co-owner still has, so keys are lost if they have no other
// replica, or if all their replicas had to rebuild at the same time.
#pragma once

#include <set>

#include "base/lifetime.h"
#include "base/log.h"
#include "membership/view.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::node {

class LostDisk {
 public:
  LostDisk(runtime::Loop& loop, storage::Store& store, Logger log)
      : store_(store), log_(log), retry_(loop) {}

  // Saves that the next boot has to check. This one checks no more.
  void note();
  // The check is made with the first view after the rebuild, since earlier ones may be out of date.
  void on_view(const membership::View& view, bool is_rebuilding);

 private:
  void save_loss();
  void clear();

  storage::Store& store_;
  const Logger log_;
  std::set<NodeId> also_rebuilt_;
  std::set<storage::KeyspaceNumber> without_copy_;  // It is filled once a loss is found.
  bool is_noted_ = false;
  runtime::Timer retry_;
  Lifetime lifetime_;
};

}  // namespace parley::node
