// Sends the scattered pages of a checkpoint to the disk a few at a time.
//
// Left to itself, the kernel keeps them until the sync and then queues them all at once. A commit
// that comes just after them waits for all. Here each portion leaves when the one before it has
// arrived, so a commit waits for one portion. Neighbouring pages count as one: a disk takes them in
// one request.
//
// It makes nothing durable: the checkpoint's sync still follows. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <utility>

#include "storage/disk/file.h"

namespace parley::storage {

class WriteBehind {
 public:
  static constexpr int kPortion = 32;  // places in the file

  explicit WriteBehind(const File& database) : database_(database) {}

  void wrote(std::int64_t offset, std::int64_t bytes) {
    if (std::exchange(end_, offset + bytes) == offset || ++places_ < kPortion) return;
    places_ = 0;
    if (database_.send_pages(0) != 0) failed_ = true;
  }
  void synced() { places_ = 0; }
  // The disk has refused pages. A file system may say that only once, so no later sync can be
  // trusted.
  bool has_failed() const { return failed_; }

 private:
  const File& database_;
  std::int64_t end_ = -1;  // of the last write
  int places_ = 0;
  bool failed_ = false;
};

}  // namespace parley::storage
