// RetryLog: what a key remembers of the writes that were sent more than once. A value; pure.
//
// Each attempt of such a write may get a dot of its own, and whoever replaces the write has usually
// seen only one. So an attempt that is marked as a retry is logged with its dot, and the log
// travels with the context. Logs merge by union. From the log follow three rules:
//  - Where siblings are kept, all attempts are replaced once a logged one is. A repeat that has
//    read an earlier attempt is a new write, and stays (attempt_context.h).
//  - Where the last writer wins, no attempt ranks above the lowest confirmed one.
//  - All attempts have the expiry of the latest touch, or else that of the confirmed ones.
// What a leader has written is ordered already, so the first two rules leave it alone.
// docs/internals/versions.md has the reasons and the bounds.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "replication/version/version.h"

namespace parley::replication {

// A SentWrite without its value.
struct WriteId {
  OpId op;
  std::uint32_t digest = 0;  // of the value; 0: a delete
  auto operator<=>(const WriteId&) const = default;
};
WriteId write_id(const OpId& op, const std::optional<Bytes>& value);
WriteId write_id(const Sibling& sibling);

struct LoggedAttempt {
  WriteId id;
  Dot dot;
  Stamp stamp = 0;
  bool is_confirmed = false;  // its origin may have acknowledged it
  WallTime time = {};         // when it was logged
  bool operator==(const LoggedAttempt&) const = default;
};

struct RetryLog {
  static constexpr std::size_t kMaxAttempts = 1024;
  static constexpr std::size_t kAttemptBytes = 16 + 4 + 4 + 8 + 8 + 1 + 8;
  // An attempt may be on its way from a client, of which a purge knows nothing.
  static constexpr std::int64_t kMinAgeMs = 600'000;

  std::vector<LoggedAttempt> attempts;  // by id and dot; the context covers them all
  WallTime dropped = {};                // attempts up to this time are forgotten

  std::span<const LoggedAttempt> of(const WriteId& id) const;
  // An expired value matches by its op-id alone.
  std::span<const LoggedAttempt> of(const Sibling& sibling) const;

  // The union. It needs trim(), once the rules have seen all of it.
  void merge(const RetryLog& other);
  void trim();

  // Dots are written as positions in `context`.
  void encode(ByteWriter& out, const VersionVector& context) const;
  static std::optional<RetryLog> decode(ByteReader& in, const VersionVector& context);
  bool operator==(const RetryLog&) const = default;
};

// The three rules.
void drop_replaced_attempts(const RetryLog& log, std::vector<Sibling>& siblings);
std::pair<Stamp, Dot> rank_of(const RetryLog& log, const Sibling& sibling);
void share_expiry(const RetryLog& log, std::span<Sibling> siblings);

// Whether a sibling is of a logged write.
bool has_retried_sibling(const VersionSet& set);
// Adds an attempt whose dot the set covers, as the newest one, or confirms it.
void log_attempt(VersionSet& set, LoggedAttempt attempt, WallTime now);
// A stamp from before its write was sent is never confirmed, as all attempts would lose with it.
inline bool is_too_early(Stamp stamp, WallTime earliest) {
  return stamp != 0 && wall_of(stamp) < earliest;
}
// Confirms the attempt of this write that readers may have seen, unless one is confirmed already.
void confirm_attempt(VersionSet& set, const WriteId& id, WallTime earliest, WallTime now);
// Forgets what a purge up to `horizon` has brought to all owners.
void drop_old_attempts(VersionSet& set, WallTime horizon, WallTime now);
// When the oldest attempt was logged; 0: there is none.
WallTime oldest_attempt(const VersionSet& set);

}  // namespace parley::replication
