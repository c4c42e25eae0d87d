// All that can be read of a parley.db of any format, however damaged it is. It does without SQLite,
// which gives up at the first bad page, and writes beside a file that it reads. Memory holds the
// map of pages and, as in a node, the records that are not flushed. Throws SqliteError.
#pragma once

#include <map>

#include "storage/manifest/manifest_row.h"
#include "storage/manifest/orphans.h"
#include "storage/old_table/fold_marks.h"
#include "storage/salvage/old_pages.h"
#include "storage/salvage/salvage.h"

namespace parley::storage {

class FileReader {
 public:
  // The commit of an entry whose row has lost its beginning.
  static constexpr std::uint64_t kUnknownCommit = 0;
  struct Unflushed {
    std::uint64_t commit = kUnknownCommit;
    std::uint64_t digest = 0;  // as written, also if the value has rotted
    Found found;
    bool has_key_check = false;
  };
  using Journal = std::map<RecordKey, Unflushed>;

  // `format`: 0 if the header is lost.
  FileReader(PageFile& file, std::int64_t format, PageMap::Tables tables);

  std::int64_t format() const { return format_; }
  // Without those that only describe this file.
  const NamedValues& named() const { return named_; }
  const ReplacedRuns& replaced() const { return replaced_; }
  bool lacks_named() const { return lacks_named_; }

  // For an earlier format, the row that an upgrade would make. nullopt: it is lost.
  const std::optional<ManifestRow>& row(RangeNumber range) const { return rows_[range]; }
  bool may_have_old_manifest() const { return map_->has_hole(Table::Manifest); }
  // False: the row is lost, or may be an earlier one from a free page.
  bool has_current_row(RangeNumber range) const {
    return rows_[range] && !(may_have_old_manifest() && map_->has_lost_free_list());
  }

  // The newest entry of each key, behind the flush mark. A key that fails its check is empty.
  const Journal& journal(RangeNumber range) const { return journal_[range]; }
  // Of all entries behind the flush mark.
  const std::vector<std::uint64_t>& digests(RangeNumber range) const { return digests_[range]; }
  std::uint64_t commits() const { return commits_; }
  // The journal has all entries from this commit to its last one.
  std::uint64_t whole_from() const { return whole_from_; }

  OldPages& old_pages() { return *old_pages_; }
  // Any record may be uncovered.
  bool may_have_old_rows() const {
    return journal_gaps_ > 0 || map_->has_hole(Table::Journal) ||
           (map_->has_lost_free_list() && map_->has_hole(Table::Records));
  }
  std::uint64_t bad_pages() const { return map_->bad_pages(); }
  std::uint64_t bad_rows() const { return bad_rows_ + journal_gaps_; }
  bool is_sound() const { return bad_pages() + bad_rows() == 0; }

 private:
  void read_manifest_rows();
  void read_named();
  void read_journal();
  // How many parts could not be read.
  std::uint64_t read_entries(ByteView entries, std::uint64_t commit);

  PageFile& file_;
  const std::int64_t format_;
  std::optional<PageMap> map_;
  std::optional<OldPages> old_pages_;
  NamedValues named_;
  bool lacks_named_ = false;
  std::array<std::optional<ManifestRow>, kRanges> rows_;
  FoldMarks marks_;
  ReplacedRuns replaced_;
  std::array<std::vector<std::uint64_t>, kRanges> digests_;
  std::array<Journal, kRanges> journal_;
  std::uint64_t commits_ = 0, whole_from_ = 0, bad_rows_ = 0, journal_gaps_ = 0;
};

}  // namespace parley::storage
