// Lock: a named lock with a lease and a fencing token. A holder can be paused past the end of its
// lease, so whatever the lock protects must check the token: see docs/use/locks.md.
//
// One thread at a time may call acquire(), renew() and release(), which block. The other methods
// may be called from any thread.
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

class Lock {
 public:
  // Sends nothing. The client must outlive the lock.
  Lock(Client& client, std::string name, LockOptions options = {});
  // Releases it.
  ~Lock();
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  // Tries for as long as `wait`, and at least once. The number is the token. ConditionFailed says
  // who holds the lock. After Unknown it may be taken: call this again, or release().
  NumberResult acquire(Duration wait = {});
  // ConditionFailed: it is not held. After other errors the lease goes on as it was.
  ApplyResult renew();
  // The lock is not held afterwards. Unless this is Ok, others may have to wait for the ttl.
  ApplyResult release();

  // What is left of the lease; 0 if it is not held. It is counted on this machine's monotonic
  // clock, from before the request that began or renewed it was sent.
  Duration remaining() const;
  bool is_held() const { return remaining() > Duration{}; }
  // Of the last acquire() that succeeded; 0 before that.
  std::uint64_t token() const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace parley::client
