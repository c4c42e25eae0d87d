// FaultPeriods: when the clocks and views of a run's nodes could affect a call. Each node has its
// own periods. They cover the calls that began before their end, if the node could take part.
//
// What one look finds counts until the next look, and each question looks once more. So a period
// may be too long, but never too short.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tests/sim/history/records.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class FaultPeriods {
 public:
  explicit FaultPeriods(const Scene& scene) : scene_(scene) {}

  // To be called as time passes, and after each fault.
  void look();

  bool may_lack_dc(const CallRoute& call);
  bool may_refuse_stamp(const CallRoute& call);
  bool may_be_dated(const CallRoute& call, WallTime date);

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
    bool lacks_dc = false;
  };
  struct NodeState {
    LastView view;  // a node that is down will start with it
    Condition no_dc, wrong_clock, inexact_clock, has_shown_future;
    Duration lead{};     // of its clock at the last look
    WallTime max_shown;  // by its clock so far
  };
  void look_at_views();
  void look_at_clocks();
  bool has_stale_samples(SimProcess& node) const;
  bool was_asked(const std::string& node, const CallRoute& call) const;
  bool takes_part(const std::string& node, const CallRoute& call) const;
  bool may_have_dated(const std::string& node, const std::string& key) const;

  const Scene& scene_;
  std::map<std::string, NodeState> nodes_;                 // by name
  std::map<std::string, std::set<std::string>> names_at_;  // the nodes that each address has had
  std::set<std::string> once_wrong_;                       // the nodes whose clocks have been wrong
};

}  // namespace parley::sim
