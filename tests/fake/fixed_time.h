// Times for the tests of deciders, from a Timekeeper whose members say what the test sets.
#pragma once

#include "replication/time/timekeeper.h"
#include "tests/fake/fake_world.h"

namespace parley::fake {

struct FixedClocks {
  World world;
  replication::ReplicationOptions options;
  runtime::PurgeNumbers purge;
  membership::ClusterTime agreed;
  std::optional<Error> trouble;
  std::vector<membership::ClockComparison> comparisons;  // which the test has to end
  replication::Timekeeper keeper{world.node("clock").loop(),
                                 options,
                                 purge,
                                 {[this] { return agreed; }, [this] { return trouble; },
                                  [this](membership::ClockComparison one) {
                                    comparisons.push_back(std::move(one));
                                    return true;
                                  }}};
};

inline replication::Time fresh_time(WallTime now, WallTime mark = {}) {
  static FixedClocks clocks;
  clocks.agreed.now = now;
  clocks.purge.mark = mark;
  return clocks.keeper.now();
}

}  // namespace parley::fake
