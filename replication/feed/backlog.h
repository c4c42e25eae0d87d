// Backlog: the keys that logs and a scan have named, until a read has dealt with them. It decides
// which keys to read, which reads become events, and how far the position may move. Pure.
#pragma once

#include <deque>
#include <map>
#include <unordered_map>
#include <vector>

#include "replication/feed/changes_codec.h"
#include "replication/feed/follower.h"
#include "replication/feed/position.h"
#include "replication/scan/scan.h"

namespace parley::replication {

class Backlog {
 public:
  static constexpr std::size_t kRoundKeys = 256;
  static constexpr std::size_t kRememberedKeys = 8192;  // and up to as many again
  // A log may name a write before a majority has it. So that a read which overtakes it gives no
  // event of the state before, the key is read again for up to this long.
  static constexpr Duration kMaxHold = 200ms;

  struct Read {
    Bytes key;
    std::optional<ReadReply> reply = {};  // nullopt: it has failed, or was not made
  };

  explicit Backlog(Position position = {}) : position_(std::move(position)) {}

  // Every entry before it has been dealt with.
  const Position& position() const { return position_; }
  // As adapt_position().
  bool adapt(const FeedFacts& facts, WallTime purge_mark);
  bool is_empty() const;

  bool has_room(MemberTag member) const;
  std::optional<storage::LogCursor> listed_to(MemberTag member) const;
  void add(MemberTag member, ChangesReply reply, Instant now);
  // Where the next page of the scan begins, if one is due.
  std::optional<Token> scan_from() const;
  void add(ScanReply page);

  // One round at a time. A read deals only with the entries that were here before it began.
  std::vector<Read> begin_round(Instant now);
  std::vector<FeedEvent> end_round(std::vector<Read> reads, Instant now);
  // When a key that is held back is to be read again.
  std::optional<Instant> next_due() const;

 private:
  struct Entry : storage::LogEntry {  // of a scan: no fingerprint
    WallTime horizon = {};            // 0: the log went on after it
    Instant hold_until = {}, due = {};
    std::optional<std::uint64_t> last_read = {};
    bool is_in_round = false, is_done = false;
  };
  struct Queue {
    std::deque<Entry> entries;
    WallTime horizon = {};
  };

  std::vector<std::deque<Entry>*> queues();
  std::optional<std::uint64_t> last_told(ByteView key) const;
  bool was_told(ByteView key, std::uint64_t fingerprint) const;
  void remember(ByteView key, std::uint64_t fingerprint);
  bool holds_back(const std::vector<Entry*>& entries, std::uint64_t found, Instant now) const;
  void move_cursors();
  bool move_scan();

  Position position_;
  std::map<MemberTag, Queue> logs_;
  std::deque<Entry> scanned_;
  std::optional<ScanReply> scan_page_;  // that named these, without its rows
  // Fingerprints by the hash of their key, in two generations.
  std::unordered_map<std::uint64_t, std::uint64_t> told_, told_earlier_;
};

}  // namespace parley::replication
