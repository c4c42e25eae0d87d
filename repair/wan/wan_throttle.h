// WanThrottle: keeps all that this node's repair sends to other data centres within
// repair.max_wan_rate. Its callers bound what waits. A driver.
#pragma once

#include <deque>

#include "repair/world.h"

namespace parley::repair {

class WanThrottle {
 public:
  explicit WanThrottle(const RepairWorld& world);

  // Tasks run in order, each in a later turn, when the rate has caught up with what was charged.
  void run(runtime::Task task);
  void charge(std::size_t bytes);

 private:
  void run_next();

  const RepairWorld& world_;
  std::deque<runtime::Task> waiting_;
  Instant free_at_{};
  runtime::Timer timer_;
  Counter sent_;
};

}  // namespace parley::repair
