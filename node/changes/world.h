// What the drivers of a layout's changes need of their node. They know no floor but membership, so
// they also run in its tests.
#pragma once

#include <functional>
#include <map>

#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "membership/layout/proposer.h"
#include "membership/layout/source.h"
#include "node/changes/failure_streak.h"

namespace parley::node {

// What a change asks about the data of this node.
class OwnData {
 public:
  virtual ~OwnData() = default;

  // These three mean what they do in repair::Repair.
  virtual std::map<NodeId, membership::Source> sources(bool hurry) = 0;
  virtual bool has_damage() const = 0;
  virtual bool hurry_cleanup() = 0;

  // The disk has no room for more copies.
  virtual bool is_full() const = 0;
  // This node keeps hints that it has to deliver before it leaves.
  virtual bool holds_hints(const membership::View& view) const = 0;
};

struct ChangeWorld {
  const membership::MembershipOptions& options;
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  membership::Gossiper& gossiper;
  OwnData& data;
  Logger log;
  std::function<void()> left;  // once: the others know, and this process has nothing more to do
  // What was dropped before this time may be erased.
  std::function<WallTime()> trash_limit = [] { return WallTime{}; };

  membership::ViewPtr view() const { return gossiper.view(); }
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
    world_.gossiper.layouts().propose({edit, kTimeout}, lifetime_.guard([this](const auto& chosen) {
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

}  // namespace parley::node
