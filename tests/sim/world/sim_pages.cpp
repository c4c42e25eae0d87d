#include "tests/sim/world/sim_pages.h"

#include <set>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {

std::string zero_pages(SimDisk& disk, const std::string& directory, PageLoss loss, Random& random) {
  constexpr std::size_t kPage = storage::kPageBytes, kPointerMap = 2, kNamedRoot = 3;
  constexpr char kInteriorWithoutRows = 5;
  const FilePtr file = disk.open("parley.db", false);
  if (!file) return {};  // a salvage is about to put its copy there
  auto faults = std::exchange(disk.faults, {});
  bool is_full = false;  // the log does not fit into the file
  try {
    storage::open_reading(directory + "/parley.db", SimVfs::kName)
        .exec("PRAGMA wal_checkpoint(TRUNCATE)");
  } catch (const storage::SqliteError& error) {
    is_full = error.disk_full();
    PARLEY_CHECK(is_full || error.corrupt());
  }
  disk.faults = std::move(faults);
  disk.kill();
  if (is_full) return {};
  const std::size_t count = file->written.size() / kPage;
  std::set<std::size_t> pages;
  if (loss == PageLoss::Any) {
    for (auto left = 1 + random.below(4); left > 0; --left) pages.insert(1 + random.below(count));
  } else {
    pages.insert(loss == PageLoss::Header || random.below(2) == 0 ? 1 : kNamedRoot);
  }
  for (std::size_t page = 2; loss == PageLoss::NoRecord && page <= count; ++page) {
    const bool points =
        page == kPointerMap || file->written[(page - 1) * kPage] == kInteriorWithoutRows;
    if (points && random.below(2) == 0) pages.insert(page);
  }
  std::string text;
  for (const std::size_t page : pages) {
    disk.write(*file, static_cast<std::int64_t>((page - 1) * kPage), Bytes(kPage, '\0'));
    text += " " + std::to_string(page);
  }
  disk.sync(*file);
  return text;
}

}  // namespace parley::sim
