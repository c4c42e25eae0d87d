// The records of one range that its runs lack, in the order of their first change.
//
// Each has a *position*, and positions only grow. A flush freezes all records up to some position,
// and later changes of them get new ones. So a flush begins and ends without touching a record.
//
// A value machine. Loop only, but any thread may read frozen records.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "storage/memtable/record_version.h"

namespace parley::storage {

struct UnflushedRecord {
  Version version;  // none: a gap, which an aborted flush has left
  Stored replaced;  // what the runs hold, once all records before this one's flush are there
  std::uint64_t earlier = 0;  // the position that the record had before

  // False: it erases a key of which the runs have no value.
  bool changes_runs() const {
    return version.condition() != Condition::Missing || replaced.digest != 0;
  }
};
using UnflushedRecords = std::deque<UnflushedRecord>;

// What a record takes in memory, with what version, index, position and allocator add.
inline std::uint64_t memory_bytes_of(const Version& version) {
  return 128 + version.key().key.size() + version.value().size();
}

class UnflushedRange {
 public:
  bool holds(std::uint64_t position) const { return position >= frozen_.first_position; }
  std::uint64_t first_position() const { return frozen_.first_position; }
  std::uint64_t end_position() const {
    return active_.first_position + (active_.records == nullptr ? 0 : active_.records->size());
  }
  const Version& at(std::uint64_t position) const {
    return (position < active_.first_position ? frozen_ : active_).at(position).version;
  }
  // What the runs hold now in place of that record; nullopt: it is flushed.
  std::optional<Stored> in_runs(std::uint64_t position) const;
  // The record at `position` changes from `replaced` to `version`. Gives its position from now on.
  std::uint64_t change(std::uint64_t position, const Version& version, Stored replaced,
                       std::uint64_t commit);
  // That record is about to change.
  void prefetch(std::uint64_t position) const {
    if (position >= active_.first_position) parley::prefetch(&active_.at(position), 1);
  }

  // One flush at a time, and only of a range that is not empty.
  std::shared_ptr<const UnflushedRecords> begin_flush();
  // After either of these, nobody else may read the frozen records.
  void abort_flush();
  std::shared_ptr<UnflushedRecords> end_flush();

  bool is_empty() const { return first_commit() == 0; }
  bool is_flushing() const { return frozen_.records != nullptr; }
  // The first row of the journal that the range needs; 0: none.
  std::uint64_t first_commit() const { return (is_flushing() ? frozen_ : active_).first_commit; }
  std::uint64_t bytes() const { return frozen_.bytes + active_.bytes; }
  // Of the frozen records that have not changed since.
  std::uint64_t current_frozen_bytes() const { return frozen_.bytes - superseded_bytes_; }
  // By how much the records are larger than those in the runs.
  std::int64_t growth() const { return frozen_.growth + active_.growth; }
  // True if a record that is not frozen does.
  bool changes_runs() const { return active_.changes > 0; }
  // Calls `see(record)`, with frozen ones first. A key may come once among those, and once more.
  template <typename See>
  void for_each(const See& see) const {
    for (const Part* part : {&frozen_, &active_}) {
      if (part->records == nullptr) continue;
      for (const UnflushedRecord& record : *part->records) {
        if (record.version) see(record);
      }
    }
  }

 private:
  struct Part {
    UnflushedRecord& at(std::uint64_t position) const {
      return (*records)[position - first_position];
    }
    std::uint64_t first_position = 1;
    std::shared_ptr<UnflushedRecords> records = nullptr;  // none while it is empty
    std::uint64_t first_commit = 0, bytes = 0;
    std::int64_t growth = 0;
    std::int64_t changes = 0;  // records that change the runs
  };

  Part frozen_, active_;
  std::uint64_t superseded_bytes_ = 0;
};

}  // namespace parley::storage
