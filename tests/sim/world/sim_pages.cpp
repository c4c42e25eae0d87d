#include "tests/sim/world/sim_pages.h"

#include <algorithm>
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

SpoiledRun spoil_run(SimDisk& disk, Random& random) {
  constexpr std::size_t kPage = storage::kPageBytes;
  const auto names = disk.list_folder("runs");
  if (names.empty()) return {};
  const auto draw = [&] { return "runs/" + names[random.below(names.size())]; };
  const std::string name = draw();
  const FilePtr file = disk.open(name, false);
  disk.sync(*file);
  Bytes& bytes = file->written;
  const auto kind = random.below(6);
  if (kind == 0 || bytes.empty()) {
    disk.remove(name);
    return {name, "is lost"};
  }
  const std::size_t at = random.below(bytes.size()), page = at / kPage * kPage;
  switch (kind) {
    case 1: bytes.resize(random.below(2) == 0 ? at : page); return {name, "is cut"};
    case 2: bytes = disk.open(draw(), false)->written; return {name, "is overwritten"};
    case 3: bytes.replace(page, kPage, kPage, '\0'); return {name, "has a page of zeros"};
    default: break;
  }
  // A small run is mostly padding, and its blocks are at the front of its last page.
  char& hit = bytes[std::min(std::max(page, kPage) + random.below(400), bytes.size() - 1)];
  hit = static_cast<char>(hit ^ 1);
  return {name, "has a flipped bit"};
}

}  // namespace parley::sim
