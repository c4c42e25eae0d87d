#include "tools/daemon/restored_copy.h"

#include "base/command_text.h"
#include "membership/records/stored_owner.h"
#include "migration/database/migrate_database.h"
#include "storage/snapshot/snapshot_check.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::daemon {
namespace {

using storage::SnapshotList;

// The operator makes this file to start on a copy as it is. Unlike a flag, it counts only once.
constexpr const char* kForceMarker = "parley.force";

std::string first_faults_text(const storage::SnapshotReport& report) {
  constexpr std::size_t kMaxNamed = 3;
  std::string text;
  std::size_t count = 0;
  for (const auto& [file, fault] : report.faults) {
    if (++count <= kMaxNamed) text.append(count > 1 ? ", " : "").append(file + " ").append(fault);
  }
  if (count > kMaxNamed) text += ", and so on for " + std::to_string(count) + " files in all";
  return text;
}

// Empty: nothing is wrong with the directory.
Result<std::string> objection_to(const storage::DataFiles& files, const Logger& log) {
  const auto seats = [](const auto& named) {
    return membership::stored_owner(named).further_seats;
  };
  const auto report =
      check_snapshot(files, seats, storage::CheckDepth::Sizes, migration::read_any_format);
  if (!report && report.error().code != ErrorCode::NotFound) return report.error();
  if (!report) {
    const std::string nested = find_nested_snapshot(files);
    if (nested.empty()) return nested;
    return "it has no data, but a snapshot lies in " + nested +
           ". Move all that this folder has up into the data directory";
  }
  if (!report->faults.empty()) {
    return "it is no whole copy of a snapshot: " + first_faults_text(*report) +
           ". Put a whole copy into an empty directory, and check it with " +
           command_text("snapshot verify", {files.directory()});
  }
  if (report->list) log.info("snapshot.restored", {{"name", report->list->id.name}});
  return std::string();
}

}  // namespace

Status admit_restored_copy(const std::string& data_dir, const Logger& log) {
  if (data_dir.empty()) return Done{};  // The store says what is wrong with that.
  const storage::DataFiles files({}, data_dir);
  const auto objection = objection_to(files, log);
  if (!objection) return objection.error();
  if (!objection->empty() && !files.exists(kForceMarker)) {
    return invalid("data directory " + data_dir + ": " + *objection +
                   ". Nothing was changed. To start as it is, and lose the missing keys that no "
                   "other replica has, run `touch " +
                   shell_quoted(files.path(kForceMarker)) + "` first");
  }
  if (!objection->empty()) log.warn("snapshot.forced", {{"reason", *objection}});
  try {
    // In this order, a crash leaves a copy that passes again. The directory is not locked yet, and
    // a node that runs on it may be writing a file with the marker's name.
    if (files.exists(SnapshotList::kFile) && is_marked_unopened(files))
      files.remove(SnapshotList::kUnopenedMarker);
    files.remove(SnapshotList::kFile);
    files.remove(kForceMarker);
  } catch (const storage::SqliteError& error) {
    return invalid("data directory " + data_dir + ": " + error.text);
  }
  return Done{};
}

}  // namespace parley::daemon
