#include "ring/change.h"

#include <vector>

namespace parley::ring {

std::shared_ptr<const Change> Change::of_all(std::span<const RingRecord> records, bool is_made,
                                             std::uint64_t id, const Build& build) {
  auto change = std::make_shared<Change>();
  change->kind_ = Kind::Factor;
  change->made_ = is_made;
  change->id_ = id;
  std::vector<RingRecord> before(records.begin(), records.end()), after = before;
  for (std::size_t i = 0; i < records.size(); ++i) {
    const RingRecord& record = records[i];
    before[i].set_spreading(false);
    after[i].set_spreading(true);
    if (record.other_rack && change->is_of_factor()) change->kind_ = Kind::Racks;
    if (!record.moves()) continue;
    if (change->is_of_factor() || (change->is_shift() && !record.shifts()) ||
        (record.is_removed() && !change->is_removal())) {
      change->node_ = record.node;
      change->kind_ = record.comes()        ? Kind::Join
                      : record.shifts()     ? Kind::Shift
                      : record.is_removed() ? Kind::Removal
                                            : Kind::Leave;
    }
    if (record.shifts()) (is_made ? before : after)[i].swap_stand();
    before[i].status = record.comes() ? RingStatus::Left : RingStatus::Normal;
    after[i].status = record.goes() ? RingStatus::Left : RingStatus::Normal;
  }
  change->before_ = build(before);
  change->after_ = build(after);
  return change;
}

}  // namespace parley::ring
