// KeyspaceEraser: erases the records and hints of keyspaces that the layout has no more, a page at
// a time. It stores nothing of its own: the store's inventory tells what is left, also after a
// restart, on a restored disk, or after a write that was still under way. A driver.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "base/lifetime.h"
#include "repair/anti_entropy/slot_index.h"
#include "repair/world.h"

namespace parley::repair {

class KeyspaceEraser {
 public:
  KeyspaceEraser(const RepairWorld& world, SlotIndex& index);
  void view_changed();

 private:
  void step();
  void take_work(const membership::View& view);
  void list_records(const storage::RecordKey& after);
  void erase_records(const std::vector<storage::ListedRecord>& records);
  void list_hints();
  void erase_hints(const std::vector<storage::HintRow>& hints);
  void end_call(bool is_ok);
  std::size_t keyspaces_left() const;

  // Where the next page begins.
  struct Position {
    std::optional<storage::RecordKey> record;  // nullopt: no records are being erased
    std::optional<storage::HintKey> hint;      // of the last of `targets_`
  };

  const RepairWorld& world_;
  SlotIndex& index_;
  std::set<storage::KeyspaceNumber> waiting_;  // whose records come next
  std::set<storage::KeyspaceNumber> hinted_;   // whose hints this pass over `targets_` erases
  std::vector<NodeId> targets_;
  Position at_, next_;  // `next_` counts once all calls of the page have succeeded
  bool is_turn_of_hints_ = false, has_failed_ = false;
  std::size_t calls_ = 0;
  Instant begun_{};
  runtime::Timer timer_;
  Counter erased_;
  Gauge left_;
  Lifetime alive_;
};

}  // namespace parley::repair
