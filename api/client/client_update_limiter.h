// UpdateLimiter: lets a client run only a few update() calls of one key at a time. Each of them may
// leave a sibling, so a crowd would reach the key's maximum, and a refused update cannot be
// repeated without calling its function again. Thread-safe.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::client {

class UpdateLimiter {
  using Clock = std::chrono::steady_clock;
  struct Call {
    bool may_run = false;
    std::condition_variable woken;
  };
  struct Queue {
    std::list<Call> calls;  // in the order of their arrival; those at the front may run
    Clock::time_point last_success;
  };
  using Queues = std::map<std::pair<std::string, Bytes>, Queue>;

 public:
  static constexpr std::size_t kMaxRunning = 8;

  // A call also goes on once no other of its key has succeeded for `max_wait`. Their functions may
  // be waiting for it, and in an outage it must not wait for the timeouts of all in front.
  class Permit {
   public:
    Permit(UpdateLimiter& limiter, const std::string& keyspace, const Bytes& key, Duration max_wait)
        : limiter_(limiter) {
      std::unique_lock guard(limiter.mutex_);
      queue_ = limiter.queues_.try_emplace({keyspace, key}).first;
      Queue& queue = queue_->second;
      call_ = queue.calls.emplace(queue.calls.end());
      call_->may_run = queue.calls.size() <= kMaxRunning;
      const auto may_run = [this] { return call_->may_run; };
      max_wait = std::min<Duration>(max_wait, 24h);
      for (auto since = Clock::now(); !call_->woken.wait_until(guard, since + max_wait, may_run);) {
        if (queue.last_success <= since) break;
        since = queue.last_success;
      }
    }
    ~Permit() {
      const std::lock_guard guard(limiter_.mutex_);
      std::list<Call>& calls = queue_->second.calls;
      calls.erase(call_);
      if (calls.size() >= kMaxRunning) {
        Call& next = *std::next(calls.begin(), kMaxRunning - 1);
        next.may_run = true;
        next.woken.notify_one();
      }
      if (calls.empty()) limiter_.queues_.erase(queue_);
    }
    Permit(const Permit&) = delete;
    Permit& operator=(const Permit&) = delete;

    void note_success() const {
      const std::lock_guard guard(limiter_.mutex_);
      queue_->second.last_success = Clock::now();
    }

   private:
    UpdateLimiter& limiter_;
    Queues::iterator queue_;
    std::list<Call>::iterator call_;
  };

 private:
  std::mutex mutex_;
  Queues queues_;
};

}  // namespace parley::client
