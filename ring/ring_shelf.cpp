#include "ring/ring_shelf.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::ring {
namespace {

std::uint64_t print_of(std::span<const RingRecord> records) {
  ByteWriter form;
  for (const RingRecord& record : records) {
    if (!record.owns()) continue;
    form.raw(record.node.view());
    form.sized(record.rack);
    form.number(record.dc);
    form.number(record.machine);
    form.number(static_cast<std::uint8_t>(record.spreads ? 1 : 0));
    form.sized(
        {reinterpret_cast<const char*>(record.slots.data()), record.slots.size() * sizeof(Slot)});
  }
  return hash64(form.bytes());
}

}  // namespace

std::shared_ptr<const Ring> RingShelf::get(std::span<const RingRecord> records) {
  const std::uint64_t print = print_of(records);
  auto at = std::find_if(kept_.begin(), kept_.end(),
                         [print](const auto& one) { return one.first == print; });
  if (at == kept_.end()) {
    if (kept_.size() == kKept) kept_.pop_back();
    at = kept_.emplace(kept_.end(), print, Ring::build(records));
  }
  std::rotate(kept_.begin(), at, at + 1);
  return kept_.front().second;
}

}  // namespace parley::ring
