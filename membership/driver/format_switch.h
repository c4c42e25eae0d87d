// FormatSwitch: proposes that the cluster use the newest formats that all its members allow.
//
// No node can go back to an earlier release after that, so it is not enough that all records have
// the feature: a record may be from before its node went back. Every member must also be up, and
// have reported the digest of these very records. It then still ran its upgraded boot when all
// others had begun theirs. The digest covers the layout too, and the edit applies to no other, so
// an older node cannot join in between. Only the oldest formats need none of that, since they are
// in use whatever the layout says.
#pragma once

#include <optional>

#include "membership/driver/view_publisher.h"
#include "membership/layout/proposer.h"

namespace parley::membership {

class FormatSwitch final : public MembershipObserver {
 public:
  FormatSwitch(const GossipWorld& world, ViewPublisher& views, LayoutProposer& layouts);

  void view_changed(const ViewPtr&) override { schedule(); }
  void member_returned(const NodeId&) override {}

 private:
  // The release whose formats can come on, if the members agree on the present records.
  std::optional<Release> due() const;
  void schedule();
  void propose(Release formats);

  const GossipWorld& world_;
  const ViewPublisher& views_;
  LayoutProposer& layouts_;

  bool is_proposing_ = false;
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
