// BatchReplay: gives the writes of a logged batch to their owners, and then deletes its record. Any
// number of nodes may do that at once. A driver.
#pragma once

#include <list>

#include "replication/batch/batch_record.h"
#include "replication/write/direct_write.h"

namespace parley::replication {

// A request to the leader of a batch's record.
SerialRequest batch_log_request(SerialRequest::Kind kind, const KeyspaceId& log, const OpId& batch,
                                Instant deadline);

class BatchReplay {
 public:
  // `written` tells the first write that has not met its level. `ended` follows it. Both may come
  // inside start().
  BatchReplay(Coordination& parts, const KeyspaceId& log, const OpId& batch,
              std::function<void(Status)> written, std::function<void()> ended);

  // `wanted` is empty, or has each write's level and what the leader of a serial key is to do.
  void start(const BatchRecord& record, std::vector<WriteRequest> wanted, Instant deadline);

 private:
  void on_written(std::size_t index, const std::optional<Error>& error);
  void on_ended();

  Coordination& parts_;
  SerialRequest delete_;
  std::function<void(Status)> written_;
  std::function<void()> ended_;
  std::list<DirectWrite> writes_;
  std::size_t unanswered_ = 1;  // these two count a step of its own
  std::size_t running_ = 1;
  Status status_ = Done{};
  std::optional<LeaderCall> delete_call_;
  Lifetime alive_;
};

}  // namespace parley::replication
