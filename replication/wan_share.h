// WanShare: admits the requests that wait for another data centre. They get only a part of a node's
// room, and have a pace of their own, so that a silent centre keeps no local request out. A
// decider.
#pragma once

#include <cstddef>

#include "replication/options.h"
#include "replication/pace.h"

namespace parley::replication {

class WanShare {
 public:
  // `bytes`: of the values that the request writes.
  bool admit(const ReplicationOptions& options, std::size_t bytes) {
    const std::size_t max = options.max_in_flight();
    if (2 * unanswered_ >= max || operations_ >= max || !pace_.allows(unanswered_)) return false;
    if (bytes > 0 && bytes_ >= options.max_write_bytes() / 8) return false;
    ++unanswered_;
    ++operations_;
    bytes_ += bytes;
    return true;
  }
  void answered(Instant now) { pace_.answered(now, --unanswered_); }
  void ended(std::size_t bytes) {
    --operations_;
    bytes_ -= bytes;
  }
  std::size_t unanswered() const { return unanswered_; }

 private:
  std::size_t unanswered_ = 0, operations_ = 0, bytes_ = 0;
  Pace pace_;
};

}  // namespace parley::replication
