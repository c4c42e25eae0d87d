// What a client can ask of keys and values, in the same words for every protocol. Plain values.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "membership/view.h"
#include "replication/feed/follower.h"
#include "replication/requests.h"
#include "replication/scan/scan.h"

namespace parley::api::kv {

enum class Operation : std::uint8_t {
  Read,
  Write,  // or delete, with the read before it
  Scan,
  Export,   // a scan that is to find every key
  Inspect,  // where the replicas of a key are, and what each has
};

// What the client has chosen. nullopt: the default.
struct Options {
  std::optional<replication::Level> level = {};
  std::optional<Duration> timeout = {};
  storage::Durability durability = storage::Durability::Fsync;
  bool trace = false;
  bool others_left = false;          // the client will ask another node if this one refuses
  bool takes_hints = true;           // its answer can say that a value comes from a hint
  bool ignores_default_ttl = false;  // a put without an expiry stays, whatever its keyspace says
  bool wants_only_context = false;   // of a get before a write: see Access::read_context
  std::optional<replication::Level> or_level = {};  // for a get or scan that cannot meet its level
  bool is_background = false;  // it gives way to others: see background_queue.h
  RetryAge retry_age = {};
  bool is_op_drawn = false;
  std::optional<Instant> sent = {};  // as in replication::WriteRequest
  std::string dc = {};  // the client's centre, if it names one: others refuse its local levels
  Instant arrived = Instant::max();  // as in Caller, from which a plan takes it
  AtLeastPtr at_least = {};          // It is for a request of one key.
};

// Null if there are no tokens.
inline AtLeastPtr at_least_of(std::vector<Bytes> tokens, bool allows_degraded) {
  if (tokens.empty()) return nullptr;
  return std::make_shared<const AtLeast>(AtLeast{std::move(tokens), allows_degraded});
}

// For protocols in which 0 means the default.
inline std::optional<Duration> timeout_in_ms(std::uint32_t millis) {
  if (millis == 0) return std::nullopt;
  return std::chrono::milliseconds(millis);
}

// A request that its caller may make, with all defaults resolved. Only Access makes one.
class Plan {
 public:
  Operation operation = Operation::Read;
  Options options;
  KeyspaceId keyspace;
  bool keeps_siblings = true;  // else the last writer wins
  Expiry default_expiry;       // for puts that name none
  replication::Level level;
  Duration timeout{};
  Instant begun, deadline;
  bool is_overdue = false;  // it is a write, and a standstill of the node has used up its timeout
  replication::LocalRead local_read = replication::LocalRead::No;
  bool wants_whole_context = false;   // as in replication::ReadRequest
  const bool* is_unwanted = nullptr;  // as in replication::ReadRequest
  replication::OriginPtr origin;

 private:
  friend class Access;
  Plan() = default;
};

struct Write {
  Bytes key;
  std::optional<Bytes> value = {};  // nullopt: a delete
  Bytes context = {};               // empty: it replaces nothing
  OpId op = {};                     // nil: the client named none
  Expiry expiry = {};
  replication::Touch touch = replication::Touch::No;  // with a touch there is no value or context
  ValueType type = ValueType::String;
  bool replaces_all = false, is_serial = false;  // Access::update sets them
};

// As in replication::ApplyRequest.
struct Apply {
  Bytes key;
  std::vector<Command> commands;
  OpId op = {};
  WallTime first_sent = {};
  bool is_retry = false;
};
// A put, a delete or a touch in an atomic batch.
struct BatchWrite {
  std::string keyspace;  // "" is "default"
  Bytes key;
  std::optional<Bytes> value = {};    // nullopt: a delete, or a touch
  std::optional<Expiry> expiry = {};  // nullopt: the default of the keyspace
  ValueType type = ValueType::String;
  bool is_touch = false;  // it only gives the key this expiry
};

// As in replication::BatchRequest.
struct Batch {
  std::vector<BatchWrite> writes;
  OpId op = {};
  bool is_retry = false;
};

// What became of one page of a range that was to be deleted.
struct RangeDeleted {
  // Ok: all listed rows are deleted. NotWritten: none is. Unknown: some are, or may be.
  replication::Outcome outcome = replication::Outcome::NotWritten;
  std::optional<Error> error = {};               // set unless Ok; the request may be repeated
  std::uint64_t deleted = 0;                     // rows whose deletion was acknowledged
  Bytes next = {};                               // the cursor, if Ok; empty: the range has ended
  std::optional<replication::Level> level = {};  // nullopt: refused before it was known
  bool is_degraded = false;                      // the listing fell back to `level`
};

// What to plan for. Commands that are not valid count as a read, which is then refused.
Operation operation_of(const std::vector<Command>& commands);

// A value that is to stand beside the first one of a write.
struct FurtherValue {
  Bytes value;
  std::optional<Expiry> expiry = {};  // nullopt: the default of the keyspace
  ValueType type = ValueType::String;
  bool operator==(const FurtherValue&) const = default;
};

// By name, "" being "default"; points into the view. NotFound with a clear line.
Result<const membership::KeyspaceRecord*> find_keyspace(const membership::View& view,
                                                        std::string_view name);

// For a local request of a client that keeps to the centre `dc`. Errors: InvalidArgument if the
// cluster has centres and none of that name, and Unavailable if this node is in another one.
Status check_dc(const membership::View& view, std::string_view dc);

Error overdue_write();

// Replies to requests that no replica has seen. `level`: nullopt if it is not known.
replication::WriteReply refused_write(Error error, std::optional<replication::Level> level);
replication::ApplyReply refused_apply(Error error, std::optional<replication::Level> level);
replication::BatchReply refused_batch(Error error);
replication::ReadReply refused_read(Error error, std::optional<replication::Level> level);
// What a reply takes at least. For CallGate, which keeps counting the bytes that are never written.
std::size_t reply_bytes_least(const replication::ReadReply& reply);
std::size_t reply_bytes_least(const replication::ApplyReply& reply);

// The memory that they take.
std::size_t memory_of(const replication::ApplyReply& reply);
std::size_t memory_of(const replication::ScanReply& reply);
std::size_t memory_of(const replication::FeedPage& page);

inline constexpr std::size_t kScanRowsUsual = 1000, kScanRowsMost = 10'000;
// Of a page: a limit of 0 is the default, and a higher one than the maximum is the maximum. Keys
// that are only counted are limited by time alone.
std::size_t rows_wanted(replication::ScanWants wants, std::size_t limit);
// The same for a range, whose count also ends at a limit that is given.
std::size_t range_rows_wanted(replication::ScanWants wants, std::size_t limit);
// What a page holds in memory while it is made.
std::size_t scan_bytes_of(replication::ScanWants wants);
// The same, but a range takes only as much as its limit calls for.
std::size_t scan_bytes_of(const replication::ScanRequest& page);

}  // namespace parley::api::kv
