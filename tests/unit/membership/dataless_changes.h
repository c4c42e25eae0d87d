// DatalessChanges: the product's driver of changes, for a node that has membership and no store.
// Nothing has to be copied, so each step is due as soon as the nodes concerned have saved the last.
#pragma once

#include <map>

#include "membership/peer_calls.h"
#include "node/changes/change_driver.h"
#include "runtime/rpc/handlers.h"

namespace parley::membership {

class DatalessChanges final : public MembershipObserver, private node::OwnData {
 public:
  // To be made before the gossiper starts, and destroyed before it.
  DatalessChanges(const MembershipOptions& options, runtime::Loop& loop, runtime::Rpc& rpc,
                  Gossiper& gossiper)
      : world_{options, loop, rpc, gossiper, *this, Logger(), [this] { has_left_ = true; }} {
    gossiper.observe(this);
    // A member tells every joiner that it has reached it.
    handlers_.serve(kPeerLinks, [](const std::vector<NodeId>&) { return std::vector<NodeId>(); });
  }

  // A real process would end now.
  bool has_left() const { return has_left_; }

  void view_changed(const ViewPtr&) override {
    own_.view_changed();
    driver_.view_changed();
  }
  void member_returned(const NodeId&) override {}

 private:
  std::map<NodeId, Source> sources(bool) override {
    std::map<NodeId, Source> all;
    const ViewPtr view = world_.view();
    for (const Member& member : view->members) {
      if (member.is_up()) all[member.record.node] = {member.record.serves};
    }
    return all;
  }
  bool has_damage() const override { return false; }
  bool hurry_cleanup() override { return false; }
  bool is_full() const override { return false; }
  bool holds_hints(const View&) const override { return false; }

  const node::ChangeWorld world_;
  node::OwnPart own_{world_};
  node::ChangeDriver driver_{world_, own_};
  runtime::Handlers handlers_{world_.rpc};
  bool has_left_ = false;
};

}  // namespace parley::membership
