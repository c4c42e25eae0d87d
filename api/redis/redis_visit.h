// RedisVisit: one connection to the Redis port. Commands of different keys are under way side by
// side, those of one key follow each other, and the answers leave in the order of the commands.
//
// Redis clients do not retry. So on a node without room a command is not refused but waits, and
// nothing more is read from its connection meanwhile.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "api/redis/redis_commands.h"
#include "api/redis/resp.h"
#include "runtime/network.h"
#include "runtime/wait_queue.h"

namespace parley::api {

class RedisVisit {
 public:
  // `ended` comes at most once, in a later turn. `message_access` counts the messages that wait in
  // connections, so that slow subscribers take no room from commands. All connections of the port
  // wait for room in `room`.
  RedisVisit(std::unique_ptr<runtime::Connection> connection, KvWork& work, std::uint64_t number,
             RedisMeters& meters, const RedisPortFacts& port, RedisScripts& scripts,
             ScanCursors& cursors, kv::Access& message_access, runtime::WaitQueue& room,
             std::function<void()> ended);

  bool busy() const { return !slots_.empty() || next_ || session_.subscriber; }
  Instant quiet_since() const { return quiet_since_; }
  bool has_asked() const { return has_asked_; }
  const std::string& host() const { return host_; }

  // Does whatever can be done now.
  void go_on();
  void announce_master(ByteView payload);
  // Closes once no command or transaction is left that has begun to arrive.
  void drain();
  // Begins no further command, and ends after the answers of the others.
  void close();

 private:
  // A command that has begun, or ended before those in front of it.
  struct Slot {
    std::string_view command;  // from a table
    std::vector<Bytes> keys;
    kv::TicketPtr ticket;  // of the command, and then of its answer
    std::optional<Bytes> answer;
    bool reads = false, may_write = false, publishes = false;
    std::size_t bytes = 0;        // of the command, and those expected of its answer
    std::size_t small_bytes = 0;  // of an answer without a ticket
  };

  void receive(ByteView bytes);
  bool read_next();
  std::size_t expected_bytes() const;
  bool next_is(RedisKind kind) const { return next_word_ != nullptr && next_word_->kind == kind; }
  bool next_reads() const;
  bool next_publishes() const;
  bool next_is_large_exec() const;
  std::vector<ByteView> next_keys() const;
  bool may_begin() const;
  bool has_room();
  void begin_in_turn();
  void begin();
  std::size_t max_unsent() const;
  void answered(const std::shared_ptr<Slot>& slot, Bytes answer);
  bool send_ready();
  std::size_t waiting_messages() const;
  bool send_messages();
  bool send_next_messages();
  void drop_subscriber(const Error& why);
  void watch_sending();
  std::size_t uncounted_bytes();
  void watch_partial();
  void watch_transaction();
  void end();

  kv::Access& access_;
  RedisMeters& meters_;
  kv::Access& message_access_;
  runtime::WaitQueue& room_;
  const std::function<void()> ended_;
  const std::string host_;
  std::unique_ptr<runtime::Connection> connection_;
  RespReader reader_;
  Instant first_arrived_, last_arrived_;  // of the bytes in it: see Connection::arrived()
  Instant next_arrived_;
  std::optional<RedisCommand> next_;  // it waits for others
  const RedisWord* next_word_ = nullptr;
  std::deque<std::shared_ptr<Slot>> slots_;  // in the order of the commands
  std::multiset<Bytes> keys_;                // of commands that have not ended
  std::size_t under_way_ = 0, bytes_under_way_ = 0;
  std::size_t publishing_ = 0;  // of the commands under way
  std::size_t earlier_messages_ =
      0;                         // they came before the next command, and leave before it begins
  std::size_t value_bytes_ = 0;  // how large the next answer to a read may be
  bool runs_alone_ = false;      // the command that began last
  // A subscriber whose transaction publishes gets the reply of EXEC, then its own messages, and
  // then later replies. So messages and commands wait until that reply has left.
  bool holds_messages_ = false;
  bool awaits_room_ = false, was_given_room_ = false;  // the next command
  bool draining_ = false, closing_ = false, going_on_ = false, is_over_ = false;
  Instant quiet_since_;
  std::size_t piece_ = 0;  // bytes received since the last whole piece
  bool has_asked_ = false;
  // Large answers that have not left yet count as long.
  struct Leaving {
    std::size_t bytes;
    kv::TicketPtr ticket;
  };
  std::deque<Leaving> leaving_;
  std::size_t leaving_bytes_ = 0;
  std::size_t unsent_last_ = 0;
  std::optional<Instant> stuck_since_;  // its client reads nothing
  kv::TicketPtr partial_;               // of a command that is not whole, or has not begun
  std::size_t partial_bytes_ = 0;
  std::size_t small_answer_bytes_ = 0;         // in the slots
  kv::CountedBuffer backlog_{access_.gate()};  // those, and all that is unsent without a ticket
  runtime::Throttle::TicketPtr turn_, message_turn_;  // of the next command, and the next message
  runtime::Timer timer_, partial_timer_, transaction_timer_, turn_timer_{access_.loop()};
  RedisSession session_;
  Lifetime alive_;
};

}  // namespace parley::api
