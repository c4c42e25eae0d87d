// ResultLog: the recent results of one key, so that an operation applies at most once. It is a part
// of the proposal. Pure.
//
// An operation that is listed gets its result again. For the others the log knows the latest time
// at which any dropped operation was first sent. A retry of no later time may be one of them, so
// its outcome is unknown. A first attempt can only have been overtaken by its own retry, so it is
// compared with the dropped retries alone. Every attempt carries the same time, so no clock has to
// be right. Retries stay listed for a while, or first attempts from slower clocks would be refused.
// If clocks were ahead and have been set back, new operations take a time after the dropped ones.
//
// An op-id that a caller chose has no such time. It stays listed for ten minutes instead. After
// a jump of the clocks it may only seem that old, so it stays for ten more if there is room.
// The attempts of a plain put or delete share their time only roughly. It stays for a minute if
// there is room. Plain writes that were replaced before a proposal had them have left no op-ids, so
// one such entry stands for them all.
//
// A result may hold a value that has been deleted since. The first proposal after ten minutes takes
// the value out, and the operation stays listed.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/time/times.h"

namespace parley::replication {

// What a leader knows of the time.
struct LeaderTime : Time {
  WallTime horizon = {};                  // as in runtime::PurgeNumbers
  Duration since_jump = Duration::max();  // as in clock_jumps.h
};

// The log's refusal of an attempt for its time names no pause, unlike a wait for the clocks.
inline bool has_wrong_send_time(const Error& error) {
  return error.code == ErrorCode::ClockSkew && error.retry_after_ms == 0;
}

class ResultLog {
 public:
  static constexpr std::size_t kMaxPinned = 256;  // of each of these three kinds
  static constexpr std::int64_t kCallersIdMs = 600'000, kPlainMs = 60'000,
                                kClockToleranceMs = 15'000;

  struct Attempt {
    OpId op;
    std::uint32_t digest = 0;  // of what it asks
    WallTime first_sent = {};
    bool is_retry = false;
    bool is_plain = false;  // a put or delete
  };

  ResultLog(ByteView encoded, const LeaderTime& time);

  // Its result, or null if it is to be carried out now. With an error it must not be.
  Result<const Bytes*> find(const Attempt& attempt) const;
  void add(const Attempt& attempt, Bytes result);
  // Keeps what was added, what is pinned, and the latest `others`.
  void trim(std::size_t others);

  using HoldsValue = bool (*)(ByteView result);
  enum class Values : std::uint8_t { None, Needed, Outdated };
  // Outdated: replace_outdated() would replace some.
  Values values(HoldsValue holds_value) const;
  void replace_outdated(HoldsValue holds_value, Bytes (*without_value)(ByteView result));

  bool has(const OpId& op) const;
  // The time with which a refused operation should begin again. Usually it is the leader's.
  WallTime time_for_new() const;

  void add_unseen_writes();
  // Whether an attempt of a put or delete may be among these.
  bool may_be_unseen(WallTime first_sent) const;

  // What absorption.h remembers; empty: nothing. It is a pinned entry.
  ByteView losses() const;
  void set_losses(Bytes losses);

  Bytes encode() const;
  WallTime needed_until() const;

 private:
  struct Entry : Attempt {
    WallTime pinned_until;
    Bytes result;
  };
  bool is_pinned(const Entry& entry) const { return entry.pinned_until > time_.safe_date(); }
  bool has_jumped() const { return time_.since_jump < std::chrono::milliseconds(kCallersIdMs); }
  bool is_outdated(const Entry& entry) const;
  std::optional<Error> refusal_of(const Attempt& unlisted) const;

  LeaderTime time_;
  std::vector<Entry> entries_;  // oldest first
  std::size_t added_ = 0;
  WallTime dropped_, dropped_retry_;
};

}  // namespace parley::replication
