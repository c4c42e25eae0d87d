// ScanOperation: one page of a scan. Goes from span to span and asks as many owners of each as the
// level needs. Keys of which they say different things are read like any other key, which also
// brings the replicas up to date. An owner of a partition lists its own rows first, so that the
// others need only confirm their sum. The driver of a PageBuilder.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/scan/copy_lister.h"
#include "replication/scan/page_builder.h"
#include "replication/scan/scan.h"
#include "replication/scan/span_plan.h"

namespace parley::replication {

// What the scans of one node share.
struct ScanResources {
  explicit ScanResources(const ReplicationWorld& world);

  CopyLister lister;
  // It holds the large pages of ranges. In Throttles::reads they would keep their own reads out.
  runtime::Throttle pages;
  Counter rows, skipped_rows, read_rows, confirmations;  // of ranges
};

class ScanOperation {
 public:
  using Read = std::function<void(ReadRequest, std::function<void(ReadReply)>)>;
  // `read`: its `done` never comes inside the call.
  ScanOperation(Coordination& parts, ScanResources& shared, Read read, ScanRequest request,
                std::function<void(ScanReply)> reply, std::function<void()> ended);
  void start();
  ByteView key() const { return request_.filter.prefix; }

 private:
  void next_span();
  void advance();
  void ask(const std::vector<SpanAnswers::Question>& questions);
  void ask_one(SpanAnswers::Question one);
  bool can_be_confirmed(SpanAnswers::Question question) const;
  void ask_deferred();
  void ask_later(SpanAnswers::Question question);
  void hedge_later();
  void limit_wait(Instant asked);
  bool find_room(std::size_t bytes);
  void wait_for_room();
  void on_part(SpanAnswers::Question question, std::uint64_t round, Result<CopyPart> part);
  bool is_usable(SpanAnswers::Question question, const CopyPart& part) const;
  void merge();
  void read_more();
  void on_read(std::size_t i, ReadReply reply);
  std::string shortfall(const std::string& when) const;
  // What was found up to here is an answer too; without any the error is.
  void stop(Error error);
  void finish(ScanReply page);

  Coordination& parts_;
  ScanResources& shared_;
  const Read read_;
  const ScanRequest request_;
  std::function<void(ScanReply)> reply_;
  std::function<void()> ended_;

  std::unique_ptr<PageBuilder> page_;
  RequestTrace trace_{parts_.world.loop, false};
  Instant reply_by_;
  Instant asked_at_;  // when the present span began to ask
  Span span_;
  std::optional<SpanAnswers> answers_;
  std::map<std::size_t, ErrorCode> failures_;    // of the present span
  std::vector<SpanAnswers::Question> deferred_;  // until this node has listed its own rows
  std::optional<PartSum> own_sum_;               // of these
  bool may_confirm_ = false;
  std::uint64_t round_ = 0;
  bool wrong_ring_ = false;
  bool finished_ = false;
  runtime::Throttle::TicketPtr room_;
  std::size_t held_bytes_ = 0;  // of the page and of this round
  runtime::Timer deadline_timer_, hedge_timer_, ring_timer_, wait_timer_{parts_.world.loop};
  Lifetime alive_;
};

}  // namespace parley::replication
