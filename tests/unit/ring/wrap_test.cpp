#include "ring/ring.h"
#include "tests/catch.h"

namespace parley::ring {

TEST_CASE("ring: two owners share both ends of the range that wraps around", "[ring]") {
  std::vector<RingRecord> records(2);
  for (std::size_t i = 0; i < records.size(); ++i) {
    records[i].node.octets[0] = static_cast<std::uint8_t>(i + 1);
    records[i].status = RingStatus::Normal;
    records[i].slots = {static_cast<Slot>(100 * (i + 1))};
  }
  const SlotSet common = Ring::build(records)->common_slots(records[0].node, records[1].node, 2);
  CHECK(common.contains(static_cast<Slot>(kSlotCount - 1)));
  CHECK(common.contains(0));
}

}  // namespace parley::ring
