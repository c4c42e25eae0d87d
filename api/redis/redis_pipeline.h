// RedisPipeline: decides when the commands of one Redis connection may begin, and when their
// replies and the connection's messages may leave. It has no clock and does no I/O.
//
// A client may send many commands without waiting for replies, and expects them to take effect in
// order. So commands on different keys run side by side, those that share a key follow each other,
// and the replies leave in the order of the commands.
#pragma once

#include <algorithm>
#include <deque>
#include <set>

#include "api/redis/redis_transaction.h"
#include "api/redis/redis_words.h"
#include "api/redis/resp.h"

namespace parley::api {

class RedisPipeline {
 public:
  // A command is in flight from its beginning until its reply is known.
  static constexpr std::size_t kMaxInFlight = 128, kMaxSlots = 4 * kMaxInFlight;
  // This bounds the commands in flight with their expected replies, unless there is only one.
  // Many large values at once would fill the queues of the stores, and each would come too late.
  static constexpr std::size_t kMaxBytesInFlight = 4_MiB;
  // Values are taken to be so large until replies show their size.
  static constexpr std::size_t kAssumedValueBytes = 256_KiB;

  using Keys = std::multiset<Bytes, std::less<>>;
  // It is empty unless MULTI has opened a transaction.
  using Transaction = std::optional<RedisTransaction>;

  // A command that has arrived in full, and waits to begin.
  struct Command : RedisCommand {
    const RedisWord* word = nullptr;
    std::vector<ByteView> keys = {};
    std::size_t bytes = 0;  // This is the total size of its words.
    bool reads = false;     // Its reply may be as large as a value.

    bool is(RedisKind kind) const { return word->kind == kind; }
  };

  // A place in the order of replies. It lasts until its reply leaves.
  struct Slot {
    std::optional<Bytes> reply = {};
    const RedisWord* word = nullptr;  // It is null if the reply belongs to no command.
    std::string_view name = {};       // The command's name points into a static table.
    std::vector<Keys::iterator> keys = {};
    std::size_t bytes = 0;  // The command counts as so many bytes in flight.
    bool reads = false;     // Its reply tells how large values are.
    // The driver keeps here what the command, and later its reply, holds of the node's memory.
    kv::TicketPtr ticket = {};
  };
  using SlotPtr = std::shared_ptr<Slot>;

  // `exec_keys` lists the keys that are watched or queued. That is costly, so it is called only
  // when an EXEC needs them.
  explicit RedisPipeline(std::function<std::vector<ByteView>()> exec_keys)
      : exec_keys_(std::move(exec_keys)) {}

  // --- Commands. Only one waits here, and the driver reads no further one meanwhile. ---

  // `messages` counts those that wait for the client now. They leave before this command begins.
  void on_command(RedisCommand&& command, const RedisWord& word, std::size_t messages) {
    PARLEY_CHECK(!next && !is_closing_);
    next = Command{std::move(command), &word};
    next->keys = keys_of(word, next->words);
    for (const Bytes& one : next->words) next->bytes += one.size();
    next->reads = word.reads() || (word.name == "SET" && has_set_option(next->words, "GET"));
    earlier_messages_ = sendable_messages(messages);
  }

  // Returns whether the waiting command may begin beside those in flight.
  bool may_begin(const Transaction& transaction, bool is_subscriber) {
    PARLEY_CHECK(next.has_value());
    if (in_flight_ >= kMaxInFlight || slots_.size() >= kMaxSlots) return false;
    if (holds_messages_ || (is_subscriber && earlier_messages_ > 0)) return false;
    if (in_flight_ == 0) return true;
    if (last_runs_alone_ || runs_alone(transaction) || next->is(RedisKind::Waits)) return false;
    if (bytes_in_flight_ + expected_bytes(transaction) > kMaxBytesInFlight) return false;
    // Whoever receives a message expects to find what its publisher has written before.
    if (publishes(transaction)) return in_flight_ == publishes_in_flight_;
    const auto& keys = next_keys(transaction);
    // An EXEC on several keys is a batch, which counts as up to kBatchWindow calls.
    if (next->is(RedisKind::Commits) && keys.size() > 1 && keys_.size() > kMaxInFlight)
      return false;
    return std::ranges::none_of(keys, [this](ByteView key) { return keys_.contains(key); });
  }

  // Begins the waiting command, which may_begin() has allowed, and returns it with its slot.
  std::pair<Command, SlotPtr> begin(const Transaction& transaction, bool is_subscriber) {
    PARLEY_CHECK(next && in_flight_ < kMaxInFlight && !holds_messages_);
    if (slots_.empty()) value_bytes_ = std::max(value_bytes_, kAssumedValueBytes);
    last_runs_alone_ = runs_alone(transaction);
    PARLEY_CHECK(in_flight_ == 0 || !last_runs_alone_);
    holds_messages_ = is_subscriber && transaction && publishes(transaction);
    Slot& slot = *slots_.emplace_back(std::make_shared<Slot>());
    slot.word = next->word;
    slot.name = next->word->name;
    for (const ByteView key : next_keys(transaction)) slot.keys.push_back(keys_.emplace(key));
    bytes_in_flight_ += slot.bytes = expected_bytes(transaction);
    // The reply QUEUED tells nothing about the size of values.
    slot.reads = next->reads && (!transaction || next->is(RedisKind::Commits));
    ++in_flight_;
    if (next->is(RedisKind::Publishes)) ++publishes_in_flight_;
    return {*std::exchange(next, std::nullopt), slots_.back()};
  }

  // --- Replies ---

  // Ends a command. If it reads, `value_bytes` is the size of the values that it has found.
  void on_reply(Slot& slot, Bytes&& reply, std::size_t value_bytes) {
    PARLEY_CHECK(!slot.reply && in_flight_ > 0 && bytes_in_flight_ >= slot.bytes);
    --in_flight_;
    if (slot.word->kind == RedisKind::Publishes) --publishes_in_flight_;
    bytes_in_flight_ -= slot.bytes;
    if (slot.reads) value_bytes_ = std::max(value_bytes, value_bytes_ / 2);
    for (const auto key : std::exchange(slot.keys, {})) keys_.erase(key);
    slot.reply = std::move(reply);
    PARLEY_CHECK(in_flight_ > 0 || (keys_.empty() && bytes_in_flight_ + publishes_in_flight_ == 0));
  }
  // Queues a reply that belongs to no command behind those of the commands that have begun.
  void push(Bytes reply) { slots_.push_back(std::make_shared<Slot>(Slot{std::move(reply)})); }

  bool has_reply() const { return !slots_.empty() && slots_.front()->reply; }
  // Removes the oldest reply. `messages` counts those that wait for the client now.
  SlotPtr take_reply(std::size_t messages) {
    PARLEY_CHECK(has_reply());
    SlotPtr slot = std::move(slots_.front());
    slots_.pop_front();
    if (slots_.empty() && std::exchange(holds_messages_, false)) earlier_messages_ = messages;
    return slot;
  }

  // --- Messages for a subscriber ---

  std::size_t sendable_messages(std::size_t waiting) const { return holds_messages_ ? 0 : waiting; }
  void on_messages_sent(std::size_t n) { earlier_messages_ -= std::min(earlier_messages_, n); }

  // --- Closing. No further command begins, and the connection ends with the last reply. ---

  void close() { is_closing_ = true; }
  bool is_closing() const { return is_closing_; }
  // Returns whether the connection may close after its replies, as far as the pipeline knows.
  // Some clients would send a transaction to the next node without the WATCH that they sent here.
  bool is_between_commands() const {
    return !next && std::ranges::none_of(slots_, [](auto& slot) { return slot->name == "WATCH"; });
  }

  std::size_t in_flight() const { return in_flight_; }
  std::size_t slots() const { return slots_.size(); }
  // Returns the memory that the words of the waiting command take.
  std::size_t next_bytes() const {
    return next ? next->bytes + next->words.size() * sizeof(Bytes) : 0;
  }

  // This is the waiting command. The driver may read it, and may give it a refusal.
  std::optional<Command> next;

 private:
  // A large EXEC runs alone, which costs less than comparing its thousands of keys with others.
  bool runs_alone(const Transaction& transaction) const {
    if (!next->is(RedisKind::Commits)) return next->word->runs_alone();
    return transaction && transaction->commands > RedisTransaction::kMaxCommands;
  }
  // Inside a transaction a PUBLISH is only queued, and it is the EXEC that publishes.
  bool publishes(const Transaction& transaction) const {
    if (!transaction) return next->is(RedisKind::Publishes);
    return next->is(RedisKind::Commits) && transaction->publishes;
  }
  const std::vector<ByteView>& next_keys(const Transaction& transaction) {
    if (!next->is(RedisKind::Commits)) return next->keys;
    return next->keys = runs_alone(transaction) ? std::vector<ByteView>() : exec_keys_();
  }
  std::size_t expected_bytes(const Transaction& transaction) const {
    const bool commits = transaction && next->is(RedisKind::Commits);
    return next->bytes + (next->reads ? value_bytes_ : 0) + (commits ? transaction->bytes : 0);
  }

  const std::function<std::vector<ByteView>()> exec_keys_;
  std::deque<SlotPtr> slots_;
  Keys keys_;  // These belong to the commands in flight.
  std::size_t in_flight_ = 0, publishes_in_flight_ = 0, bytes_in_flight_ = 0;
  std::size_t value_bytes_ = 0;       // The next reply to a read is expected to be so large.
  std::size_t earlier_messages_ = 0;  // So many have to leave before the waiting command begins.
  // A subscriber whose transaction publishes gets the reply of EXEC, then its own messages, and
  // then later replies. So messages and commands are held until that reply has left.
  bool holds_messages_ = false;
  bool last_runs_alone_ = false, is_closing_ = false;
};

}  // namespace parley::api
