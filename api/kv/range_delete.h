// RangeDelete: deletes the rows of one listed page in their order, a bounded number at a time, and
// says what has become of them. A decider; Access::delete_range drives it.
#pragma once

#include <optional>

#include "api/kv/request.h"

namespace parley::api::kv {

class RangeDelete {
 public:
  static constexpr std::size_t kMaxOpen = 32;

  // The listing began at `begun`, and may have failed.
  RangeDelete(replication::ScanReply page, Instant begun, Instant deadline);

  // A delete to send now. Once there is none and none is open, the result stands.
  std::optional<Write> next(Instant now);
  void answered(const replication::WriteReply& reply);
  // No further delete begins.
  void fail(Error error);
  std::size_t open() const { return open_; }
  bool is_degraded() const { return page_.is_degraded; }
  // It lacks the level and is_degraded.
  RangeDeleted result() const;

 private:
  replication::ScanReply page_;
  const Instant begun_, deadline_;
  std::size_t sent_ = 0, open_ = 0, deleted_ = 0;
  bool has_unknown_ = false, has_stopped_;
  std::optional<Error> error_;
};

}  // namespace parley::api::kv
