// LogService: keeps this node's change logs as the layout says, answers ListChanges from them, and
// asks other nodes for theirs. A driver; loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>

#include "base/lifetime.h"
#include "membership/view.h"
#include "replication/feed/changes_codec.h"
#include "runtime/rpc/handlers.h"

namespace parley::replication {

class LogService {
 public:
  using Listed = std::function<void(Result<ChangesReply>)>;
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::ChangeLogs* logs;                  // null: the store keeps none
    std::function<membership::ViewPtr()> view;  // nullptr while this node does not serve
    std::uint64_t seed = 0;                     // differs in each boot
    bool is_rebuilding = false;                 // when this boot began
  };

  explicit LogService(World world);

  // Also while the node does not serve, so that it logs what it copies.
  void view_changed(const membership::View& view);
  // `done` comes in a later turn; for the own log even if the handle is dropped.
  [[nodiscard]] runtime::CallHandle ask(const membership::View& view, const NodeId& node,
                                        ChangesRequest request, Listed done);

 private:
  struct Poll {
    ChangesRequest request;
    Listed done;
    Instant until;
  };

  void configure();
  void serve(ChangesRequest request, Listed done);
  bool answer(Poll& poll);
  void answer_polls();

  const World world_;
  storage::WantedLogs wanted_;
  bool is_configured_ = false;
  std::list<Poll> polls_;  // oldest first
  std::size_t listings_ = 0;
  runtime::Timer configure_timer_, poll_timer_;
  runtime::Handlers handlers_{world_.rpc};
  Lifetime alive_;
};

}  // namespace parley::replication
