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
#include <functional>
#include <string>
#include <utility>

namespace parley::storage {

class WriteBehind {
 public:
  static constexpr int kPortion = 32;  // places in the file

  // Waits for what was sent before, and sends what was written since. Gives 0 or an errno.
  using Send = std::function<int()>;
  explicit WriteBehind(Send send) : send_(std::move(send)) {}

  void wrote(std::int64_t offset, std::int64_t bytes);
  void synced() { places_ = 0; }
  // The disk has refused pages. A file system may say that only once, so no later sync can be
  // trusted.
  bool has_failed() const { return failed_; }

 private:
  const Send send_;
  std::int64_t end_ = -1;  // of the last write
  int places_ = 0;
  bool failed_ = false;
};

// For a file of this machine. The result must outlive all connections to the database: closing any
// descriptor of a file drops the locks that SQLite has on it.
WriteBehind::Send send_pages_of(const std::string& path);

}  // namespace parley::storage
