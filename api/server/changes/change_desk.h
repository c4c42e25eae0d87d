// ChangeDesk: brings an operator's word to the node that is to leave the cluster, to shift or to
// stay, and tells what that means and how far it is. What is said of nodes that are lost this node
// heeds itself. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/schema/peer_admin.h"
#include "api/server/changes/change_plan.h"
#include "base/lifetime.h"
#include "membership/view.h"
#include "runtime/loop.h"
#include "runtime/rpc/rpc.h"

namespace parley::api {

// What this node does and knows itself.
struct RingWorld {
  using Heeded = std::function<void(Result<std::string>)>;  // the state, as in ChangeReply
  std::function<void(const RingOrder&, Heeded)> heed = nullptr;
  std::function<void(const std::vector<NodeId>& lost, RingWord, Heeded)> heed_lost = nullptr;
  std::function<PeerTaken()> taken = nullptr;
  std::function<std::vector<PeerRingEvent>()> events = nullptr;
  // Of the change of a layout, as its driver sees it. Empty if there is none.
  std::function<std::string()> state = [] { return std::string(); };
};

struct ChangeDeskWorld {
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  std::function<std::uint64_t()> bytes_on_disk;  // here
  RingWorld ring;
};

class ChangeDesk {
 public:
  using Done = std::function<void(Result<client::RingPlan>)>;

  explicit ChangeDesk(ChangeDeskWorld world) : world_(std::move(world)) {}

  // `done` comes once, never inside the call, unless the desk is destroyed first.
  void bring(const membership::ViewPtr& view, const RingOrder& order, Duration timeout, Done done);

 private:
  // The word, and how much data there is.
  struct Errand {
    membership::ViewPtr view;
    RingOrder order;
    std::vector<NodeId> nodes;
    Done done;
    std::optional<Result<std::string>> state;
    std::optional<std::uint64_t> bytes;
    std::vector<runtime::CallHandle> calls;
  };
  using Place = std::list<Errand>::iterator;

  // Who is meant; an error if that one cannot be told so.
  static Result<std::vector<NodeId>> find_nodes(const membership::View& view,
                                                const RingOrder& order);
  void ask_here(Place errand);
  void ask_there(Place errand, const Endpoint& peer, Duration timeout);
  void finish(Place errand);
  client::RingPlan plan_of(const Errand& errand);

  const ChangeDeskWorld world_;
  ChangePlanner planner_;
  std::list<Errand> errands_;
  Lifetime lifetime_;
};

}  // namespace parley::api
