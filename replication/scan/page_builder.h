// PageBuilder: makes one page of a scan from the merged listings of its rounds. It decides which
// keys are read singly, which rows count, and where the next page begins. A decider.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "replication/read/read_reply.h"
#include "replication/replica_plan.h"
#include "replication/scan/part_merge.h"
#include "replication/time/times.h"
#include "replication/version/page_sealer.h"

namespace parley::replication {

class PageBuilder {
 public:
  // The request has to outlive this. `clock` gives the time at which the round asked the owners,
  // and is needed only if a row expires.
  PageBuilder(const ScanRequest& request, ScanBounds bounds, ByteView cluster_key,
              std::function<Time()> clock);

  // What is not in the page yet.
  const ScanBounds& rest() const { return rest_; }
  bool has_advanced() const { return has_advanced_; }
  std::size_t bytes() const { return bytes_; }
  bool is_complete() const;
  // The caller adds the owners, the end of their span, and the time. `holds`: as in SpanAnswers.
  PartQuestion question(const ReplicaPlan& plan, bool holds) const;
  // False: the part ends where it was to begin, or before.
  bool is_progress(const CopyPart& part) const;

  // `parts`: as SpanAnswers gives them. The plan has to outlive the round.
  void begin_round(std::vector<CopyPart> parts, const ReplicaPlan& plan);
  // The index of a key to read now. `is_late`: only what the page needs in order to advance.
  std::optional<std::size_t> next_read(bool is_late);
  const Bytes& key(std::size_t index) const { return merged_.keys[index].key; }
  void on_read(std::size_t index, ReadReply reply);
  std::size_t open_reads() const { return round_.open_reads; }
  // Takes the rows up to the first one that is not known. The error is that of its read.
  std::optional<Error> end_round();
  void drop_round();

  // It lacks the level.
  ScanReply finish();

 private:
  enum class State : std::uint8_t { Unknown, Listed, Skipped };
  struct Row {
    State state = State::Unknown;
    ScannedKey found = {};
  };
  struct Round {
    const ReplicaPlan* plan = nullptr;  // null: no round is under way
    std::size_t skipped = 0, open_reads = 0, reads = 0, empty_reads = 0;
    std::size_t read_bytes = 0, largest_read = 0;
    std::size_t failed_at = SIZE_MAX;
    std::optional<Error> failure = {};
    std::optional<Time> time = {};
  };

  bool has_key_cursors() const { return rest_.partitioner.separator.has_value(); }
  bool needs_values() const { return request_.wants == ScanWants::Values || sealer_; }
  bool has_enough_candidates() const;
  std::size_t read_window() const;
  std::optional<WallTime> usable_time();
  std::optional<bool> open(MergedKey& key, ScannedKey& row);
  bool open_plain(MergedKey& key, ScannedKey& row);
  void settle(Row& row, bool is_live);
  std::size_t rows_to_take() const;
  void take(MergedKey& key, Row& row);
  void advance(std::size_t taken);

  const ScanRequest& request_;
  const std::function<Time()> clock_;
  std::optional<PageSealer> sealer_;
  ScanBounds rest_;
  ScanReply page_;
  std::size_t bytes_ = 0;  // of the page
  bool has_advanced_ = false, is_cut_ = false;

  MergedPart merged_;
  std::vector<Row> rows_;  // one for each of its keys that has been examined
  Round round_;
};

}  // namespace parley::replication
