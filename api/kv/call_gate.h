// CallGate: how much client work may be under way at once, and how many answers may wait to be
// read, on one connection and in all. Counting only; pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "api/kv/caller.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

struct CallLimits {
  std::size_t connection_calls_most = 1024;
  std::size_t calls_most = 16384;
  std::size_t bytes_most = 256u << 20;  // of keys, values and contexts under way
  // Answers that clients leave unread.
  std::size_t connection_unread_most = 256u << 20, unread_most = 512u << 20;
};

class CallGate {
 public:
  explicit CallGate(const CallLimits& limits) : limits_(limits) {}

  struct Totals {
    std::size_t calls = 0, bytes = 0, unread = 0;
  };
  using TotalsPtr = std::shared_ptr<Totals>;

  // Counts while it lives; on its connection only until its client is answered.
  class Ticket {
   public:
    Ticket(TotalsPtr totals, kv::CallerPtr connection, std::size_t calls, std::size_t bytes)
        : totals_(std::move(totals)),
          connection_(std::move(connection)),
          calls_(calls),
          bytes_(bytes),
          unanswered_(calls) {
      totals_->calls += calls_;
      totals_->bytes += bytes_;
      connection_->calls += unanswered_;
    }
    ~Ticket() {
      totals_->calls -= calls_;
      totals_->bytes -= bytes_;
      answered();
    }
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    void answered() { connection_->calls -= std::exchange(unanswered_, 0); }

   private:
    const TotalsPtr totals_;  // a call may end after the gate is gone
    const kv::CallerPtr connection_;
    const std::size_t calls_, bytes_;
    std::size_t unanswered_;
  };
  using TicketPtr = std::shared_ptr<Ticket>;

  // Overloaded, with a retry time, when there is no room; NotReady once closed.
  Result<TicketPtr> enter(const kv::CallerPtr& connection, std::size_t calls, std::size_t bytes) {
    if (closed_) return Error{ErrorCode::NotReady, "this node is stopping", 1000};
    return extend(connection, calls, bytes);
  }
  // More room for work that has entered already. The limits hold, but a closed gate lets it end.
  Result<TicketPtr> extend(const kv::CallerPtr& connection, std::size_t calls, std::size_t bytes) {
    constexpr std::int64_t kRetryMs = 20;
    if (connection->calls + calls > limits_.connection_calls_most) {
      return Error{ErrorCode::Overloaded, "too many calls under way on this connection", kRetryMs};
    }
    if (totals_->calls + calls > limits_.calls_most ||
        totals_->bytes + bytes > limits_.bytes_most) {
      return Error{ErrorCode::Overloaded, "too many client calls under way on this node", kRetryMs};
    }
    return std::make_shared<Ticket>(totals_, connection, calls, bytes);
  }
  bool is_half_full() const {
    return totals_->calls >= limits_.calls_most / 2 || totals_->bytes >= limits_.bytes_most / 2;
  }
  bool is_closed() const { return closed_; }
  // From a connection's stream: what was written to it, and what its client leaves unread.
  void note_output(kv::Caller& connection, std::size_t written, std::size_t unread) {
    connection.on_the_way -= std::min(connection.on_the_way, written);
    connection.recent -= std::min(connection.recent, written);
    totals_->unread += unread - connection.unread;
    connection.unread = unread;
  }
  // Overloaded when the client is so far behind with reading that an answer of `bytes` would be too
  // much; else it is on its way to the stream. What others leave unread counts only against clients
  // that leave something unread themselves. A client that is owed nothing gets an answer of any
  // size.
  Status admit_answer(kv::Caller& connection, std::size_t bytes, Instant now) {
    constexpr std::int64_t kRetryMs = 100;
    forget_cancelled(connection, now);
    const std::size_t owed = connection.unread + connection.on_the_way;
    const bool most_here = owed > 0 && owed + bytes > limits_.connection_unread_most;
    const bool most_in_all = connection.unread > 0 && totals_->unread + bytes > limits_.unread_most;
    if (most_here || most_in_all) {
      return Error{ErrorCode::Overloaded, "too many answers wait to be read", kRetryMs};
    }
    connection.on_the_way += bytes;
    connection.recent += bytes;
    connection.last_answer = now;
    return Done{};
  }
  void close() { closed_ = true; }
  std::size_t calls() const { return totals_->calls; }
  std::size_t unread() const { return totals_->unread; }

 private:
  // An answer whose call was cancelled never arrives. So each is forgotten within 3 s.
  static void forget_cancelled(kv::Caller& connection, Instant now) {
    constexpr Duration kPeriod = 1s;
    if (now - connection.counted_since <= kPeriod) return;
    connection.on_the_way = now - connection.last_answer > kPeriod ? 0 : connection.recent;
    connection.recent = 0;
    connection.counted_since = now;
  }

  const CallLimits limits_;
  const TotalsPtr totals_ = std::make_shared<Totals>();
  bool closed_ = false;
};

}  // namespace parley::api
