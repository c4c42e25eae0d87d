#include "storage/due/stored_due.h"

#include <utility>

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

}  // namespace

StoredDue::StoredDue(const Run& run, const DueTimes& from) : run_(run) {
  for (const DueChunk& chunk : run.head().due) {
    const DueKind kind = kDueKinds[chunk.kind];
    parts_.push_back(
        {kind, chunk.last < from.*kind ? DueTimes::kNever : std::max(chunk.first, from.*kind)});
  }
  renew_earliest();
}

bool StoredDue::step(const RangeState& range, const DueQuery& query, DueFinds& finds) {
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
bool StoredDue::find_blocks(const DueQuery& query, DueFinds& finds) {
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
  const DueTimes before = earliest_;
  renew_earliest();
  return earliest_ != before;
}

void StoredDue::renew_earliest() {
  earliest_ = {};
  for (const auto& [kind, from] : parts_) earliest_.*kind = std::min(earliest_.*kind, from);
}

}  // namespace parley::storage
