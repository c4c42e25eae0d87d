#include "storage/snapshot/snapshot_check.h"

#include <algorithm>
#include <cstring>

#include "base/parse_number.h"
#include "storage/run/run_check.h"
#include "storage/run/run_remains.h"
#include "storage/salvage/file_reader.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr const char *kIsMissing = "is missing", *kIsDamaged = "is damaged";

// A folder that cannot be listed is empty.
std::vector<std::string> entries_of(const DataFiles& files, const std::string& folder) {
  std::vector<std::string> names;
  files.system().list(files.path(folder), names);
  std::ranges::sort(names);
  return names;
}

// The folder of each node, as the beginning of its files' names: "", "nodes/2/" and so on.
std::vector<std::string> node_parts(const DataFiles& copy) {
  std::vector<std::string> parts = {""};
  for (const std::string& entry : entries_of(copy, "nodes")) {
    if (parse_number<std::uint32_t>(entry)) parts.push_back("nodes/" + entry + "/");
  }
  return parts;
}

// The files that a store would read, or find in its way.
std::vector<std::string> store_files(const DataFiles& copy) {
  std::vector<std::string> names;
  for (const std::string& part : node_parts(copy)) {
    for (const std::string& entry : entries_of(copy, part)) {
      if (entry.starts_with(DataFiles::kDatabase)) names.push_back(part + entry);
    }
    for (const std::string& entry : entries_of(copy, part + kRunFolder)) {
      if (const auto run = RunName::parse(entry)) names.push_back(part + run->path());
    }
  }
  return names;
}

// No snapshot has one of these files.
bool has_been_used(const DataFiles& copy) {
  const auto has_traces = [&copy](const std::string& part) {
    return copy.exists(part + "parley.lock") || copy.exists(part + "parley.db-wal") ||
           copy.exists(part + "parley.db.named");
  };
  return has_traces("nodes/") || std::ranges::any_of(node_parts(copy), has_traces);
}

std::string wrong_size_text(std::uint64_t bytes, std::uint64_t needed) {
  return "has " + std::to_string(bytes) + " bytes instead of " + std::to_string(needed);
}

void compare_with_list(const DataFiles& copy, SnapshotReport& report) {
  for (const auto& [name, size] : report.list->sizes) {
    const FileStatus status = copy.status(name);
    if (status.error == ENOENT || status.error == ENOTDIR) {
      report.faults.emplace(name, kIsMissing);
      continue;
    }
    throw_on_error(status.error, SQLITE_IOERR, name, "cannot be read");
    if (const auto bytes = static_cast<std::uint64_t>(status.st_size); bytes != size)
      report.faults.emplace(name, wrong_size_text(bytes, size));
  }
  for (const std::string& name : store_files(copy)) {
    if (!report.list->sizes.contains(name) && name != SnapshotList::kUnopenedMarker)
      report.faults.emplace(name, "is no part of the snapshot");
  }
}

// One node's database and runs. The first fault of a file is the one that counts.
class PartCheck {
 public:
  PartCheck(const DataFiles& copy, const std::string& part, CheckDepth depth,
            SnapshotReport& report)
      : files_(copy.settings(), copy.path(part)), part_(part), depth_(depth), report_(report) {}

  void run(ReadFile read_file) {
    if (!files_.exists(DataFiles::kDatabase)) return note(DataFiles::kDatabase, kIsMissing);
    PageFile pages(files_, {});
    const Bytes header = pages.read(1);
    if (pages.bytes() < kPageBytes) return note(DataFiles::kDatabase, "is cut short");
    if (const auto wrong = judge_header(DataFiles::kDatabase, header)) return note_unread(*wrong);
    const std::uint64_t needed = std::uint64_t{number_at(header, kPageCountAt)} * kPageBytes;
    if (pages.bytes() < needed) note(DataFiles::kDatabase, wrong_size_text(pages.bytes(), needed));
    if (format_in(header) < kSchemaVersion) return;  // it has no runs
    const auto database = read_file(files_, pages);
    database ? check_tables(**database) : note_unread(database.error());
  }

 private:
  static constexpr std::size_t kPageCountAt = 28;  // in SQLite's header

  void note(const std::string& name, const std::string& fault) {
    report_.faults.emplace(part_ + name, fault);
  }

  // A start leaves such a file to the store, which salvages it or says why it cannot.
  void note_unread(const Error& error) {
    if (depth_ == CheckDepth::Sizes) return;
    note(DataFiles::kDatabase,
         error.code == ErrorCode::Damaged ? kIsDamaged : "has an unknown format");
  }

  void check_tables(const FileReader& database) {
    if (part_.empty()) report_.named = database.named();
    bool is_sound = database.is_sound();
    RunFiles runs(files_.settings(), files_.directory(), 1_MiB);
    for (RangeNumber range = 0; range < kRanges; ++range) {
      for (const auto& [key, entry] : database.journal(range))
        is_sound &= entry.digest == 0 || entry.found.condition == Condition::Sound;
      if (!database.row(range)) continue;
      for (const auto& entered : database.row(range)->runs) check_run(runs, entered.info);
    }
    if (!is_sound && depth_ == CheckDepth::Contents) note(DataFiles::kDatabase, kIsDamaged);
  }

  // A store does without a key file, so only a list makes it a fault that one is missing.
  void check_run(RunFiles& runs, const RunInfo& info) {
    const std::string name = info.name.path(), key_file = info.name.key_file().path();
    if (!files_.exists(name)) return note(name, kIsMissing);
    const bool is_read = reads_without_damage([&] {
      const RunPtr run = Run::open(runs, info);
      for (std::size_t i = 0; depth_ == CheckDepth::Contents && i < parts_to_check(*run); ++i) {
        const CheckedPart checked = check_part(*run, i);
        if (!checked.rotten.empty()) note(name, kIsDamaged);
        if (checked.has_bad_key_file && files_.exists(key_file)) note(key_file, kIsDamaged);
      }
    });
    if (!is_read) note(name, report_.list ? kIsDamaged : "is cut short or damaged");
  }

  const DataFiles files_;
  const std::string part_;
  const CheckDepth depth_;
  SnapshotReport& report_;
};

SnapshotReport report_on(const DataFiles& copy, const FurtherNodes& further_nodes, CheckDepth depth,
                         ReadFile read_file) {
  SnapshotReport report{SnapshotList::read(copy), {}, {}};
  if (report.list)
    compare_with_list(copy, report);
  else if (copy.exists(SnapshotList::kFile))
    report.faults.emplace(SnapshotList::kFile, "is cut short or damaged");
  else if (is_marked_unopened(copy))
    report.faults.emplace(SnapshotList::kFile, kIsMissing);
  if (report.list && depth == CheckDepth::Sizes) return report;
  for (const std::string& part : node_parts(copy))
    PartCheck(copy, part, depth, report).run(read_file);
  for (const std::uint32_t number : further_nodes(report.named)) {
    const std::string database = "nodes/" + std::to_string(number) + "/" + DataFiles::kDatabase;
    for (const std::string& name : {database, std::string("nodes/machine")}) {
      if (!copy.exists(name)) report.faults.emplace(name, kIsMissing);
    }
  }
  return report;
}

}  // namespace

bool is_marked_unopened(const DataFiles& copy) {
  const FileStatus marker = copy.status(SnapshotList::kUnopenedMarker);
  return marker.error == 0 && marker.st_size == 0;
}

Result<SnapshotReport> check_snapshot(const DataFiles& copy, const FurtherNodes& further_nodes,
                                      CheckDepth depth, ReadFile read_file) {
  const std::string& path = copy.directory();
  if (const Errno error = copy.status(".").error)
    return Error{ErrorCode::NotFound, path + ": " + std::strerror(error)};
  const bool has_list = copy.exists(SnapshotList::kFile);
  // With both files, a snapshot was put over a used directory, which the list will show.
  if (has_been_used(copy) && !(has_list && is_marked_unopened(copy)))
    return Error{ErrorCode::NotFound, path + " is no snapshot, since a node has run on it"};
  if (!has_list && store_files(copy).empty() && !copy.exists("nodes/machine"))
    return Error{ErrorCode::NotFound, path + " has no file of a snapshot"};
  try {
    return report_on(copy, further_nodes, depth, read_file);
  } catch (const SqliteError& error) {
    return invalid(path + ": " + error.text);
  }
}

std::string find_nested_snapshot(const DataFiles& directory) {
  constexpr std::size_t kMaxFolders = 64;
  std::vector<std::string> folders = {directory.directory()};
  for (std::size_t i = 0; i < folders.size(); ++i) {
    const DataFiles folder(directory.settings(), folders[i]);
    // The snapshots inside a directory that was moved aside are no misplaced copies.
    if (has_been_used(folder)) continue;
    if (i > 0 && !store_files(folder).empty()) return folders[i];
    for (const std::string& entry : entries_of(folder, "")) {
      if (folders.size() < kMaxFolders &&
          S_ISDIR(folder.system().lstat(folder.path(entry)).st_mode))
        folders.push_back(folder.path(entry));
    }
  }
  return "";
}

}  // namespace parley::storage
