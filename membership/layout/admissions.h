// Admissions: puts the nodes that ask this member into the layout, all that wait in one proposal.
#pragma once

#include <map>

#include "base/lifetime.h"
#include "membership/layout/proposer.h"
#include "membership/layout/ring_edits.h"
#include "membership/layout/world.h"

namespace parley::membership {

class Admissions {
 public:
  Admissions(const LayoutWorld& world, LayoutProposer& proposer);
  ~Admissions();

 private:
  struct Waiting {
    Applicant applicant;
    Instant deadline;
    runtime::Responder respond;
  };

  void serve(const runtime::RpcRequest& request, const runtime::Responder& respond);
  void propose();
  Status admit(Layout& layout) const;
  void answer(const Result<LayoutPtr>& chosen);

  const LayoutWorld& world_;
  LayoutProposer& proposer_;
  std::map<NodeId, Waiting> waiting_;  // a proposal is under way while there are any
  Lifetime lifetime_;
};

}  // namespace parley::membership
