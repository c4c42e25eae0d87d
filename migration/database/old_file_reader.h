// Reads a parley.db of any format, however damaged it is. Throws SqliteError.
//
// Formats 1 to 3 keep all records in the *old table*. Releases 0.4 to 0.6 raised such a file to
// format 4 at once, and moved the table into runs range by range while they served. So the table is
// the base of each range whose row in the manifest still needs it.
#pragma once

#include "migration/database/old_pages.h"
#include "storage/salvage/file_reader.h"

namespace parley::migration {

class OldFileReader final : public storage::FileReader {
 public:
  OldFileReader(const storage::DataFiles& files, storage::PageFile& pages);

  // False: the reader of the present format finds as much.
  bool has_old_contents() const { return has_old_contents_; }
  storage::PageFile& pages() const { return pages_; }

  bool has_base(storage::RangeNumber range) const override;
  storage::SourcePtr base(storage::RangeNumber range, bool hints, bool records) override;
  bool may_uncover_any_record() const override;

 private:
  void map_tables(std::int64_t format);
  void read_marks(std::int64_t format);
  void read_both_journals(const storage::DataFiles& files);
  // Shows each key with this keyspace and token that the file or a run has.
  void find_keys(const storage::DataFiles& files, const Commits& known,
                 const storage::KeyView& like, const std::function<void(ByteView)>& see);
  void restore_key(const storage::DataFiles& files, const Commits& known, bool is_old,
                   storage::JournalEntry& entry);

  storage::PageFile& pages_;
  std::optional<OldPages> old_pages_;
  std::int64_t last_number_ = INT64_MIN;  // in the tree of the journal, while it is mapped
  bool is_journal_in_order_ = true, has_old_contents_ = false;
};

}  // namespace parley::migration
