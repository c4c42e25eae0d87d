// A second copy of the named values, in the file `parley.db.named`. They say who the node is and
// who its peers are, and in the database they share one page. Only a salvage reads the copy. It is
// written in the background and may be a moment behind, which a rebuild allows for.
//
//   XXH3-64 of the rest, the database's format u32, then each name and value with its size u32
#pragma once

#include <mutex>

#include "storage/batch_queue.h"
#include "storage/salvage/data_files.h"
#include "storage/salvage/salvage.h"

namespace parley::storage {

class NamedBackup {
 public:
  struct Content {
    std::int64_t format = 0;
    NamedValues named;
  };
  // Empty if there is no sound copy. Throws SqliteError.
  static Content load(const DataFiles& files);

  NamedBackup(const DataFiles& files, Logger log);
  ~NamedBackup();
  void save(const NamedValues& named);

 private:
  struct Wake {};
  void write_newest();

  const DataFiles files_;
  const Logger log_;
  bool has_failed_ = false;  // the last write
  std::mutex mutex_;
  Bytes newest_;                             // guarded; empty: nothing waits
  std::unique_ptr<BatchQueue<Wake>> queue_;  // none without threads
};

}  // namespace parley::storage
