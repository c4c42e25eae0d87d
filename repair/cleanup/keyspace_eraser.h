// KeyspaceEraser: erases the records and hints of keyspaces that the layout has no more, a page at
// a time. It stores nothing of its own: the store's inventory tells what is left, also after a
// restart, on a restored disk, or after a write that was still under way. A driver.
#pragma once

#include <set>

#include "repair/anti_entropy/slot_index.h"
#include "repair/cleanup/page_eraser.h"
#include "repair/world.h"

namespace parley::repair {

class KeyspaceEraser {
 public:
  KeyspaceEraser(const RepairWorld& world, SlotIndex& index);
  void view_changed();

 private:
  void step();
  void take_work(const membership::View& view);
  bool is_urgent() const;
  std::size_t keyspaces_left() const;

  const RepairWorld& world_;
  SlotIndex& index_;
  std::set<storage::KeyspaceNumber> waiting_;  // whose records come next
  std::set<storage::KeyspaceNumber> hinted_;   // whose hints this pass erases
  bool is_started_ = false, is_turn_of_hints_ = false;
  runtime::Pacer::Job pace_;
  runtime::Timer timer_;
  Counter erased_;
  Gauge left_;
  PageEraser pages_{world_.store, &erased_};
};

}  // namespace parley::repair
