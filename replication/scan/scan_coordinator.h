// ScanOperation: one page of a scan. Goes from span to span and asks as many owners of each as the
// level needs. Keys of which they say different things are read like any other key, which also
// brings the replicas up to date.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/scan/copy_lister.h"
#include "replication/scan/part_merge.h"
#include "replication/scan/scan.h"
#include "replication/scan/span_plan.h"

namespace parley::replication {

class ScanOperation {
 public:
  using Read = std::function<void(ReadRequest, std::function<void(ReadReply)>)>;
  // `read`: its `done` never comes inside the call.
  ScanOperation(Coordination& parts, CopyLister& lister, Read read, ScanRequest request,
                std::function<void(ScanReply)> reply, std::function<void()> ended);
  void start();

 private:
  // A key of the part that is being taken, with its values once they are known.
  struct Found {
    MergedKey merged;
    std::vector<ReadValue> values = {};
    bool is_there = true;
    std::uint64_t fence = 0;
  };

  bool is_over() const;
  void next_span();
  void advance();
  void ask(const std::vector<SpanAnswers::Question>& questions);
  PartQuestion question(bool holds) const;
  void hedge();
  void on_part(std::size_t owner, std::uint64_t round, Result<CopyPart> part);
  void merge();
  void read_more();
  void on_read(std::size_t i, ReadReply reply);
  void take_found();
  void open(Found& found) const;
  std::string shortfall(const std::string& when) const;
  // What was found up to here is an answer too; without any the error is.
  void stop(Error error);
  void finish();

  Coordination& parts_;
  CopyLister& lister_;
  const Read read_;
  const ScanRequest request_;
  std::function<void(ScanReply)> reply_;
  std::function<void()> ended_;

  ScanReply result_;
  std::size_t bytes_ = 0;  // in the result
  Token at_;               // up to here all is in the result
  Instant reply_by_;
  Span span_;
  std::optional<SpanAnswers> answers_;
  std::map<std::size_t, ErrorCode> failures_;  // of the present span
  std::uint64_t round_ = 0;
  bool wrong_ring_ = false;
  bool finished_ = false;

  std::vector<Found> found_;
  Token through_ = 0;
  std::size_t looked_at_ = 0, reading_ = 0, read_bytes_ = 0;
  std::optional<Token> unread_;      // of the first key that was not read
  std::optional<Error> why_unread_;  // nullopt: the page has no room for it
  runtime::Timer deadline_timer_, hedge_timer_, ring_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
