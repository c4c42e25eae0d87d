// BatchOperation: one attempt at a client's atomic batch. It reads all keys, logs the versions that
// replace what it found, and replays the log's record, which may be that of an earlier attempt.
//
// Until the record is proposed, the outcome of a first attempt is not_written. Once it is chosen,
// the batch will finish. A retry that cannot log it still looks for the record of an earlier
// attempt.
//
// A batch holds no room while it waits for more, or batches would block each other. If its touches
// meet large values, it only measures them, waits for room for all, and reads again within that.
#pragma once

#include <memory>
#include <vector>

#include "replication/batch/batch_replay.h"
#include "replication/read/read_coordinator.h"

namespace parley::replication {

// What is wrong with a batch, whatever the state of the cluster.
std::optional<Error> batch_trouble(const ReplicationOptions& options,
                                   const std::vector<WriteRequest>& writes);

class BatchOperation {
 public:
  BatchOperation(Coordination& parts, BatchRequest&& request,
                 std::function<void(BatchReply&&)> reply, std::function<void()> ended);

  void start();
  ByteView key() const { return request_.writes.front().key; }

 private:
  struct Read {
    std::unique_ptr<ReadOperation> operation;
    VersionSet set;      // once that has ended
    ClearedPtr cleared;  // of that set, while it had its values
  };

  void next_step(void (BatchOperation::*step)());
  void check();
  std::optional<Error> plan_writes();
  void begin();
  void ask_time(TimeNeed::Check check, void (BatchOperation::*then)(WriteTime));
  void admit(WriteTime time);
  void read_all(bool at_own_level, Instant deadline, void (BatchOperation::*then)());
  void read_next(bool at_own_level, Instant deadline, void (BatchOperation::*then)());
  void end_read(std::size_t index);
  bool keeps_values() const;
  void read_again_with_room();
  void log();
  void date(WriteTime time);
  void decide(const BatchStamp& stamp);
  void refuse(Error error);
  void ask_log(SerialRequest request);
  void on_log(SerialReply&& reply);
  void continue_earlier(const Sibling& logged);
  void replay(bool is_own);
  void answer_logged();
  void finish(std::optional<Error> error, bool is_logged = false);

  Coordination& parts_;
  BatchRequest request_;
  std::function<void(BatchReply&&)> reply_;
  std::function<void()> ended_;
  membership::ViewPtr view_;
  KeyspaceId log_;
  BatchRecord record_;
  std::vector<LocalRead> local_reads_;                   // by the levels before they were raised
  bool exceeds_majority_ = false;                        // some write's level does
  TimeNeed::Check clock_check_ = TimeNeed::Check::None;  // that its writes need
  std::optional<DeferredCheck> deferred_;                // set if that check follows the reads
  std::optional<runtime::Throttle> own_throttle_;        // for reads within `touched_room_`
  std::vector<Read> reads_;                              // one for each write
  runtime::Throttle::TicketPtr touched_room_;            // for their values, until logged
  std::size_t next_read_ = 0, unread_ = 0;               // of those that have begun
  std::size_t touched_bytes_ = 0, max_read_bytes_ = 0;
  std::optional<Error> trouble_;  // why this attempt cannot log the batch, or meet its levels
  std::optional<LeaderCall> log_call_;
  std::optional<BatchReplay> replay_;
  Stall stall_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
