// HintRelay: takes hints from another data centre, where one hint stands for all owners of its key
// in this centre. It commits them, and then forwards them to those owners. A driver.
#pragma once

#include "repair/copy_store.h"

namespace parley::repair {

class HintRelay {
 public:
  // `left_over(node)`: this owner has missed some, and anti-entropy should meet it.
  HintRelay(const RepairWorld& world, CopySender& sender,
            std::function<void(const NodeId&)> left_over);

  // The reply tells only of this node. It waits for the others, which bounds what is under way.
  void take(const membership::ViewPtr& view, storage::KeyspaceNumber keyspace,
            const std::vector<KeyedSet>& copies, const runtime::Responder& respond);

 private:
  const RepairWorld& world_;
  CopySender& sender_;
  const std::function<void(const NodeId&)> left_over_;
  Lifetime alive_;
};

}  // namespace parley::repair
