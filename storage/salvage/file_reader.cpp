#include "storage/salvage/file_reader.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

bool may_be_of_journal(const BtreePage& page) {
  return std::ranges::any_of(page.cells, [](const Cell& cell) {
    const RawRow row(cell.local);
    return row.types == "nb" &&
           (row.columns[1].bytes.empty() || starts_with_entry(row.columns[1].bytes));
  });
}

}  // namespace

// Where the schema is whole and has no old table, a row that needs one is merely wrong.
Result<std::unique_ptr<FileReader>> read_present_format(const DataFiles& files, PageFile& pages) {
  const Bytes first = pages.read(1);
  if (!is_old_file(first)) {
    auto file = std::make_unique<FileReader>(pages);
    if (!file->needs_old_rows() || (format_in(first) > 0 && RawSchema(first).is_whole()))
      return file;
  }
  return old_file_error(files.path(files.current()));
}

FileReader::FileReader(PageFile& file) : file_(file) {
  const bool has_header = format_in(file.read(1)) > 0;
  map_.emplace(file, present_tables(), has_header);
  read_manifest_rows();
  for (const auto& row : rows_) bad_rows_ += has_header && !row ? 1U : 0U;
  read_named({});
  read_journal(take_entry);
}

std::vector<TableShape> FileReader::present_tables() {
  return {{"named", "bib"}, {"journal", "nb", true, may_be_of_journal}, {"manifest", "nib"}};
}

bool FileReader::needs_old_rows() const {
  return std::ranges::any_of(
      rows_, [](const auto& row) { return row && row->old_rows == OldRows::Needed; });
}

// Pages that were freed may have earlier versions of a row.
void FileReader::read_manifest_rows() {
  const auto age = [](const ManifestRow& row) {
    return std::tuple(row.flush_mark, row.next_run_id, row.old_rows != OldRows::Needed);
  };
  for (const TablePage& page : map_->pages(kManifest)) {
    for (const Cell& cell : map_->cells(kManifest, page.number)) {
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

void FileReader::read_named(std::span<const ByteView> dispensable) {
  lacks_named_ = map_->has_hole(kNamed);
  for (const TablePage& page : map_->pages(kNamed)) {
    for (const Cell& cell : map_->cells(kNamed, page.number)) {
      const Bytes bytes = map_->whole_row(cell);
      const RawRow row(bytes);
      const ByteView name = row.columns[0].bytes, value = row.columns[2].bytes;
      if (record_digest(name, value) == loaded_number(row.columns[1].number)) {
        named_.emplace(name, value);
      } else if (std::ranges::count(dispensable, name) == 0) {
        lacks_named_ = true;
        ++bad_rows_;
      }
    }
  }
  replaced_ = ReplacedRuns::decode(named_[ReplacedRuns::kName]);
  named_.erase(ReplacedRuns::kName);
}

void FileReader::read_journal(const TakeEntry& take) {
  for (const auto& row : rows_) {
    if (row) flush_marks_[row->range] = row->flush_mark;
  }
  for (const TablePage& page : map_->pages(kJournal)) {
    for (const Cell& cell : map_->cells(kJournal, page.number)) {
      std::uint64_t commit = loaded_number(cell.rowid);
      if (commit > kMaxSequenceNumber) commit = kUnknownCommit;
      if (commit == kUnknownCommit) ++commits_.bad_numbers;
      const Bytes row = map_->whole_row(cell, true);
      const ByteView entries = RawRow(row).columns[1].bytes;
      const std::uint64_t gaps = read_entries(entries, commit, take);
      commits_.gaps += gaps;
      if (commit > commits_.last + 1) commits_.whole_from = commit;
      if (gaps > 0 || entries.empty())
        commits_.whole_from = std::max(commits_.whole_from, commit + 1);
      commits_.last = std::max(commits_.last, commit);
    }
  }
  if (const std::uint64_t mark = std::ranges::max(flush_marks_); mark > commits_.last) {
    commits_.last = mark;
    commits_.whole_from = mark + 1;
  }
  if (commits_.gaps == 0 && !map_->has_hole(kJournal)) return;
  for (const auto* chains : {&map_->tails(), &map_->fragments()}) {
    for (const auto& [pages, first] : *chains) {
      read_entries(file_.read_chain(first, pages * kOverflowBytes), kUnknownCommit, take);
    }
  }
}

std::uint64_t FileReader::read_entries(ByteView entries, std::uint64_t commit,
                                       const TakeEntry& take) {
  std::uint64_t gaps = 0;
  for (bool in_gap = false; !entries.empty();) {
    auto entry = take(entries);
    if (!entry) {  // the next one is known by the check in its head
      if (!in_gap) ++gaps;
      entries.remove_prefix(1);
    } else if (commit == kUnknownCommit ? entry->found.condition == Condition::Sound
                                        : commit > flush_marks_[range_of(entry->key.token)]) {
      if (!entry->may_have_key(entry->key.key)) entry->key.key.clear();  // it may be another row's
      commits_.digests[range_of(entry->key.token)].push_back(entry->digest);
      Unflushed& newest = commits_.entries[range_of(entry->key.token)][entry->key];
      if (commit >= newest.commit) newest = {commit, entry->digest, std::move(entry->found)};
    }
    in_gap = !entry;
  }
  return gaps;
}

}  // namespace parley::storage
