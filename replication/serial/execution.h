// Execution: applies requests to a proposal, one after another, each at most once. Their replies
// hold if that proposal is chosen. Pure.
#pragma once

#include <optional>

#include "replication/serial/result_log.h"
#include "replication/serial/serial_request.h"
#include "replication/version/mint.h"
#include "replication/version/serial_record.h"

namespace parley::replication {

// All that a round depends on, besides its record and its requests.
struct RoundSettings {
  LeaderTime time;
  std::uint64_t nonce = 0;  // drawn for this round
  bool last_writer_wins = false;
  MintLimits limits = {64, 4_MiB};
  std::size_t max_value_bytes = 1_MiB;
  ByteView cluster_key = {};
  const RecentWrites* recent = nullptr;
};

class Execution {
 public:
  // A larger result is not kept: a retry only learns that the operation was applied.
  static constexpr std::size_t kMaxResultBytes = 1_KiB;

  // It absorbs `plain` first, and borrows the other two. The proposal is complete after finish().
  Execution(Proposal& proposal, const VersionSet& plain, const RoundSettings& settings);

  SerialReply run(const SerialRequest& request);
  // Further requests are to wait for the next round, so that this turn of the loop stays short.
  bool is_full() const { return work_ >= 2_MiB; }
  std::size_t work() const { return work_; }
  void finish();

  // Before `plain` is absorbed: logs the attempts that the proposal has had of its retried writes.
  static void log_earlier_attempts(Proposal& proposal, const VersionSet& plain,
                                   const RoundSettings& settings);
  // Whether a result of the ResultLog may tell what the key has held.
  static bool holds_value(ByteView result);

 private:
  struct Applied;

  // An error of these is about this leader or this attempt, and is not kept as the result.
  Result<Applied> apply_once(const SerialRequest& request, const CausalContext& seen);
  Result<Applied> put(const SerialRequest& request, const CausalContext& seen);
  Result<Applied> touch(const WriteRequest& write);
  Result<Applied> run_commands(const SerialRequest& request);
  Result<Applied> open_batch(const WriteRequest& write);
  Status update_crdt(values::KeyState& state);
  Result<Applied> absorbed(const SerialRequest& request, const CausalContext& seen);
  Result<Applied> write_anew(const SerialRequest& request, const Sibling& lost,
                             const CausalContext& seen);
  std::optional<Error> unreadable() const;

  std::uint64_t next_counter() const;
  Dot replace_all(std::optional<Bytes> value, ValueType type, WallTime expires);
  // Makes the write replace all that the key holds.
  void see_all(MintRequest& mint) const;
  Dot add_version(MintRequest&& mint, Stamp stamp);

  Proposal& proposal_;
  VersionSet& set_;
  const RoundSettings& settings_;
  const LeaderTime& time_;
  ResultLog log_;
  std::size_t work_ = 0;
};

}  // namespace parley::replication
