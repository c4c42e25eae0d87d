// The part of History that judges writes which may have got several dots.
#include <algorithm>

#include "tests/sim/history/history.h"

namespace parley::sim {

// It has ended before any retry or hedge.
bool History::was_sent_once(const WriteRecord& write) const {
  if (write.calls != 1 || write.open > 0 || write.ended - write.begun >= 15ms) return false;
  return std::none_of(ends_.begin(), ends_.end(),
                      [&write](Instant end) { return end >= write.begun && end <= write.ended; });
}

// A caller's own repetition is not marked as a retry. Within one call, the acknowledged attempt is
// logged in the record. Of another one, only the memory of its replicas may know.
bool History::is_replaced_whole(const WriteRecord& write,
                                const replication::VersionVector& seen) const {
  if (was_sent_once(write)) return true;
  if (!logs_retries || write.calls != 1) return false;
  const auto dot = parse_dot(write.result.version);
  if (lasts(write) && dot && seen.covers(*dot)) return true;
  return !is_lww(write.key) && losses_.none() && !owners_changed &&
         std::ranges::none_of(ends_, [&write](Instant end) { return end >= write.begun; });
}

void History::judge_attempts(const ReadRecord& read, const KeyModel::Snapshot& then) {
  if (models_[read.key].may_go_back(read.level, read.replicas, read.begun)) return;
  for (const client::Value& value : read.result.values) {
    const auto number = write_of(value.value);
    const auto shown = parse_dot(value.version);
    // The KeyModel judges the dot that is shown.
    if (!number || !read.saw.contains(*number) || !shown || then.replaced.covers(*shown)) continue;
    const WriteRecord& write = writes_[*number];
    const auto dot = parse_dot(write.result.version);
    if (!write.acked || *write.acked > read.begun || !level_counts(write.level, write.replicas) ||
        !dot || !then.replaced.covers(*dot) || !is_replaced_whole(write, then.replaced))
      continue;
    report(read, {{"resurrected", "saw another attempt of " + name_of(*number) +
                                      ", which an ok write had replaced"}});
  }
}

}  // namespace parley::sim
