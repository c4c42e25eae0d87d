// What the drivers of a layout's changes need of their node.
#pragma once

#include <functional>

#include "api/node/changes/failure_streak.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "membership/layout/proposer.h"
#include "repair/repair.h"
#include "replication/replication.h"

namespace parley::api {

struct ChangeWorld {
  const membership::MembershipOptions& options;
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  storage::Store& store;
  membership::Gossiper& gossiper;
  replication::Replication& replication;
  repair::Repair& repair;
  Logger log;
  std::function<void()> left;  // once: the others know, and this process has nothing more to do
  std::function<bool()> has_writes;  // that may still leave something on this disk

  // Null also while the cluster has no layout.
  membership::ViewPtr view() const {
    auto now = gossiper.view();
    return now != nullptr && now->layout != nullptr ? now : nullptr;
  }
};

// Proposes one step at a time that this node has found to be due. What it found holds for the stage
// of that view only. After a failure it is simply found again.
class StepProposer {
 public:
  explicit StepProposer(const ChangeWorld& world) : world_(world) {}

  void propose(const membership::View& view, std::function<void(membership::Layout&)> step) {
    if (std::exchange(is_busy_, true)) return;
    const auto edit = [stage = stage_id(*view.layout),
                       step = std::move(step)](membership::Layout& layout) -> Status {
      if (stage_id(layout) != stage) return Error{ErrorCode::WrongRing, "another step came first"};
      step(layout);
      return Done{};
    };
    world_.gossiper.layouts()->propose(
        {edit, kTimeout}, lifetime_.guard([this](const auto& chosen) {
          is_busy_ = false;
          const bool is_trouble = !chosen && chosen.error().code != ErrorCode::WrongRing;
          trouble_ = is_trouble ? chosen.error().message : "";
          if (streak_.should_warn(world_.loop.now(), is_trouble))
            world_.log.warn("layout.step_fails", {{"reason", trouble_}});
        }));
  }
  // Why the last step failed; empty if it did not.
  const std::string& trouble() const { return trouble_; }

 private:
  static constexpr Duration kTimeout = 15s;

  const ChangeWorld& world_;
  bool is_busy_ = false;
  std::string trouble_;
  FailureStreak streak_;
  Lifetime lifetime_;
};

}  // namespace parley::api
