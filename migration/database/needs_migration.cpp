#include "migration/database/needs_migration.h"

#include <algorithm>

#include "migration/database/old_file_reader.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {
namespace {

enum class FileAge : std::uint8_t { Present, Old, Unknown };

// Old entries come first, so the first row with any entry tells.
bool may_have_old_entries(storage::PageFile& pages) {
  constexpr int kMaxPages = 64;
  std::vector<storage::PageNumber> waiting = {storage::RawSchema(pages.read(1)).root_of("journal")};
  for (int count = 0; !waiting.empty() && count < kMaxPages; ++count) {
    const auto page = storage::BtreePage::parse(pages.read(waiting.back()), waiting.back());
    waiting.pop_back();
    if (!page || !page->is_whole) return true;
    for (const storage::Cell& cell : page->cells) {
      const storage::RawRow row(cell.local);
      if (row.types != "nb") return true;
      if (!row.columns[1].bytes.empty()) return !storage::starts_with_entry(row.columns[1].bytes);
    }
    waiting.insert(waiting.end(), page->children.rbegin(), page->children.rend());
  }
  return !waiting.empty();
}

// The first page is taken from the file itself, as a store takes it. The one in the log is never
// older.
FileAge age_at_a_look(const storage::DataFiles& files) {
  constexpr std::size_t kCanShrinkAt = 52;  // in SQLite's header
  const storage::File file = files.open(files.current());
  Bytes first(std::min<std::uint64_t>(file.size(), storage::kPageBytes), '\0');
  file.try_read(0, first);
  if (storage::is_old_file(first)) return FileAge::Old;
  if (const auto wrong = storage::judge_header({}, first))
    return wrong->code == ErrorCode::Damaged ? FileAge::Unknown : FileAge::Present;
  const storage::RawSchema schema(first);
  const auto has = [&schema](ByteView table) { return schema.root_of(table) != 0; };
  if (has("hints") || has("blobs")) return FileAge::Old;
  if (!schema.is_whole() || !has("named") || !has("journal") || !has("manifest"))
    return FileAge::Unknown;
  // Only a file that was made in an earlier format has this table. Where 0.4 to 0.6 have moved all
  // of its records, it may still be unable to shrink, or have old entries that are flushed.
  if (!has("keyspaces")) return FileAge::Present;
  if (storage::number_at(first, kCanShrinkAt) == 0) return FileAge::Old;
  storage::PageFile pages(files, {});
  return may_have_old_entries(pages) ? FileAge::Unknown : FileAge::Present;
}

}  // namespace

bool needs_migration(const storage::DataFiles& files, const std::function<void()>& progress) {
  const storage::FileStatus status = files.status(files.current());
  if (status.error != ENOENT && (status.error != 0 || !S_ISREG(status.st_mode))) return false;
  // The log of a lost file counts only where there are runs.
  if ((status.error != 0 || status.st_size == 0) && files.runs().empty()) return false;
  if (const FileAge age = age_at_a_look(files); age != FileAge::Unknown) return age == FileAge::Old;
  storage::PageFile pages(files, progress);
  return OldFileReader(files, pages).has_old_contents();
}

}  // namespace parley::migration
