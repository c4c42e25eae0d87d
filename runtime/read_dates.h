// ReadDates: since when the bytes that a stream reads next may have waited. Pure.
//
// The kernel knows only when the newest bytes came. So the bytes that wait at the end of a
// standstill count from its beginning, unless they came in one segment. All later bytes are new,
// with one exception. If the socket may have been full, its sender may have a *backlog* from the
// standstill, which follows as room is made. That is as old, and ends when the sender falls quiet.
#pragma once

#include <cstddef>

#include "base/units.h"

namespace parley::runtime {

// What waits in a socket.
struct UnreadBytes {
  std::size_t count = 0;
  Instant newest{};  // when the last segment came
  bool is_one_segment = false;
  bool may_have_backlog = false;  // they are so many that their sender may have had to stop
};

class ReadDates {
 public:
  // A sender that never falls quiet is taken to have no more backlog after so many bytes, which is
  // twice what Linux buffers for it, or after so many waits.
  static constexpr std::size_t kMaxBacklogBytes = 8_MiB;
  static constexpr int kMaxWaits = 32;

  // A standstill that began at `begin` has just ended.
  void after_standstill(Instant begin, const UnreadBytes& unread);

  // A read must take no more than these, or new bytes would get their date. 0: all bytes are new.
  std::size_t old_bytes() const { return old_bytes_; }
  Instant next_date(Instant now) const { return old_bytes_ > 0 ? old_since_ : now; }
  void took(std::size_t bytes) { old_bytes_ -= bytes < old_bytes_ ? bytes : old_bytes_; }

  // All old bytes are read, but more may follow. Before its next read, the stream calls
  // add_backlog() if bytes wait, and otherwise waits for some round trips and calls after_wait().
  bool awaits_backlog() const { return old_bytes_ == 0 && backlog_room_ > 0; }
  void add_backlog(std::size_t bytes);
  void after_wait(const UnreadBytes& unread);

 private:
  std::size_t old_bytes_ = 0;
  std::size_t backlog_room_ = 0;  // so many more bytes may be backlog
  int waits_ = 0;
  Instant old_since_{};
};

}  // namespace parley::runtime
