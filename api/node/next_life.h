// NextLife: when a node can be no member as it is, this writes down what its next life has to know,
// and then has that one begin.
#pragma once

#include <functional>
#include <set>
#include <utility>

#include "api/node/node_identity.h"
#include "api/node/rebuild_mark.h"
#include "membership/driver/gossiper.h"

namespace parley::api {

class NextLife {
 public:
  struct World {
    runtime::Loop& loop;
    storage::Store& store;
    RebuildMark& mark;
    const NodeIdentity& identity;
    Logger log;
    std::function<void(const Error&)> begin_again;  // may be null
    std::function<void(const Error&)> fail;         // another life would not help
  };

  explicit NextLife(World world) : world_(std::move(world)) {}

  void prepare(const membership::Refusal& refusal);
  // Whatever becomes of this process: the next life rebuilds, above that generation.
  void doubt(Generation later);
  // After the rebuild of an empty disk or an old copy: keys are lost if they have no other replica,
  // or only such that had to rebuild at the same time.
  void note_losses(const membership::View& view);

 private:
  void give_way(const membership::Refusal& refusal);
  void take_place(const membership::Refusal& refusal);
  void mark_loss();

  const World world_;
  std::set<NodeId> also_rebuilt_;
  std::set<storage::KeyspaceNumber> without_copy_;  // once the loss is being marked
  bool is_ending_ = false;
  runtime::Timer retry_{world_.loop};
  Lifetime lifetime_;
};

}  // namespace parley::api
