// All that can be read of a parley.db, however damaged it is. It does without SQLite, which gives
// up at the first bad page, and writes beside a file that it reads. Memory holds the map of pages
// and, as in a node, the records that are not flushed. Throws SqliteError.
//
// The reader of another format derives from it. There a range may have a *base*: records that lie
// under all of its runs. Such a range can only be read, or written anew as a whole.
#pragma once

#include <array>
#include <map>

#include "storage/journal_entry.h"
#include "storage/manifest/manifest_row.h"
#include "storage/manifest/orphans.h"
#include "storage/salvage/page_map.h"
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
  };
  using Journal = std::map<RecordKey, Unflushed>;

  explicit FileReader(PageFile& file);
  virtual ~FileReader() = default;

  // Without those that only describe this file.
  const NamedValues& named() const { return named_; }
  const ReplacedRuns& replaced() const { return replaced_; }
  bool lacks_named() const { return lacks_named_; }

  // nullopt: it is lost.
  const std::optional<ManifestRow>& row(RangeNumber range) const { return rows_[range]; }
  bool needs_old_rows() const;  // as any row says
  bool may_have_old_manifest() const { return map_->has_hole(kManifest); }
  // False: the row is lost, or may be an earlier one from a free page.
  bool has_current_row(RangeNumber range) const {
    return rows_[range] && !(may_have_old_manifest() && map_->has_lost_free_list());
  }

  // The newest entry of each key, behind the flush mark. A key that fails its check is empty.
  const Journal& journal(RangeNumber range) const { return commits_.entries[range]; }
  // Of all entries behind the flush mark.
  const std::vector<std::uint64_t>& digests(RangeNumber range) const {
    return commits_.digests[range];
  }
  std::uint64_t commits() const { return commits_.last; }
  // The journal has all entries from this commit to its last one.
  std::uint64_t whole_from() const { return commits_.whole_from; }

  virtual bool has_base(RangeNumber /*range*/) const { return false; }
  // Of a range that has one. It may give more than is asked for, and a key that has rotted is
  // empty.
  virtual SourcePtr base(RangeNumber /*range*/, bool /*hints*/, bool /*records*/) {
    PARLEY_UNREACHABLE();
  }

  virtual bool may_uncover_any_record() const {
    return commits_.gaps > 0 || map_->has_hole(kJournal);
  }
  std::uint64_t bad_pages() const { return map_->bad_pages(); }
  std::uint64_t bad_rows() const { return bad_rows_ + commits_.bad_numbers + commits_.gaps; }
  bool is_sound() const { return bad_pages() + bad_rows() == 0; }
  // Some value that was read so far lacks a page, rather than has wrong bytes.
  bool has_unread_pages() const { return file_.has_unread_pages(); }

 protected:
  enum : Table { kNamed, kJournal, kManifest };
  using TakeEntry = std::function<std::optional<JournalEntry>(ByteView&)>;
  // What the journal holds.
  struct Commits {
    std::array<Journal, kRanges> entries;
    std::array<std::vector<std::uint64_t>, kRanges> digests;
    std::uint64_t last = 0, whole_from = 0, bad_numbers = 0, gaps = 0;
  };
  struct Unread {};

  // The derived reader sets `map_`, and then takes these steps in their order.
  FileReader(PageFile& file, Unread) : file_(file) {}
  static std::vector<TableShape> present_tables();
  void read_manifest_rows();
  // It is no loss if one of the names `dispensable` fails its checksum.
  void read_named(std::span<const ByteView> dispensable);
  void read_journal(const TakeEntry& take);

  std::optional<PageMap> map_;
  NamedValues named_;
  std::array<std::optional<ManifestRow>, kRanges> rows_;
  std::array<std::uint64_t, kRanges> flush_marks_{};  // a row overrides its own
  Commits commits_;
  std::uint64_t bad_rows_ = 0;

 private:
  // How many parts could not be read.
  std::uint64_t read_entries(ByteView entries, std::uint64_t commit, const TakeEntry& take);

  PageFile& file_;
  bool lacks_named_ = false;
  ReplacedRuns replaced_;
};

}  // namespace parley::storage
