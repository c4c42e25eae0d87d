#include "migration/database/change_table.h"

#include "storage/changes/change_writer.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {
namespace {

constexpr ByteView kChangesName = "changes";
constexpr storage::Table kChanges = 0;

// The new pages may be half empty.
storage::TableShape shape_of_changes(std::uint64_t& needed_bytes) {
  const auto count = [&needed_bytes](const storage::TablePage&, auto cells) {
    for (const storage::Cell& cell : cells)
      needed_bytes += 2 * (cell.size + 8) + (cell.overflow == 0 ? 0 : storage::kPageBytes);
  };
  return {kChangesName, "iiib", false, nullptr, count};
}

}  // namespace

ChangeTable::ChangeTable(storage::PageFile& pages)
    : map_(pages, {shape_of_changes(needed_bytes_)}, true),
      is_kept_(storage::RawSchema(pages.read(1)).root_of(kChangesName) != 0 &&
               !map_.has_hole(kChanges)) {}

// A row that has rotted or is missing resets those who come to it, since each has a digest, and
// continues the hash of the one before.
void ChangeTable::copy_to(const storage::Connection& database) {
  if (!is_kept_) return;
  storage::create_change_table(database);
  storage::Statement insert(database, "INSERT OR IGNORE INTO changes VALUES(?1,?2,?3,?4)");
  for (const storage::TablePage& page : map_.pages(kChanges)) {
    for (const storage::Cell& cell : map_.cells(kChanges, page.number)) {
      const Bytes bytes = map_.whole_row(cell);
      const auto columns = storage::RawRow(bytes).columns;
      insert.with(columns[0].number, columns[1].number, columns[2].number, columns[3].bytes).run();
    }
  }
}

}  // namespace parley::migration
