// NameClaim: proposes that the layout give this member the name that it was started with
// (layout/names.h). The node serves meanwhile, since a restart must not need a majority. Without
// --name it proposes nothing, and the member keeps the name that it has.
#pragma once

#include "membership/driver/recent_lines.h"
#include "membership/driver/view_publisher.h"
#include "membership/layout/proposer.h"

namespace parley::membership {

class NameClaim final : public MembershipObserver {
 public:
  NameClaim(const GossipWorld& world, ViewPublisher& views, LayoutProposer& layouts);

  void view_changed(const ViewPtr&) override { claim(); }
  void member_returned(const NodeId&) override {}

 private:
  void claim();
  void log_taken(const View& view);

  const GossipWorld& world_;
  const ViewPublisher& views_;
  LayoutProposer& layouts_;

  bool is_busy_ = false;  // with a proposal, or with the pause after it
  RecentLines logged_;
  runtime::Timer pause_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
