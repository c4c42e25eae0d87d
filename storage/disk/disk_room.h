// Whether the disk has room for more, as far as one can know without trying. Looks at most every
// 100 ms. Both of the store's threads ask it.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "base/log.h"
#include "base/units.h"

namespace parley::storage {

class DiskRoom {
 public:
  enum class Left : std::uint8_t {
    Enough,
    Reserve,  // less than is to be kept free: for what makes room
    Little,   // less than half of that: for what the node needs itself
    None,     // SQLite found none just now
  };
  // Both functions are called from any thread.
  DiskRoom(std::function<std::uint64_t()> free_bytes, std::uint64_t least,
           std::function<Instant()> now, Logger log)
      : free_bytes_(std::move(free_bytes)), least_(least), now_(std::move(now)), log_(log) {}

  Left look();
  void found_none(const char* during);
  // A commit proved that there is some: free bytes alone prove nothing, a quota may be less.
  void found_some();
  // Of the file, which keeps the room of what was erased. To use it the log needs some of the
  // disk's.
  void set_reusable(std::uint64_t bytes) { reusable_.store(bytes, std::memory_order_relaxed); }

 private:
  const std::function<std::uint64_t()> free_bytes_;
  const std::uint64_t least_;
  const std::function<Instant()> now_;
  const Logger log_;
  std::atomic<std::uint64_t> reusable_{0};

  std::mutex mutex_;  // guards all below
  Left left_ = Left::Enough;
  bool known_ = false;
  bool full_ = false;  // as last logged
  Instant looked_{};
};

}  // namespace parley::storage
