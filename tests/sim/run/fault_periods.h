// FaultPeriods: when the clocks and views of a run's nodes could affect a call. No reply names its
// coordinator, so a period holds for all keys. It covers the calls that began before its end.
//
// What one look finds counts until the next look, and each question looks once more. So a period
// may be too long, but never too short.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class FaultPeriods {
 public:
  explicit FaultPeriods(const Scene& scene) : scene_(scene) {}

  // To be called as time passes, and after each strike.
  void look();

  bool may_be_unlogged(Instant begun);
  bool may_lack_dc(Instant begun);
  bool may_refuse_stamp(Instant begun);
  bool may_be_dated(Instant begun, WallTime date);

 private:
  struct Condition {
    bool holds = false;
    Instant until = Instant::min();

    void set(bool holds_now, Instant now) {
      if (holds || holds_now) until = now;
      holds = holds_now;
    }
  };
  struct LastView {
    Instant seen{};
    bool is_old = false, lacks_dc = false;
  };
  void look_at_views();
  void look_at_clocks();
  bool has_stale_samples() const;

  const Scene& scene_;
  std::map<std::string, LastView> views_;  // by node; one that is down will start with it
  Condition old_release_, no_dc_, wrong_clock_, inexact_time_;
  std::set<std::string> once_wrong_;  // the nodes whose clocks have been wrong
  Duration max_lead_{};               // of the clocks at the last look
  WallTime max_shown_;                // by any clock so far
};

}  // namespace parley::sim
