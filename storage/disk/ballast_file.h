// The file that holds the ballast (compaction/ballast.h). Its blocks are allocated and never
// written, and nothing depends on what a crash leaves of it. One thread at a time.
#pragma once

#include <string>

#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

class BallastFile {
 public:
  static constexpr const char* kName = "parley.ballast";

  // A file with holes, as a copy may have, is deleted.
  BallastFile(const SqliteSettings& settings, const std::string& directory);

  std::int64_t bytes() const { return bytes_; }
  // Somebody may delete or cut the file. This tells what is left of `bytes`, on any thread.
  std::int64_t left_of(std::int64_t bytes) const;
  void refresh() { bytes_ = left_of(bytes_); }
  // False: there is no room, and nothing has changed. Other failures throw SqliteError.
  bool resize(std::int64_t bytes);

 private:
  FileSystem& system_;
  const std::string path_;
  std::int64_t bytes_ = 0;
};

}  // namespace parley::storage
