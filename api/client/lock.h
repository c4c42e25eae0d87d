// Lock: a named lock with a lease and a fencing token.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/schema/requests.h"

namespace parley::client {

class Client;

struct LockOptions {
  std::chrono::milliseconds ttl = 30s;
  // For those who are refused. A random suffix is added, so that no two holders are the same.
  std::string holder = {};
  std::string keyspace = "default";
  std::optional<Duration> timeout = {};  // of each request
  bool auto_renew = true;                // after each third of the ttl, and sooner after a failure
  // Called once if the lease ends or a renewal finds the lock gone, on a thread of the lock. It
  // must not acquire, release or destroy the lock.
  std::function<void(const Error&)> on_lost = {};
};

// A named lock with a lease. A holder can be paused past the end of its lease, so whatever the lock
// protects must check token(): see docs/use/locks.md.
//
// One thread at a time may call acquire(), renew() and release(), which block. The other methods
// may be called from any thread.
class Lock {
 public:
  // Makes a lock that is not held, and sends nothing. The client must outlive the lock.
  Lock(Client& client, std::string name, LockOptions options = {});
  // Calls release(), and so may block.
  ~Lock();
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  // Tries for as long as `wait`, and at least once, and returns the fencing token in `number`. The
  // error ConditionFailed says who holds the lock. After Unknown it may be taken: call this again,
  // or release().
  NumberResult acquire(Duration wait = {});
  // Begins the lease anew. The error is ConditionFailed if the lock is not held. After other errors
  // the lease goes on as it was.
  ApplyResult renew();
  // Frees the lock, which is not held afterwards. The error is ConditionFailed if it was not held.
  // After other errors, others may have to wait for the ttl.
  ApplyResult release();

  // Returns what is left of the lease, or 0 if it is not held. It is counted on this machine's
  // monotonic clock, from before the request that began or renewed it was sent.
  Duration remaining() const;
  // Tells whether any of the lease is left. It asks no node.
  bool is_held() const { return remaining() > Duration{}; }
  // Returns the fencing token of the last acquire() that succeeded, or 0 before that.
  std::uint64_t token() const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace parley::client
