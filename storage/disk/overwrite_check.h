// OverwriteCheck: notices that somebody else has written into parley.db, as `cp` does. The file
// keeps its inode then, and a mix of old and new pages can look sound. Only checkpoints change it,
// so from the sync that ends one to the next one its first pages must stay as they are. These hold
// the roots of all tables. Any thread; calls may block.
#pragma once

#include <functional>
#include <mutex>
#include <optional>

#include "storage/disk/file.h"

namespace parley::storage {

class OverwriteCheck {
 public:
  explicit OverwriteCheck(const File& database) : database_(database) {}

  // Nothing is checked before this call, during which no checkpoint may run. `found` comes once.
  void start(std::function<void()> found);
  bool is_overwritten();
  // False: the file is overwritten, and the checkpoint must leave it alone.
  bool begin_change();
  void synced();

 private:
  std::optional<std::uint64_t> read_checksum() const;
  bool compare();

  const File& database_;
  std::mutex mutex_;  // guards the rest
  std::function<void()> found_;
  std::optional<std::uint64_t> checksum_;  // none during a checkpoint
  bool is_overwritten_ = false;
};

}  // namespace parley::storage
