// RequestLog: the client requests of which an operator should learn. They were slow, met a key that
// is full of siblings, crossed many tombstones, or were refused as overloaded. Their keys stay in
// memory, and are never logged. Loop thread only.
#pragma once

#include <algorithm>
#include <deque>
#include <type_traits>

#include "base/log_pause.h"
#include "replication/request_log/recent_keys.h"
#include "replication/scan/scan.h"
#include "replication/world.h"

namespace parley::replication {

class RequestLog {
 public:
  static constexpr std::size_t kMaxSlowRequests = 128, kMaxKeyBytes = 256;

  struct Request {
    const char* name;  // "get", "put" and so on
    Level level;
    Instant begun;
    KeyspaceId keyspace;
    OriginPtr origin;
  };
  struct Slow {
    WallTime ended;
    Duration took;
    const char* op;
    Level level;
    const char* outcome;  // "ok", or an error's code
    KeyspaceId keyspace;
    std::string keyspace_name;
    std::string caller;                   // "user@address", the address alone, or empty
    std::vector<std::string> waited_for;  // as membership::node_address() names them
    Token token;
    Bytes key;  // its first kMaxKeyBytes
    std::size_t key_bytes;
  };

  explicit RequestLog(const ReplicationWorld& world);

  // `key` is the prefix of a scan, and the first key of a batch.
  template <typename Reply>
  void ended(const Request& request, ByteView key, const Reply& reply, Instant now) {
    const Duration took = now - request.begun;
    if (took >= world_.options.slow_request())
      add_slow(request, key, reply.error, reply.stall, took);
    if constexpr (std::is_same_v<Reply, WriteReply>) {
      if (reply.error && reply.error->code == ErrorCode::SiblingCap) add_full_key(request, key);
    } else if constexpr (std::is_same_v<Reply, ReadReply>) {
      const std::size_t values = reply.values.size();
      if (values > 1 && values >= world_.options.max_siblings()) add_full_key(request, key);
    } else if constexpr (std::is_same_v<Reply, ScanReply>) {
      if (reply.skipped > reply.count) add_tombstones(request, key, reply.skipped);
    }
  }

  // This comes also for a request that never began.
  void failed(const Request& request, const Error& error);

  const std::string& last_overload() const { return last_overload_; }  // its message
  const std::deque<Slow>& slow() const { return slow_; }               // the newest first
  // These count requests, and rows.
  std::vector<KeyCount> full_keys() const { return full_keys_.counts(world_.loop.now()); }
  std::vector<KeyCount> tombstones() const { return tombstones_.counts(world_.loop.now()); }

 private:
  void add_slow(const Request& request, ByteView key, const std::optional<Error>& error,
                const Stall& stall, Duration took);
  void add_full_key(const Request& request, ByteView key);
  void add_tombstones(const Request& request, ByteView prefix, std::uint64_t rows);

  const ReplicationWorld& world_;
  std::deque<Slow> slow_;
  RecentKeys full_keys_, tombstones_;
  LogPause slow_lines_;
  Counter slow_total_, full_keys_total_, tombstones_total_;
  Counter overloaded_total_{world_.metrics, "requests_overloaded_total",
                            "Client requests that a port has admitted, and that were then refused "
                            "as overloaded by this node or by the replicas."};
  std::string last_overload_;
};

}  // namespace parley::replication
