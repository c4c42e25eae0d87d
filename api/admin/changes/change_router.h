// ChangeRouter: forwards an operator's order to the node that is to leave, move or stay, and
// replies with the plan of that change and its progress. Orders about nodes that are lost are
// carried out by the local node. A driver; loop thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/admin/changes/change_plan.h"
#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "membership/view.h"
#include "runtime/rpc/open_calls.h"

namespace parley::api {

// What this node does and knows itself.
struct RingWorld {
  // This gets the state of the change, as one line for people.
  using Executed = std::function<void(Result<std::string>)>;
  std::function<void(const RingOrder&, Executed)> execute = nullptr;
  std::function<void(const std::vector<NodeId>& lost, RingWord, Executed)> execute_for_lost =
      nullptr;
  std::function<PeerTaken()> taken = nullptr;
  std::function<std::vector<PeerRingEvent>()> events = nullptr;
  // Of the change under way, as its driver sees it. Empty if there is none.
  std::function<std::string()> state = [] { return std::string(); };
};

class ChangeRouter {
 public:
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    std::function<std::uint64_t()> bytes_on_disk;
    RingWorld ring;
  };
  using Done = std::function<void(Result<client::RingPlan>)>;

  explicit ChangeRouter(World world) : world_(std::move(world)) {}

  // `done` comes once, and never inside the call, unless this object is destroyed first.
  void submit(const membership::ViewPtr& view, const RingOrder& order, Duration timeout, Done done);

 private:
  // This is an order with the nodes that it concerns, and what they have answered.
  struct Request {
    membership::ViewPtr view;
    RingOrder order;
    std::vector<NodeId> nodes;
    Result<std::string> state = std::string();
    std::uint64_t bytes = 0;
  };

  // Returns the nodes that the order concerns, or the reason why they cannot take it.
  static Result<std::vector<NodeId>> find_nodes(const membership::View& view,
                                                const RingOrder& order);
  client::RingPlan plan_of(const Request& request);
  Result<client::RingPlan> reply_to(const Request& request);

  const World world_;
  ChangePlanner planner_;
  runtime::OpenCalls calls_{world_.loop, world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::api
