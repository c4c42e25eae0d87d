// SnapshotJob: fills one node's part of a snapshot, in steps.
//
// All of it happens in one read transaction of parley.db. Runs never change, so those that its
// manifest names are linked. parley.db changes in place, so its pages are copied. The result is
// what a crash at that moment would have left, and a node starts on it as on any copy of its disk.
// The caller keeps runs from being deleted meanwhile. Any one thread; throws SqliteError.
#pragma once

#include <memory>
#include <optional>

#include "storage/snapshot/side_folders.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

class SnapshotJob {
 public:
  // `part` is an empty one, as SideFolders::begin_snapshot() gives it.
  SnapshotJob(const SideFolders& folders, std::string part, NamedEdit edit);

  // True: the part is whole and durable.
  bool step();

 private:
  void link_runs() const;
  void edit_copy() const;

  const SideFolders& folders_;
  const std::string part_;
  const NamedEdit edit_;
  const File file_;  // of the copy; it outlives the connection to that
  Connection source_, copy_;
  std::unique_ptr<sqlite3_backup, int (*)(sqlite3_backup*)> backup_{nullptr, sqlite3_backup_finish};
};

}  // namespace parley::storage
