// All that can be read of a database of any format, however damaged it is. It does without SQLite,
// which gives up at the first bad page, and writes beside a file that it reads. Every value is
// checked against its digest. Memory holds the map of pages, the keys that are not flushed, and one
// row. Throws SqliteError.
#pragma once

#include <map>
#include <set>

#include "storage/memtable/fold_marks.h"
#include "storage/salvage/page_map.h"
#include "storage/salvage/salvage.h"
#include "storage/table/row_format.h"

namespace parley::storage {

struct JournalEntry;

class FileReader {
 public:
  // A damaged record is given if its key is known. A damaged hint is not.
  using See = std::function<void(const RecordKey&, const Found&)>;

  // `format`: 0 if the header is lost.
  FileReader(PageFile& file, std::int64_t format, TokenOf token_of);

  // Without those that only describe this file.
  const NamedValues& named() const { return named_; }
  bool lacks_named() const { return lacks_named_; }
  // Rows that were overwritten or erased may be given.
  bool may_have_old_rows() const {
    return bad_rows_ > 0 || map_.has_hole(Table::Journal) ||
           (map_.has_lost_free_list() && map_.has_hole(Table::Records));
  }
  std::uint64_t commits() const { return commits_; }
  // Gives each key once, in its newest version: all hints (hint_record.h), then all records.
  FileReport read(const See& see);

 private:
  using Position = std::pair<std::uint64_t, std::size_t>;  // commit, offset
  // Of an entry whose row has lost its beginning. It counts only if its key has no other version.
  static constexpr std::uint64_t kUnknownCommit = 0;
  struct Unflushed {
    Position position;
    std::uint64_t digest = 0;
    bool is_damaged = false;
    bool is_given = false;
  };

  Bytes whole_row(const Cell& cell, bool seeks_tail = false);
  void append_blob(const BlobRef& blob, Bytes& out);
  void read_named();
  // How many stretches of the journal could not be read.
  std::uint64_t walk_journal(const std::function<void(JournalEntry&, Position)>& see);
  void read_table(bool hints, const See& see);
  ListedRecord record_of(const Cell& cell);
  void read_old_hints(const See& see);
  void read_journal(bool hints, const See& see);
  bool has_own_token(const RecordKey& key) const;
  void give_flushed(const ListedRecord& record, const See& see);
  void give(const RecordKey& key, const Found& found, const See& see);

  PageFile& file_;
  PageMap map_;
  const TokenOf token_of_;
  std::array<std::vector<TablePage>, 2> blobs_;  // in the tree, and orphans
  NamedValues named_;
  bool lacks_named_;
  FoldMarks marks_;
  std::uint64_t commits_ = 0, bad_rows_ = 0;  // the latter of journal and named values
  std::map<RecordKey, Unflushed> unflushed_;
  FileReport report_;  // of the read under way
};

}  // namespace parley::storage
