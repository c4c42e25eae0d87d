// Client requests and their replies, as plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/at_least.h"
#include "base/bytes.h"
#include "base/command.h"
#include "base/expiry.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/retry_age.h"
#include "base/units.h"
#include "replication/level.h"
#include "storage/store.h"

namespace parley::replication {

enum class Outcome : std::uint8_t {
  Ok,          // the level was met
  NotWritten,  // provably no replica has it nor ever will (reads: unavailable)
  Unknown,     // sent, and fewer than required answered in time; may appear later
};
const char* to_text(Outcome outcome);

enum class ReplicaState : std::uint8_t { Durable, Memory, Hinted, Failed, NoAnswer, Pending };
const char* to_text(ReplicaState state);

struct ReplicaReceipt {
  NodeId node;
  std::string address;
  ReplicaState state = ReplicaState::Pending;
  std::string hint_holder;  // address; Hinted only
};

struct TraceRow {
  NodeId node;
  std::string address;
  std::string what;               // "mint", "write", "read", "repair", "hint for ADDRESS", ...
  std::int64_t sent_us = 0;       // since the request began
  std::int64_t answered_us = -1;  // -1: not when the reply left
  std::string outcome;            // "ok", or an error's code; empty: not answered
  bool operator==(const TraceRow&) const = default;
};

// Who has sent a request.
struct Origin {
  std::string user = {};  // empty without a login
  std::string address = {};
};
using OriginPtr = std::shared_ptr<const Origin>;  // null: the node itself, or a peer

// The longest time in which a request has neither sent a call nor got an answer, and the nodes
// whose answers were missing then. Both are empty below kMin.
struct Stall {
  static constexpr Duration kMin = 10ms;
  Duration length{0};
  std::vector<NodeId> nodes = {};

  void keep_longer(const Stall& other) {
    if (other.length > length) *this = other;
  }
};

// A touch writes no value: it gives its expiry to the values that a read at its level finds.
enum class Touch : std::uint8_t { No = 0, Yes = 1, AndGet = 2 };

// What the read of a touch found. Without a value nothing is written, and that is ok.
struct Touched {
  std::uint32_t values = 0;
  bool had_expiry = false;
  Bytes value = {};         // for Touch::AndGet, which changes nothing if there are several
  std::uint32_t bytes = 0;  // of all values, which travel with it
  ValueType type = ValueType::String;  // Touch::AndGet changes nothing with another one
};

// What a reply says if it may rest on an older state than its request has asked for.
struct SessionMark {
  // The state may be older than `at_least`, or a read has fallen back to the level in its reply.
  bool is_degraded = false;
  // It is older than `at_least`, which may still be met: it was neither purged nor lost for sure.
  bool is_partial = false;

  static SessionMark of(const auto& reply) { return {reply.is_degraded, reply.is_partial}; }
  void add_to(auto& reply) const {
    reply.is_degraded |= is_degraded;
    reply.is_partial |= is_partial;
  }
};

struct WriteRequest {
  KeyspaceId keyspace;
  Bytes key;
  std::optional<Bytes> value;  // nullopt: a delete, or a touch
  Level level;
  std::optional<Bytes> context;  // token as a read gave it (see context_token.h)
  storage::Durability durability = storage::Durability::Fsync;
  OpId op;  // nil: the coordinator mints one
  Instant deadline;
  bool trace = false;
  bool others_left = false;  // who asks will ask another node if this one refuses
  Touch touch = Touch::No;
  Expiry expiry = {};
  ValueType type = ValueType::String;  // with another one, the value is as in base/collection.h
  // The context is of a read that the node made. On a serial key the write replaces all values.
  bool replaces_all = false;
  bool is_serial = false;  // as that read found
  RetryAge retry_age = {};
  // A node or a library has drawn `op`, so no caller repeats the write without a retry age.
  bool is_op_drawn = false;
  // When this attempt left a sender that may send others, at the latest (base/send_time.h).
  std::optional<Instant> sent = {};
  // The centre of the node that has forwarded it, if that is another one.
  std::optional<ring::DcId> from_dc = {};
  OriginPtr origin = {};
  // It holds for what a touch reads. Where the last writer wins, a write is stamped after it.
  AtLeastPtr at_least = {};

  bool is_delete() const { return !value && touch == Touch::No; }
  bool uses_expiry() const { return touch != Touch::No || !expiry.is_never(); }
};

struct WriteReply {
  Outcome outcome = Outcome::NotWritten;
  std::optional<Error> error;  // set unless Ok
  std::string version;         // the dot's text; empty when none was minted (as far as is known)
  Bytes context;  // token, see context_after_write(); empty unless a version was minted
  std::optional<Level> level;  // nullopt: refused before it was known
  std::size_t required = 0;
  std::vector<ReplicaReceipt> replicas;   // in preference order; empty if refused before planning
  std::vector<std::string> hint_holders;  // addresses
  std::vector<TraceRow> trace;            // if asked for: what had happened when this left
  std::optional<Touched> touched = {};    // on a serial key also what a delete found
  std::uint32_t age_ms = 0;               // since WriteRequest::sent, if that may have mattered
  membership::ViewPtr view = {};  // for the names of centres; null in a cluster without them
  Stall stall = {};
  bool is_degraded = false, is_partial = false;  // as in SessionMark
};

// Whether a read at `quorum` first reads this node's centre, whose writes the homes may still lack.
enum class LocalRead : std::uint8_t { No, IfAvailable, Required };
// For the reads of a batch at this level.
inline LocalRead local_read_before(const Level& level) {
  const bool needs_own_dc = level.kind == Level::Kind::LocalQuorum || level.number > 1;
  return needs_own_dc ? LocalRead::Required : LocalRead::IfAvailable;
}

// Whom a read asks. A write below a majority may be on a single replica, so the read before the
// next write asks all that are up and count for its level. It still needs only the answers of that
// level.
enum class ReadScope : std::uint8_t {
  Level,
  AllLive,
  AllLiveIfAbsent,  // only after the replicas of the level have shown no value
};

struct ReadRequest {
  KeyspaceId keyspace;
  Bytes key;
  Level level;
  Instant deadline;
  bool trace = false;
  bool others_left = false;  // as in WriteRequest
  bool at_once = false;      // the answer may come inside the call
  bool wants_fingerprint = false;
  // Once this is true, a read that waits for room may be refused. Valid until the reply, or null.
  const bool* is_unwanted = nullptr;
  OriginPtr origin = {};
  LocalRead local_read = LocalRead::No;
  ReadScope scope = ReadScope::Level;
  bool wants_whole_context = false;  // The token is not cut, since it stays on this node.
  AtLeastPtr at_least = {};
  bool is_before_write = false;  // A touch or an update will ask which of its values are live.
};

struct ReadValue {
  Bytes value;
  std::string version;
  WallTime expires = {};    // 0: never
  std::int64_t ttl_ms = 0;  // what is left until then
  ValueType type = ValueType::String;
};

struct ReadReply {
  Outcome outcome = Outcome::NotWritten;  // Ok, or NotWritten with Unavailable and the like
  std::optional<Error> error;
  bool found = false;             // at least one value that is neither deleted nor expired
  std::vector<ReadValue> values;  // live siblings, tombstones left out, by dot
  Bytes context;                  // token; covers tombstones too; empty when nothing was ever seen
  std::optional<Level> level;     // as in WriteReply
  std::size_t required = 0, asked = 0, answered = 0;
  std::size_t agreed = 0;    // answers that had the merged version before any repair
  std::size_t repaired = 0;  // replicas made equal before this answer
  bool from_hint = false;
  std::vector<TraceRow> trace;  // as in WriteReply
  bool has_expired = false;     // nothing was found, but a value that has expired
  bool is_serial = false;
  bool is_degraded = false, is_partial = false;  // as in SessionMark
  std::uint64_t fingerprint = 0;                 // if it was asked for (version/fingerprint.h)
  std::uint64_t fence = 0;                       // of a serial key, for scans
  membership::ViewPtr view = {};                 // as in WriteReply
  Stall stall = {};
};

// Commands on one key, as one step. If they only read, that is a read at the level. Otherwise the
// key's leader runs them, and a majority or the level is needed, whichever is more.
struct ApplyRequest {
  KeyspaceId keyspace;
  Bytes key;
  std::vector<Command> commands;
  Level level;
  Instant deadline;
  // serial/result_log.h tells how these three make a retry apply at most once.
  OpId op = {};              // nil: the coordinator sets all three
  WallTime first_sent = {};  // the same in all attempts; 0: the caller does not know
  bool is_retry = false;     // another attempt may have been carried out
  Expiry default_expiry = {};
  bool trace = false;
  bool others_left = false;  // as in WriteRequest
  OriginPtr origin = {};
  AtLeastPtr at_least = {};  // It holds for commands that only read, or that update a CRDT.
};

// `version` is that of the value which the commands wrote, or else of the only one that is there.
struct ApplyReply : WriteReply {
  // The outcome holds for all attempts under this op-id, also if it is NotWritten.
  bool is_decided = false;
  bool has_changed = false;
  std::vector<CommandReply> replies = {};  // one for each command, if the outcome is Ok
  std::vector<ReadValue> values = {};      // with ConditionFailed: what the key holds
  WallTime now = {};                       // the cluster's time; 0: unknown
};

// Writes that are all carried out, each once, or none ever is. Each replaces all values that a read
// of its key finds. Of a write only keyspace, key, value, level, touch, expiry, type and origin
// count. A level below a majority is raised.
struct BatchRequest {
  std::vector<WriteRequest> writes;  // at least one
  Instant deadline;
  OpId op = {};              // nil: the coordinator makes one. See base/batch.h
  bool is_retry = false;     // another attempt under this op-id may have been carried out
  bool others_left = false;  // as in WriteRequest
};

// Of the WriteReply it has outcome, error, and the level of the first write.
struct BatchReply : WriteReply {
  OpId op = {};
  bool will_finish = false;  // with Unknown: it is logged, so the cluster will write all of it
  WallTime now = {};         // as in ApplyReply
};

struct InspectRequest {
  KeyspaceId keyspace;
  Bytes key;
  Instant deadline;
  std::vector<Bytes> at_least = {};  // as in AtLeast
};

struct InspectRow {
  NodeId node;
  std::string address;
  bool reachable = false;
  bool holds_record = false;
  bool damaged = false;
  bool not_ready = false;  // it answers, and serves nothing now: what it holds counts for nothing
  std::string version;     // dots of the live siblings, comma-separated; empty: none
  std::string context;     // version vector as text
  std::uint64_t digest = 0;
  bool tombstone = false;           // every live sibling is a delete
  std::uint64_t hints_pending = 0;  // hints for this replica and key, summed over live nodes
  WallTime expires = {};   // the earliest time of its values, which may have passed; 0: none
  bool is_serial = false;  // writes need a majority
  ValueType type = ValueType::String;  // of its first value
  std::string dc = {};                 // empty in a cluster without centres
  bool satisfies = false;  // Its copy alone is fresh enough for InspectRequest::at_least.
};

// What a read with InspectRequest::at_least would do.
struct SessionForecast {
  Level level;
  std::vector<std::string> replicas = {};  // the addresses of those whose answers it would merge
  bool is_answered = false;   // It would not be refused, even if no marked answer is allowed.
  bool is_satisfied = false;  // The answer would not be marked.
  bool needs_hint = false;    // These replicas lack a write that a hint has.
};

struct InspectReply {
  std::optional<Error> error;
  std::vector<InspectRow> replicas;  // in preference order
  bool diverged = true;
  std::vector<SessionForecast> session_reads = {};  // by level, if the request has tokens
};

}  // namespace parley::replication
