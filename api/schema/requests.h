// What is asked of a key and what comes back, as plain values: the words of parley.capnp for both
// ends. They are in the client library's namespace, as programs that use it name them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/command.h"
#include "base/expiry.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/retry_age.h"
#include "base/units.h"

namespace parley::client {

// A level as text: "serial", "all", "each_quorum", "quorum", "local_quorum", "one", "any" or a
// number; empty: the keyspace's default. In a result it is empty only when the default was asked
// for and the refusal came before it was known.
struct WriteOptions {
  std::string level = {};
  // As a read gave it, even if it is empty. nullopt: a put replaces nothing, and a delete all.
  std::optional<Bytes> context = {};
  bool memory_durability = false;
  OpId op = {};  // nil: the library mints one and keeps it over its retries
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};
  bool trace = false;  // say in the result who was asked what, and when each answered
  Expiry expiry = {};  // of a put, such as Expiry::after(30min)
  // A put without an expiry stays for ever, even if its keyspace has a time to live.
  bool ignores_default_ttl = false;
  ValueType type = ValueType::String;  // of a put; for the others see base/collection.h
  bool is_background = false;          // under overload it is refused before other requests are
  // A put without a context reads the key first, and replaces all values that it finds.
  bool replace = false;
  // Of commands with an `op`: the time of the first call, and the same in each repetition. A key
  // takes any number of such op-ids, and answers Unknown if it may have forgotten the result.
  WallTime first_sent = {};
  // Of a put or delete that repeats an earlier call under its `op`: the time since that call began,
  // by a monotonic clock. Whatever replaces one of the calls then replaces all.
  RetryAge retry_age = {};
  // The library sets this if it draws the op-ids. Set it with your own if you repeat a call only
  // with its `retry_age`. Where the last writer wins, that saves a round trip between the nodes.
  bool is_op_drawn = false;
  // As in ReadOptions, for what the call reads of its key before it writes. Where the last writer
  // wins, the write is ordered after these contexts. Calls of several keys refuse it.
  std::vector<Bytes> at_least = {};
  // Any level here lets the call go on, marked, if `at_least` cannot be met. It lowers no level.
  std::string or_level = {};
};
struct ReadOptions {
  std::string level = {};
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};
  bool trace = false;
  std::string or_level = {};  // of a get: a lower level that will do if `level` cannot be met
  bool is_background = false;
  // The get prepares a write at `level`, and needs the right to write. Below a majority it then
  // asks all live replicas. It takes no `or_level`.
  bool is_before_write = false;
  // Up to four contexts of the key, from earlier reads or writes. The answer shows no older state
  // than these, unless it is marked as degraded. While a replica that may have that state is out of
  // reach, the read is Unavailable, unless `or_level` names any level.
  std::vector<Bytes> at_least = {};
  std::map<Bytes, std::vector<Bytes>> at_least_by_key = {};  // the same for a get of many keys
};

enum class Outcome : std::uint8_t { Ok, NotWritten, Unknown };

struct ReplicaReceipt {
  std::string node, address;
  std::string state;        // durable | memory | hinted | failed | no_answer | pending
  std::string hint_holder;  // address, with "hinted"
  std::string dc = {};      // its data centre; empty without centres
};

// What the coordinator asked of one node, or did itself. Microseconds since the request began
// there.
struct TraceRow {
  std::string node, address;
  std::string what;  // mint, write, read, repair, hint for ADDRESS, pass on, find hints
  std::int64_t sent_us = 0;
  std::int64_t answered_us = -1;  // -1: not when the reply left
  std::string outcome;            // ok, or an error's code; empty: not answered
};

struct WriteResult {
  Outcome outcome = Outcome::NotWritten;
  std::optional<Error> error;  // unless Ok. `connected` tells "no node answered" from the rest
  bool connected = true;       // false: no endpoint could be reached at all
  std::string version;
  Bytes context;  // covers this write, or only what it had seen: see WriteResult in parley.capnp
  std::string level;
  std::uint32_t required = 0;
  std::vector<ReplicaReceipt> replicas;
  std::vector<std::string> hint_holders;
  std::vector<TraceRow> trace;
  bool found = false;        // of expire(): the key had a value
  std::string dc = {};       // the data centre of the node that answered; empty without centres
  bool is_degraded = false;  // What the call has read may be older than `at_least`.
  bool is_partial = false;   // as in ReadResult
};

struct Value {
  Bytes value;
  std::string version;
  WallTime expires = {};    // 0: never
  std::int64_t ttl_ms = 0;  // what was left until then, by the cluster's clock
  ValueType type = ValueType::String;
};

// What must hold for a write to take place. All that is given must hold.
struct Condition {
  bool if_absent = false;
  std::string if_version = {};  // the version that a read gave; those of siblings joined by commas
  std::optional<std::uint64_t> fence = {};  // no higher token has written the key
};

// Of commands on one key. `version` is that of the value which they wrote, or else of the only one
// that is there. If a condition fails, the outcome is NotWritten and the error ConditionFailed.
struct ApplyResult : WriteResult {
  std::vector<CommandReply> replies = {};  // one for each command, if the outcome is Ok
  std::vector<Value> values = {};          // with ConditionFailed: what the key holds
  bool has_changed = false;
  bool is_decided = false;  // the outcome holds for all attempts under this op-id
  WallTime now = {};        // the cluster's time; 0: unknown
};

// Of a command that replies with a number. If it replies with an error instead, the outcome is
// NotWritten, the error is InvalidArgument, and `replies` has the reply.
struct NumberResult : ApplyResult {
  std::int64_t number = 0;
};

struct MembersResult : ApplyResult {
  std::vector<Bytes> members = {};  // sorted
};

// A put, a delete or a touch in an atomic batch.
struct BatchWrite {
  std::string keyspace = {};  // empty: that of the WriteOptions
  Bytes key = {};
  std::optional<Bytes> value = {};    // nullopt: a delete, or a touch
  std::optional<Expiry> expiry = {};  // nullopt: that of the WriteOptions, or else of the keyspace
  ValueType type = ValueType::String;
  bool is_touch = false;  // it only gives the key this expiry
};

// Of the WriteResult it has outcome, error, `connected`, and the level of the first write. After
// Unknown all of the batch is written or none: send it again with `op` as WriteOptions::op.
struct BatchResult : WriteResult {
  OpId op = {};
  bool will_finish = false;  // with Unknown: it is logged, so the cluster will write all of it
  WallTime now = {};         // as in ApplyResult
};

struct ReadResult {
  Outcome outcome = Outcome::NotWritten;  // Ok, or NotWritten: unavailable
  std::optional<Error> error;
  bool connected = true;
  bool found = false;
  std::vector<Value> values;
  Bytes context;
  std::string level;
  std::uint32_t required = 0, asked = 0, answered = 0, agreed = 0, repaired = 0;
  bool from_hint = false;
  std::vector<TraceRow> trace;
  // `level` is ReadOptions::or_level, or the answer may be older than ReadOptions::at_least.
  bool is_degraded = false;
  std::string dc = {};  // as in WriteResult
  // `at_least` is not met, but a node that is out of reach, or a hint, may have that state. So keep
  // those contexts. After any other answer, its context replaces them.
  bool is_partial = false;
};

// A page of a keyspace's keys, in the order of their tokens.
enum class ScanWants : std::uint8_t { Keys, Values, Count };
struct ScanOptions {
  std::uint64_t from = 0;   // `next` of the page before; 0 begins
  std::uint32_t limit = 0;  // rows of the page, 10000 at most; 0: 1000
  ScanWants wants = ScanWants::Keys;
  Bytes prefix = {};   // only keys that begin so
  Bytes pattern = {};  // and match this, as in Redis; empty: all
  std::string level = {};
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};
  std::uint64_t before = 0;  // the page ends before this token, as in parley.capnp
  bool is_background = false;
  bool with_fences = false;  // also lists the keys that have a fence but no value
  bool with_terms = false;   // as in parley.capnp; also lists deleted keys
  // `after` of the page before; none or empty begins. A keyspace with a separator needs it.
  std::optional<Bytes> after = {};
};
struct ScannedKey {
  Bytes key;
  std::vector<Value> values;  // ScanWants::Values only
  std::uint64_t fence = 0;    // ScanOptions::with_fences only; 0: none
  std::uint64_t term = 0;     // ScanOptions::with_terms only; 0: unknown
  Bytes context = {};         // of a range read for values
};
struct ScanPage {
  std::optional<Error> error;
  bool connected = true;  // as in ReadResult
  std::vector<ScannedKey> rows;
  std::uint64_t count = 0;
  std::uint64_t next = 0;  // where the next page begins
  std::string level;
  bool has_fences = false;  // They were asked for.
  bool has_terms = false;   // They were asked for.
  Bytes after = {};         // the last key examined, if the page ends inside a partition

  bool is_last() const { return next == 0 && after.empty(); }
};

// Which rows of one partition are meant.
struct Range {
  Bytes prefix = {};  // It contains the keyspace's separator, as in "ann/".
  Bytes from = {};    // a whole key, which is included; empty: no bound
  Bytes to = {};      // a whole key, which is excluded; empty: no bound
  bool reverse = false;
  std::uint32_t limit = 0;  // live rows; Client::range says what 0 means
  Bytes after = {};         // `next` of the page before
  ScanWants wants = ScanWants::Values;
};
struct RangePage {
  std::optional<Error> error = {};
  bool connected = true;  // as in ReadResult
  std::vector<ScannedKey> rows = {};
  std::uint64_t count = 0;
  Bytes next = {};  // the cursor; empty: the range has ended
  std::string level = {};
  std::uint64_t skipped = 0;  // deleted and expired rows that were examined
};
// As in parley.capnp.
struct RangeDeletion {
  Outcome outcome = Outcome::NotWritten;
  std::optional<Error> error = {};
  bool connected = true;
  std::uint64_t deleted = 0;
  Bytes next = {};
  std::string level = {};
  bool is_degraded = false;  // one replica listed some page, so rows that it lacks remain
};

struct WatchOptions {
  Bytes prefix = {};
  // The position of a page; "now" or empty; or "start", for a Reset and all keys first.
  std::string from = {};
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};  // for finding a node, and for noticing that it is silent
};
struct FeedEvent {
  enum class Kind : std::uint8_t {
    Change,  // of a key, or its state in a scan
    Reset,   // changes may have been missed, so all keys follow
    Synced,  // that scan has ended: a key without a Change since the Reset is gone
  };
  Kind kind = Kind::Change;
  Bytes key = {};
  std::vector<Value> values = {};  // none: deleted or expired
  Bytes context = {};              // as in ReadResult
};
struct FeedPage {
  std::vector<FeedEvent> events;
  std::string position;  // after all of them
};

struct SubscribeOptions {
  std::vector<Bytes> channels = {};
  std::vector<Bytes> patterns = {};  // as ScanOptions::pattern
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};  // as in WatchOptions
};
struct ChannelMessage {
  Bytes channel, payload;
  std::optional<Bytes> pattern = {};  // that it matched; nullopt: its channel was named
};
struct MessagePage {
  std::vector<ChannelMessage> messages;
  // Messages before these may be lost, because the reader was too slow or had to subscribe again.
  bool has_gap = false;
};

}  // namespace parley::client
