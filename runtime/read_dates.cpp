#include "runtime/read_dates.h"

#include <algorithm>

namespace parley::runtime {

// Bytes that are left from an earlier standstill keep their date, and pass it on to these.
void ReadDates::after_standstill(Instant begin, const UnreadBytes& unread) {
  if (old_bytes_ == 0 && backlog_room_ == 0) {
    old_since_ = unread.is_one_segment ? unread.newest : std::min(begin, unread.newest);
  }
  old_bytes_ = unread.count;
  if (!unread.may_have_backlog || backlog_room_ > 0) return;
  backlog_room_ = kMaxBacklogBytes;
  waits_ = 0;
}

void ReadDates::add_backlog(std::size_t bytes) {
  old_bytes_ = bytes;
  backlog_room_ -= std::min(backlog_room_, bytes);
}

void ReadDates::after_wait(const UnreadBytes& unread) {
  add_backlog(unread.count);
  if (!unread.may_have_backlog || ++waits_ == kMaxWaits) backlog_room_ = 0;
}

}  // namespace parley::runtime
