// Admissions: puts the nodes that ask this member into the layout, all that wait in one proposal.
// The nodes of a machine wait for each other first, at its first node.
#pragma once

#include <map>

#include "base/lifetime.h"
#include "membership/layout/gathering.h"
#include "membership/layout/layout_codec.h"
#include "membership/layout/proposer.h"
#include "membership/layout/world.h"
#include "runtime/rpc/handlers.h"

namespace parley::membership {

class Admissions {
 public:
  // Whether this member's machine has room for these further nodes.
  using CheckGrowth = std::function<Status(const Layout&, const std::vector<Applicant>&)>;

  Admissions(const LayoutWorld& world, LayoutProposer& proposer, Gathering gathering,
             CheckGrowth check_growth);

  // The further nodes of this node's machine that are to join now. NotReady: it waits for more.
  Result<std::vector<Applicant>> gather(const Layout& layout);

 private:
  struct Waiting {
    NodeRecord record;
    std::vector<Applicant> group;  // it and those that join with it
    Instant deadline;
    std::function<void(Status)> respond;
  };

  void serve(const runtime::RpcRequest& request, const JoinRequest& join,
             const std::function<void(Status)>& respond);
  void propose();
  Status admit(Layout& layout) const;
  void answer(const Result<LayoutPtr>& chosen);

  const LayoutWorld& world_;
  LayoutProposer& proposer_;
  Gathering gathering_;
  const CheckGrowth check_growth_;
  std::size_t logged_missing_ = 0;
  std::map<NodeId, Waiting> waiting_;  // a proposal is under way while there are any
  runtime::Handlers handlers_{world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::membership
