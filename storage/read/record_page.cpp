#include "storage/read/record_page.h"

namespace parley::storage {

bool RecordPage::take(const RunEntry& entry, EntrySource& source,
                      const PooledRead::Reserve& reserve) {
  if (mode_ == RecordScan::Mode::Keys) {
    records_.push_back({entry.key.copy(), {entry.condition, {}, entry.digest}});
    bytes_ += entry.key.key.size();
    return true;
  }
  constexpr std::size_t kUsualRecords = 64;
  if (records_.empty()) records_.reserve(std::min(limit_, kUsualRecords));
  ListedRecord record{entry.key.copy(), {Condition::Damaged, {}, 0}};
  const Detail detail = detail_ ? detail_(record.key) : Detail::Value;
  if (detail == Detail::Value) {
    if (!fits(entry.value_bytes)) return false;
    if (entry.value_bytes > bytes_limit_) reserve(entry.value_bytes);
  }
  // A value that is not needed is neither unpacked nor checked.
  std::optional<ByteView> value;
  if (entry.condition == Condition::Sound)
    value = detail == Detail::Digest ? ByteView() : source.value(detail);
  if (!value) {
    damaged_.emplace_back(record.key, entry.digest);
  } else if (fits(value->size())) {
    record.found = {Condition::Sound, Bytes(*value), entry.digest};
    bytes_ += value->size();
  } else {
    return false;
  }
  records_.push_back(std::move(record));
  return true;
}

void RecordPage::answer(const Status& status, const DamageMet& damage_met) {
  if (!status) return done_(status.error());
  for (const auto& [key, digest] : damaged_) damage_met(key, digest);
  done_(std::move(records_));
}

}  // namespace parley::storage
