// CallGate: how much client work may be under way at once, and how many answers may wait to be
// read, on one connection and in all.
//
// The gates of a node also share a limit of bytes. Each may use a sixteenth of it whatever the
// others hold, and small requests have as much again, so large ones never keep them out. Counting
// only; pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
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

struct SharedBytes {
  std::size_t max = SIZE_MAX, held = 0;
};

class CallGate {
 public:
  static constexpr std::size_t kSmallBytes = 16_KiB;

  explicit CallGate(const CallLimits& limits,
                    std::shared_ptr<SharedBytes> node = std::make_shared<SharedBytes>())
      : limits_(limits), totals_(std::make_shared<Totals>(Totals{std::move(node)})) {}

  struct Totals {
    std::shared_ptr<SharedBytes> node;
    std::size_t calls = 0, bytes = 0, unread = 0;
    std::size_t large = 0;     // of `bytes`
    std::size_t buffered = 0;  // besides them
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
      totals_->node->held += bytes_;
      if (bytes_ > kSmallBytes) totals_->large += bytes_;
      connection_->calls += unanswered_;
    }
    ~Ticket() {
      totals_->calls -= calls_;
      totals_->bytes -= bytes_;
      totals_->node->held -= bytes_;
      if (bytes_ > kSmallBytes) totals_->large -= bytes_;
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

  // Counts bytes that are there already, and so cannot be refused.
  class Buffer {
   public:
    explicit Buffer(const CallGate& gate) : totals_(gate.totals_) {}
    ~Buffer() { resize(0); }
    Buffer(const Buffer&) = delete;
    Buffer& operator=(const Buffer&) = delete;

    void resize(std::size_t bytes) {
      totals_->buffered += bytes - bytes_;
      totals_->node->held += bytes - bytes_;
      bytes_ = bytes;
    }

   private:
    const TotalsPtr totals_;
    std::size_t bytes_ = 0;
  };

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
        (totals_->bytes + bytes > limits_.bytes_most && !fits_reserve(bytes))) {
      return Error{ErrorCode::Overloaded, "too many client calls under way on this node", kRetryMs};
    }
    if (!node_has_room(bytes)) return node_is_full();
    return std::make_shared<Ticket>(totals_, connection, calls, bytes);
  }
  // For the answer of a call that has to be sent, although there is no room for it.
  TicketPtr count(const kv::CallerPtr& connection, std::size_t bytes) {
    return std::make_shared<Ticket>(totals_, connection, 1, bytes);
  }
  bool node_has_room(std::size_t bytes) const {
    const SharedBytes& node = *totals_->node;
    return node.held + bytes <= node.max || own_bytes() + bytes <= node.max / kShares ||
           fits_reserve(bytes);
  }
  static Error node_is_full() {
    return {ErrorCode::Overloaded, "requests and unsent answers fill serve.max_client_bytes", 100};
  }
  // Connections should buffer no more than they need to go on.
  bool is_memory_short() const {
    const SharedBytes& node = *totals_->node;
    return node.held > node.max / 2 && own_bytes() > node.max / kShares / 2;
  }
  bool is_half_full() const {
    return totals_->calls >= limits_.calls_most / 2 || totals_->bytes >= limits_.bytes_most / 2 ||
           is_memory_short();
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
  static constexpr std::size_t kShares = 16;

  std::size_t own_bytes() const { return totals_->bytes + totals_->buffered; }
  bool fits_reserve(std::size_t bytes) const {
    const std::size_t reserve = std::min(limits_.bytes_most, totals_->node->max) / kShares;
    return bytes <= kSmallBytes && totals_->bytes - totals_->large + bytes <= reserve;
  }

  // An answer whose call was cancelled never arrives. So each is forgotten within 3 s.
  static void forget_cancelled(kv::Caller& connection, Instant now) {
    constexpr Duration kPeriod = 1s;
    if (now - connection.counted_since <= kPeriod) return;
    connection.on_the_way = now - connection.last_answer > kPeriod ? 0 : connection.recent;
    connection.recent = 0;
    connection.counted_since = now;
  }

  const CallLimits limits_;
  const TotalsPtr totals_;
  bool closed_ = false;
};

}  // namespace parley::api
