// Throttle: a queue for work that takes much memory, or much of the loop's time.
//
// A task runs at once if there is room and time for it, and otherwise waits in order. Its ticket
// counts the bytes that it holds, and there is room while all tickets together hold less than the
// maximum. There is time until tasks have run for 2 ms; then the loop's other work gets a pause
// that grows with what they took. Destroying a ticket frees its bytes, or its task if that still
// waits. So whoever answers a request at its deadline leaves nothing behind. A driver.
#pragma once

#include <cstddef>
#include <limits>
#include <list>
#include <memory>

#include "runtime/loop.h"

namespace parley::runtime {

class Throttle {
  struct State;

 public:
  // So little may be held ahead of those that wait, and beyond the maximum by a quarter of it.
  static constexpr std::size_t kSmallBytes = 64_KiB;

  // It may outlive its throttle.
  class Ticket;
  using TicketPtr = std::shared_ptr<Ticket>;

  explicit Throttle(Loop& loop, std::size_t max_bytes = std::numeric_limits<std::size_t>::max());
  ~Throttle();
  Throttle(const Throttle&) = delete;
  Throttle& operator=(const Throttle&) = delete;

  // Sets `ticket` before `task` comes, which may be inside the call. The task may destroy both.
  void run(TicketPtr& ticket, std::size_t bytes, Task task);
  // The same for a task that is not to be withdrawn.
  void run(Task task);
  // For bytes that need no time. Null: there is no room, or others wait for it.
  TicketPtr try_hold(std::size_t bytes);
  // Counts work as values::KeyState does, which also holds outside of tasks and in virtual time.
  void spend(std::size_t work);

  std::size_t max_bytes() const;
  std::size_t held_bytes() const;
  std::size_t waiting() const;

 private:
  struct Waiting {
    Ticket* ticket;  // may be null
    std::size_t bytes;
    Task task;
  };

  const std::shared_ptr<State> state_;
};

class Throttle::Ticket {
 public:
  explicit Ticket(std::shared_ptr<State> state) : state_(std::move(state)) {}
  ~Ticket();
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;

  bool is_waiting() const { return is_waiting_; }
  std::size_t bytes() const { return bytes_; }
  // To what is really held, whether there is room for that or not.
  void resize(std::size_t bytes);

 private:
  friend struct Throttle::State;

  const std::shared_ptr<State> state_;
  std::list<Waiting>::iterator place_;
  std::size_t bytes_ = 0;
  bool is_waiting_ = false;
};

inline bool is_waiting(const Throttle::TicketPtr& ticket) { return ticket && ticket->is_waiting(); }

}  // namespace parley::runtime
