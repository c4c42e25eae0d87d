#include "storage/salvage/file_reader.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/journal_entry.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

FileReader::FileReader(PageFile& file, std::int64_t format, PageMap::Tables tables)
    : file_(file), format_(format), map_(std::in_place, file, format, tables) {
  read_manifest_rows();
  const auto is_needed = [](const auto& row) { return row && row->old_rows == OldRows::Needed; };
  // The schema alone cannot tell whether the old table was dropped or is lost.
  if (!map_->knows_of(Table::Records) && std::ranges::any_of(rows_, is_needed)) {
    map_.emplace(file, 0, tables);
  }
  old_pages_.emplace(*map_);
  read_named();
  for (RangeNumber range = 0; range < kRanges; ++range) {
    std::optional<ManifestRow>& row = rows_[range];
    if (row) {
      marks_.commits[range] = row->flush_mark;
    } else if (format >= kFormatOfRuns) {
      ++bad_rows_;
    } else if (format > 0) {
      row = ManifestRow{range, marks_.commits[range], 1, OldRows::Needed};
    }
  }
  read_journal();
}

// Pages that were freed may have earlier versions of a row.
void FileReader::read_manifest_rows() {
  const auto age = [](const ManifestRow& row) {
    return std::tuple(row.flush_mark, row.next_run_id, row.old_rows != OldRows::Needed);
  };
  for (const TablePage& page : map_->pages(Table::Manifest)) {
    for (const Cell& cell : map_->cells(Table::Manifest, page.number)) {
      const Bytes bytes = map_->whole_row(cell);
      const auto columns = RawRow(bytes).columns;
      auto row =
          ManifestRow::decode(cell.rowid, loaded_number(columns[1].number), columns[2].bytes);
      if (!row) continue;
      std::optional<ManifestRow>& newest = rows_[row->range];
      if (!newest || age(*newest) < age(*row)) newest = std::move(row);
    }
  }
}

void FileReader::read_named() {
  lacks_named_ = map_->has_hole(Table::Named);
  for (const TablePage& page : map_->pages(Table::Named)) {
    for (const Cell& cell : map_->cells(Table::Named, page.number)) {
      const Bytes bytes = map_->whole_row(cell);
      const RawRow row(bytes);
      const ByteView name = row.columns[0].bytes, value = row.columns[2].bytes;
      if (record_digest(name, value) == loaded_number(row.columns[1].number)) {
        named_.emplace(name, value);
      } else if (name != FoldMarks::kName && name != kMigrationName) {
        lacks_named_ = true;
        ++bad_rows_;
      }
    }
  }
  marks_ = FoldMarks::decode(named_[FoldMarks::kName]);
  named_.erase(FoldMarks::kName);
  replaced_ = ReplacedRuns::decode(named_[ReplacedRuns::kName]);
  named_.erase(ReplacedRuns::kName);
  named_.erase(kMigrationName);
}

void FileReader::read_journal() {
  for (const TablePage& page : map_->pages(Table::Journal)) {
    for (const Cell& cell : map_->cells(Table::Journal, page.number)) {
      std::uint64_t commit = loaded_number(cell.rowid);
      if (commit > kMaxSequenceNumber) commit = kUnknownCommit;
      if (commit == kUnknownCommit) ++bad_rows_;
      const Bytes row = map_->whole_row(cell, true);
      const ByteView entries = RawRow(row).columns[1].bytes;
      const std::uint64_t gaps = read_entries(entries, commit);
      journal_gaps_ += gaps;
      if (commit > commits_ + 1) whole_from_ = commit;
      if (gaps > 0 || entries.empty()) whole_from_ = std::max(whole_from_, commit + 1);
      commits_ = std::max(commits_, commit);
    }
  }
  if (const std::uint64_t mark = std::ranges::max(marks_.commits); mark > commits_) {
    commits_ = mark;
    whole_from_ = mark + 1;
  }
  if (journal_gaps_ == 0 && !map_->has_hole(Table::Journal)) return;
  for (const auto* chains : {&map_->tails(), &map_->fragments()}) {
    for (const auto& [pages, first] : *chains) {
      read_entries(file_.read_chain(first, pages * kOverflowBytes), kUnknownCommit);
    }
  }
}

std::uint64_t FileReader::read_entries(ByteView entries, std::uint64_t commit) {
  std::uint64_t gaps = 0;
  for (bool in_gap = false; !entries.empty();) {
    auto entry = take_entry(entries);
    if (!entry) {  // the next one is known by the check in its head
      if (!in_gap) ++gaps;
      entries.remove_prefix(1);
    } else if (commit == kUnknownCommit ? entry->found.condition == Condition::Sound
                                        : !marks_.covers(entry->key.token, commit)) {
      if (!entry->may_have_key(entry->key.key)) entry->key.key.clear();  // it may be another row's
      digests_[range_of(entry->key.token)].push_back(entry->digest);
      Unflushed& newest = journal_[range_of(entry->key.token)][entry->key];
      if (commit >= newest.commit)
        newest = {commit, entry->digest, std::move(entry->found), entry->key_check.has_value()};
    }
    in_gap = !entry;
  }
  return gaps;
}

}  // namespace parley::storage
