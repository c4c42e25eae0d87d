// Purge: leads all members through the steps of purge_plan.h, when a purge is due or asked for, and
// settles what becomes of an old disk. The first serving member looks whether one is due. A driver.
#pragma once

#include "membership/peers.h"
#include "repair/purge/met_members.h"
#include "repair/purge/purge_member.h"
#include "repair/purge/purge_plan.h"

namespace parley::repair {

class Purge {
 public:
  using Surveyed = std::function<void(const PurgeSurvey&)>;

  Purge(PurgeWorld world, const PurgeState& stored);

  void view_changed() { member_.view_changed(); }
  // Asks the members that are up. `done` comes in a later turn.
  void survey(const membership::ViewPtr& view, Duration timeout, Surveyed done);
  // This node tries until all members have this horizon, or it stops.
  void ask_for(WallTime horizon);
  bool is_asked_for() const { return asked_for_.millis > 0; }

  // Such a node must not serve.
  bool has_old_disk() const { return member_.missed().has_value(); }
  const std::string& awaited_co_owner() const { return awaited_; }

 private:
  struct Round {
    membership::ViewPtr view;
    PurgeReports reports;
    std::optional<PurgeHoldup> refusal;
  };
  Result<PurgeReport> answer(const PurgeOrder& order);
  void ask_all(const membership::ViewPtr& view, const PurgeOrder& order, Duration timeout,
               std::function<void(const Round&)> done);
  void look_after(Duration pause);
  void look_later();
  void look();
  void on_surveyed(const Round& round);
  void on_step(const Round& round);
  void on_old_disk(const Round& round);
  void note_holdup(const std::optional<PurgeHoldup>& holdup);

  const PurgeWorld world_;
  PurgeMember member_;
  MetMembers met_{world_};
  PurgeOrder driven_;  // its id is 0 while this node drives none
  Instant step_begun_{};
  WallTime asked_for_{};
  std::string awaited_;  // the member whose word an old disk needs
  std::optional<PurgeHoldup> holdup_;
  Instant holdup_counted_{};
  Counter purges_;
  MetricFamily<Counter> held_up_;
  Gauge horizon_, kept_old_disk_;
  runtime::Timer timer_;  // pending, unless look() waits for a round
  membership::Peers peers_{world_.loop, world_.rpc};
  Lifetime alive_;
};

}  // namespace parley::repair
