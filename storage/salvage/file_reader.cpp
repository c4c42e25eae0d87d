#include "storage/salvage/file_reader.h"

#include <algorithm>
#include <utility>

#include "storage/hints/hint_record.h"
#include "storage/journal_entry.h"
#include "storage/table/migration.h"

namespace parley::storage {

FileReader::FileReader(PageFile& file, std::int64_t format, TokenOf token_of)
    : file_(file),
      map_(file, format),
      token_of_(token_of),
      lacks_named_(map_.has_hole(Table::Named)) {
  for (const TablePage& page : map_.pages(Table::Blobs)) {
    blobs_[page.is_orphan ? 1 : 0].push_back(page);
  }
  read_named();
  commits_ = std::ranges::max(marks_.commits);
  bad_rows_ += walk_journal([this](const JournalEntry& entry, Position position) {
    Unflushed& newest = unflushed_[entry.key];
    if (position < newest.position) return;
    newest = {position, entry.digest, entry.found.condition == Condition::Damaged};
  });
}

// With zeros for what is missing.
Bytes FileReader::whole_row(const Cell& cell, bool seeks_tail) {
  const std::size_t size = std::min<std::size_t>(cell.size, file_.bytes());
  Bytes row = cell.local + file_.read_chain(cell.overflow, size - cell.local.size());
  if (const std::size_t missing = size - row.size(); missing > 0 && seeks_tail) {
    const std::size_t pages = (missing - 1) / kOverflowBytes + 1;
    const auto& tails = map_.tails();
    if (tails.count(pages) == 1) row += file_.read_chain(tails.find(pages)->second, missing);
  }
  row.resize(size);
  return row;
}

void FileReader::append_blob(const BlobRef& blob, Bytes& out) {
  for (std::int64_t id = blob.id; id < blob.id + blob.rows(); ++id) {
    for (const auto& pages : blobs_) {
      const auto behind = std::ranges::upper_bound(pages, RowOrder{0, id}, {}, &TablePage::first);
      if (behind == pages.begin()) continue;
      const auto cells = map_.cells(Table::Blobs, std::prev(behind)->number);
      const auto cell = std::ranges::find(cells, id, &Cell::rowid);
      if (cell == cells.end()) continue;
      out += RawRow(whole_row(*cell)).columns[1].bytes;
      break;
    }
  }
}

void FileReader::read_named() {
  for (const TablePage& page : map_.pages(Table::Named)) {
    for (const Cell& cell : map_.cells(Table::Named, page.number)) {
      const Bytes bytes = whole_row(cell);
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
  named_.erase(kMigrationName);
}

std::uint64_t FileReader::walk_journal(const std::function<void(JournalEntry&, Position)>& see) {
  std::uint64_t gaps = 0;
  const auto walk = [&](ByteView entries, std::uint64_t commit) {
    bool in_gap = false;
    for (ByteView rest = entries; !rest.empty();) {
      auto entry = take_entry(rest);
      if (!entry) {  // the next one is known by the check in its head
        if (!in_gap && commit != kUnknownCommit) ++gaps;
        rest.remove_prefix(1);
      } else if (commit == kUnknownCommit ? entry->found.condition == Condition::Sound
                                          : !marks_.covers(entry->key.token, commit)) {
        see(*entry, {commit, entries.size() - rest.size()});
      }
      in_gap = !entry;
    }
  };
  for (const TablePage& page : map_.pages(Table::Journal)) {
    for (const Cell& cell : map_.cells(Table::Journal, page.number)) {
      commits_ = std::max(commits_, loaded_number(cell.rowid));
      walk(RawRow(whole_row(cell, true)).columns[1].bytes, loaded_number(cell.rowid));
    }
  }
  if (gaps == 0 && !map_.has_hole(Table::Journal)) return 0;
  for (const auto* chains : {&map_.tails(), &map_.fragments()}) {
    for (const auto& [pages, first] : *chains) {
      walk(file_.read_chain(first, pages * kOverflowBytes), kUnknownCommit);
    }
  }
  return gaps;
}

FileReport FileReader::read(const See& see) {
  report_ = {};
  for (auto& [key, newest] : unflushed_) newest.is_given = false;
  read_old_hints(see);
  for (const bool hints : {true, false}) {
    read_table(hints, see);
    read_journal(hints, see);
  }
  report_.bad_pages = map_.bad_pages();
  report_.bad_rows += bad_rows_;
  report_.bytes_before = file_.bytes();
  return report_;
}

// Merges the rows of all pages into their order. A row of the tree goes before that of an orphan.
void FileReader::read_table(bool hints, const See& see) {
  std::multimap<std::pair<RowOrder, bool>, Cell> waiting;
  const auto give_first_token = [&] {
    const RowOrder order = waiting.begin()->first.first;
    std::set<Bytes> keys;
    while (!waiting.empty() && waiting.begin()->first.first == order) {
      const ListedRecord record = record_of(waiting.extract(waiting.begin()).mapped());
      if (keys.insert(record.key.key).second) give_flushed(record, see);
    }
  };
  for (const TablePage& page : map_.pages(Table::Records)) {
    if (hints && page.first.first >= 0) break;
    while (!waiting.empty() && waiting.begin()->first.first < page.first) give_first_token();
    for (Cell& cell : map_.cells(Table::Records, page.number)) {
      const RowOrder order = order_of(Table::Records, cell);
      if (hints != (order.first < 0)) continue;
      waiting.emplace(std::pair(order, page.is_orphan), std::move(cell));
    }
  }
  while (!waiting.empty()) give_first_token();
}

ListedRecord FileReader::record_of(const Cell& cell) {
  const Bytes bytes = whole_row(cell);
  const auto columns = RawRow(bytes).columns;
  RecordKey key{static_cast<KeyspaceNumber>(columns[0].number), loaded_token(columns[1].number),
                Bytes(columns[2].bytes)};
  Bytes value(columns[4].bytes);
  if (const auto reference = Reference::decode(key.key, columns[4].bytes)) {
    append_blob(reference->key_rest, key.key);
    value = reference->value ? ByteView() : reference->in_row;
    append_blob(reference->value, value);
  }
  Found found = checked_row(key.key, loaded_number(columns[3].number), std::move(value)).found;
  return {std::move(key), std::move(found)};
}

void FileReader::read_old_hints(const See& see) {
  for (const TablePage& page : map_.pages(Table::Hints)) {
    for (const Cell& cell : map_.cells(Table::Hints, page.number)) {
      const Bytes bytes = whole_row(cell);
      const auto columns = RawRow(bytes).columns;
      const auto target = NodeId::from_bytes(columns[0].bytes);
      const RecordKey key{static_cast<KeyspaceNumber>(columns[1].number),
                          loaded_token(columns[2].number), Bytes(columns[3].bytes)};
      const ByteView set = columns[7].bytes;
      ListedRecord hint{hint_record_key({target.value_or(NodeId{}), key}),
                        {Condition::Damaged, {}, 0}};
      if (target && record_digest(key.key, set) == loaded_number(columns[4].number)) {
        const Bytes value =
            hint_record_value({0, {columns[5].number}, columns[6].number != 0}, set);
        hint.found = {Condition::Sound, value, record_digest(hint.key.key, value)};
      }
      give_flushed(hint, see);
    }
  }
}

void FileReader::read_journal(bool hints, const See& see) {
  walk_journal([&](const JournalEntry& entry, Position position) {
    if (is_hint_keyspace(entry.key.keyspace) != hints) return;
    Unflushed& newest = unflushed_[entry.key];
    if (newest.position != position || std::exchange(newest.is_given, true)) return;
    if (entry.found.condition != Condition::Missing) give(entry.key, entry.found, see);
  });
}

void FileReader::give_flushed(const ListedRecord& record, const See& see) {
  if (const auto found = unflushed_.find(record.key); found != unflushed_.end()) {
    Unflushed& newest = found->second;
    const bool is_same = newest.is_damaged && newest.digest == record.found.digest;
    if (!is_same && newest.position.first != kUnknownCommit) return;
    newest.is_given = true;
  }
  give(record.key, record.found, see);
}

// No digest covers the token, and none vouches for the key of a damaged record.
bool FileReader::has_own_token(const RecordKey& key) const {
  if (!is_hint_keyspace(key.keyspace)) return token_of_(key.key) == key.token;
  const auto hint = hint_key_of(key);
  return hint && token_of_(hint->record.key) == key.token;
}

void FileReader::give(const RecordKey& key, const Found& found, const See& see) {
  const bool is_sound = found.condition == Condition::Sound;
  if (!has_own_token(key)) {
    ++report_.bad_rows;
  } else if (is_hint_keyspace(key.keyspace)) {
    ++(is_sound ? report_.hints : report_.damaged);
    if (is_sound) see(key, found);
  } else {
    ++(is_sound ? report_.records : report_.damaged);
    see(key, found);
  }
}

}  // namespace parley::storage
