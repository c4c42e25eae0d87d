#include "tests/sim/world/old_format.h"

#include <algorithm>
#include <utility>

#include "replication/version/summary.h"
#include "storage/salvage/data_files.h"
#include "tests/fake/old_file.h"
#include "tests/sim/truth/disk_reader.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

constexpr const char* kOldFormatFile = "format-3.db";

const Bytes& sound_value(const storage::Found& copy) {
  if (copy.condition == storage::Condition::Damaged) throw storage::SqliteError{SQLITE_CORRUPT, ""};
  return copy.value;
}

// Those that all formats share.
void copy_tables(const std::string& from, fake::OldFile& to) {
  to.exec("ATTACH '" + from + "' AS present; INSERT INTO named SELECT * FROM present.named");
  const auto file = storage::open_reading(from, SimVfs::kName);
  storage::Statement changes(file, "SELECT sql FROM sqlite_schema WHERE name='changes'");
  if (!changes.step()) return;
  to.exec(Bytes(changes.blob(0)) + "; INSERT INTO main.changes SELECT * FROM present.changes");
}

bool write_old_file(const SimDisk& disk, const std::string& directory) try {
  const DiskContents contents = DiskReader(directory + "/parley.db", disk).read();
  if (contents.records.empty() || std::ranges::count(contents.needs_old_table, true) > 0)
    return false;
  fake::OldFile file(directory + "/" + kOldFormatFile, 3, SimVfs::kName);
  file.summarize = replication::summary_of;
  // Long keys that would be cut to the same bytes stay whole.
  const auto cut = [](const storage::RecordKey& key) {
    return storage::RecordKey{key.keyspace, key.token,
                              key.key.substr(0, migration::kKeyPrefixBytes)};
  };
  std::map<storage::RecordKey, int> uses;
  for (const auto& [key, copy] : contents.flushed) ++uses[cut(key)];
  for (const auto& [key, copy] : contents.flushed) {
    if (!sound_value(copy).empty()) file.put(key, copy.value, uses[cut(key)] > 1);
  }
  for (const auto& [number, commit] : contents.journal) {
    std::vector<std::pair<storage::RecordKey, Bytes>> entries;
    for (const auto& [key, copy] : commit) entries.emplace_back(key, sound_value(copy));
    file.put_commit(number, entries);
  }
  copy_tables(directory + "/parley.db", file);
  migration::FoldMarks marks;
  marks.commits = contents.marks;
  file.put_marks(marks);
  file.finish();
  return true;
} catch (const storage::SqliteError& error) {
  PARLEY_CHECK(error.corrupt() || error.text.find("no such table") != std::string::npos);
  return false;
}

}  // namespace

bool rewrite_in_old_format(SimDisk& disk, const std::string& directory) {
  using Files = storage::DataFiles;
  if (!disk.exists("parley.db-wal") || disk.capacity != SimDisk::kRoomy ||
      disk.exists(Files::kSalvaged) || disk.exists(Files::kCompacted) ||
      disk.exists(Files::kEmptied)) {
    return false;
  }
  auto faults = std::exchange(disk.faults, {});
  disk.kill();
  const bool is_written = write_old_file(disk, directory);
  if (is_written) {
    for (const std::string& name : disk.list_folder("runs")) disk.remove("runs/" + name);
    disk.remove("parley.db-wal");
    PARLEY_CHECK(disk.sync_folder("runs") && disk.rename(kOldFormatFile, "parley.db"));
  }
  disk.remove(kOldFormatFile);
  disk.kill();
  disk.faults = std::move(faults);
  return is_written;
}

}  // namespace parley::sim
