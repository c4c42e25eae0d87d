#include "storage/due/stored_due.h"

#include <utility>

#include "storage/hints/hint_record.h"
#include "storage/old_table/old_table.h"
#include "storage/run/block.h"
#include "storage/run/due_list.h"

namespace parley::storage {
namespace {

void add_unless_replaced(EntrySource& source, const RunEntry& entry, std::span<const RunPtr> newer,
                         DueFinds& finds) {
  if (get_newest(newer, entry.key, Wait::Yes, Detail::Digest).outcome ==
      RunLookup::Outcome::Present) {
    ++finds.page.skipped;
    return;
  }
  Found found = source.found(entry, Detail::Summary);
  found.digest = entry.digest;
  finds.add(entry.key, std::move(found));
}

// Its parts are the run's due lists.
class DueInRun final : public StoredDue {
 public:
  DueInRun(const Run& run, const DueTimes& from) : run_(run) {
    for (const DueChunk& chunk : run.head().due) {
      const DueKind kind = kDueKinds[chunk.kind];
      parts_.push_back(
          {kind, chunk.last < from.*kind ? DueTimes::kNever : std::max(chunk.first, from.*kind)});
    }
    renew_earliest();
  }

 private:
  bool step(const RangeState& range, const DueQuery& query, DueFinds& finds) override {
    Cursor& at = cursor(query.kind);
    if (at.blocks.empty()) return find_blocks(query, finds);
    const std::span newer(range.runs.begin(), std::ranges::find(range.runs, &run_, &RunPtr::get));
    for (BlockReader block(run_.stream()); !at.blocks.empty() && !finds.is_full(query);
         at.blocks.pop_back()) {
      block.open({at.blocks.back()});
      while (const RunEntry* entry = block.next()) {
        const std::int64_t time = *entry->due.*query.kind;
        if (time >= at.from && time <= query.time) add_unless_replaced(block, *entry, newer, finds);
      }
    }
    if (at.blocks.empty()) at.blocks.shrink_to_fit();
    return true;
  }

  // Of a whole group at once, so that a block is read once however many of its entries are due.
  bool find_blocks(const DueQuery& query, DueFinds& finds) {
    const auto part = due_part(query);
    if (!part) return false;
    Cursor& at = cursor(query.kind);
    StreamReader reader(run_.stream());
    at.from = DueTimes::kNever;
    std::int64_t next = DueTimes::kNever;
    for (const DueBlock& piece : read_due_chunk(reader, run_.head().due[*part].at)) {
      if (piece.time < parts_[*part].from) continue;
      for (const auto& [time, block] : read_due_chunk(reader, piece.at)) {
        if (time > query.time) {
          next = std::min(next, time);
        } else if (time >= parts_[*part].from) {
          at.from = std::min(at.from, time);
          at.blocks.push_back(block);
        }
      }
      finds.bytes += kRunPageBytes;
      if (piece.time > query.time) break;
    }
    at.pass_part(next);
    std::ranges::sort(at.blocks, std::greater());
    at.blocks.erase(std::unique(at.blocks.begin(), at.blocks.end()), at.blocks.end());
    return true;
  }

  const Run& run_;
};

// The old table has no due times, so the first search lists it to learn them. Its parts are
// intervals of keys.
class DueInOldTable final : public StoredDue {
 public:
  explicit DueInOldTable(DueTimesOf due_times) : due_times_(due_times) {}

 private:
  static constexpr std::size_t kPartRows = 128, kPartBytes = 256_KiB;

  bool step(const RangeState& range, const DueQuery& query, DueFinds& finds) override {
    if (const auto part = due_part(query)) {
      list_part(range, *part, query, finds);
    } else if (!is_hint_keyspace(learnt_to_.keyspace)) {
      learn_part(*range.old_table, finds);
    } else {
      return false;
    }
    return true;
  }

  DueTimes times_of(EntrySource& rows, const RunEntry& row, std::size_t& bytes) const {
    const auto value =
        row.condition == Condition::Sound ? rows.value(Detail::Summary) : std::nullopt;
    if (!value) return {};
    bytes += value->size();
    return due_times_(row.key.keyspace, *value);
  }

  void learn_part(const OldRange& table, DueFinds& finds) {
    const RecordKey after = learnt_to_;
    SourcePtr rows = table.cursor({after, std::nullopt});
    DueTimes earliest;
    const RunEntry* row = nullptr;
    for (std::size_t count = 0, bytes = 0; count < kPartRows && bytes < kPartBytes; ++count) {
      if (row = rows->next(); row == nullptr) break;
      const DueTimes times = times_of(*rows, *row, bytes);
      for (const DueKind kind : kDueKinds) earliest.*kind = std::min(earliest.*kind, times.*kind);
      learnt_to_ = row->key.copy();
      ++finds.page.skipped;
    }
    for (const DueKind kind : {&DueTimes::expiry, &DueTimes::purge}) {
      if (earliest.*kind == DueTimes::kNever) continue;
      parts_.push_back({kind, earliest.*kind});
      intervals_.push_back({after, learnt_to_});
    }
    if (row != nullptr) return;
    rows = table.cursor(after.keyspace + 1, false);
    row = rows->next();
    learnt_to_ = {row == nullptr ? kFirstHintKeyspace : row->key.keyspace, 0, {}};
  }

  void list_part(const RangeState& range, std::size_t part, const DueQuery& query,
                 DueFinds& finds) {
    std::int64_t next = DueTimes::kNever;
    const SourcePtr rows = range.old_table->cursor(intervals_[part]);
    while (const RunEntry* row = rows->next()) {
      const std::int64_t time = times_of(*rows, *row, finds.bytes).*query.kind;
      if (time > query.time) next = std::min(next, time);
      if (time >= parts_[part].from && time <= query.time) {
        add_unless_replaced(*rows, *row, range.runs, finds);
      } else {
        ++finds.page.skipped;
      }
    }
    cursor(query.kind).pass_part(next);
  }

  const DueTimesOf due_times_;
  RecordKey learnt_to_{0, 0, {}};
  std::vector<KeyInterval> intervals_;  // of the parts
};

}  // namespace

void StoredDue::read(const RangeState& range, const DueQuery& query, DueFinds& finds) {
  for (Cursor& at = cursor(query.kind); !at.is_searched && !finds.is_full(query);) {
    at.is_searched = !step(range, query, finds);
    if (at.blocks.empty()) at.read_parts = at.passed.size();
  }
}

std::optional<std::size_t> StoredDue::due_part(const DueQuery& query) {
  for (std::size_t& at = cursor(query.kind).position; at < parts_.size(); ++at) {
    if (parts_[at].kind == query.kind && parts_[at].from <= query.time) return at;
  }
  return std::nullopt;
}

bool StoredDue::end_search(DueKind kind, std::int64_t left) {
  const Cursor at = std::exchange(cursor(kind), {});
  for (const auto& [part, next] : std::span(at.passed).first(at.read_parts))
    parts_[part].from = std::max(parts_[part].from, std::min(next, left));
  if (!at.is_searched) return false;  // an old table may have parts that are not known yet
  const DueTimes before = earliest_;
  renew_earliest();
  return earliest_ != before;
}

void StoredDue::renew_earliest() {
  earliest_ = {};
  for (const auto& [kind, from] : parts_) earliest_.*kind = std::min(earliest_.*kind, from);
}

std::unique_ptr<StoredDue> due_in_run(const Run& run, const DueTimes& from) {
  return std::make_unique<DueInRun>(run, from);
}

std::unique_ptr<StoredDue> due_in_old_table(DueTimesOf due_times) {
  return std::make_unique<DueInOldTable>(due_times);
}

}  // namespace parley::storage
