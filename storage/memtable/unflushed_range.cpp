#include "storage/memtable/unflushed_range.h"

#include <utility>

#include "base/check.h"

namespace parley::storage {

std::optional<Stored> UnflushedRange::in_runs(std::uint64_t position) const {
  if (!holds(position)) return std::nullopt;
  if (position < active_.first_position) return frozen_.at(position).replaced;
  const UnflushedRecord& record = active_.at(position);
  return holds(record.earlier) ? frozen_.at(record.earlier).replaced : record.replaced;
}

std::uint64_t UnflushedRange::change(std::uint64_t position, const Version& version,
                                     Stored replaced, std::uint64_t commit) {
  active_.bytes += memory_bytes_of(version);
  active_.growth += std::int64_t{version.stored().bytes} - replaced.bytes;
  if (position >= active_.first_position) {
    UnflushedRecord& record = active_.at(position);
    if (record.changes_runs()) --active_.changes;
    active_.bytes -= memory_bytes_of(std::exchange(record.version, version));
    if (record.changes_runs()) ++active_.changes;
    return position;
  }
  if (holds(position)) superseded_bytes_ += memory_bytes_of(frozen_.at(position).version);
  if (active_.records == nullptr) {
    PARLEY_CHECK(commit > 0 && commit >= frozen_.first_commit);
    active_.records = std::make_shared<UnflushedRecords>();
    active_.first_commit = commit;
  }
  active_.records->push_back({version, replaced, position});
  if (active_.records->back().changes_runs()) ++active_.changes;
  return active_.first_position + active_.records->size() - 1;
}

std::shared_ptr<const UnflushedRecords> UnflushedRange::begin_flush() {
  PARLEY_CHECK(!is_flushing() && !is_empty());
  PARLEY_CHECK(active_.changes >= 0 && active_.changes <= std::ssize(*active_.records));
  frozen_ = std::exchange(active_, {active_.first_position + active_.records->size()});
  return frozen_.records;
}

void UnflushedRange::abort_flush() {
  PARLEY_CHECK(is_flushing() && superseded_bytes_ <= frozen_.bytes);
  if (active_.records != nullptr) {
    for (UnflushedRecord& record : *active_.records) {
      if (holds(record.earlier)) {
        if (frozen_.at(record.earlier).changes_runs()) --frozen_.changes;
        record.replaced = std::exchange(frozen_.at(record.earlier), {}).replaced;
        record.earlier = 0;
      }
      if (record.changes_runs()) ++frozen_.changes;
      frozen_.records->push_back(std::move(record));
    }
  }
  frozen_.bytes += active_.bytes - std::exchange(superseded_bytes_, 0);
  frozen_.growth += active_.growth;
  active_ = std::exchange(frozen_, {frozen_.first_position});
}

std::shared_ptr<UnflushedRecords> UnflushedRange::end_flush() {
  PARLEY_CHECK(is_flushing() && superseded_bytes_ <= frozen_.bytes);
  superseded_bytes_ = 0;
  return std::exchange(frozen_, {active_.first_position}).records;
}

}  // namespace parley::storage
