#include "api/redis/redis_visit.h"

#include <algorithm>
#include <utility>

#include "api/server/listener/connection_room.h"
#include "replication/throttles.h"

namespace parley::api {
namespace {

constexpr std::size_t kAtOnceMost = 128;      // commands of one connection
constexpr std::size_t kBytesAtOnce = 4_MiB;   // of these, unless there is only one
constexpr std::size_t kValueBytes = 256_KiB;  // of a value, while nobody has seen any
constexpr std::size_t kUnsentMost = 1_MiB;    // before its answers wait here
constexpr std::size_t kSmallAnswer = 16_KiB;
constexpr std::size_t kSmallPart = RespReader::kLineMost;  // of a command that is not whole
constexpr Duration kLook = 20ms, kQuickLook = 1ms;
constexpr Duration kStuckMost = 30s;
constexpr const char* kReplyDropped =
    "UNKNOWN written=maybe: it was carried out, but this node has no room for its reply";

// The first line of what a page in a browser may send here.
bool is_http(const std::vector<Bytes>& words) {
  return words.size() == 3 && words[2].starts_with("HTTP/1.");
}

}  // namespace

RedisVisit::RedisVisit(std::unique_ptr<runtime::Connection> connection, KvWork& work,
                       std::uint64_t number, RedisMeters& meters, const RedisPortFacts& port,
                       RedisScripts& scripts, ScanCursors& cursors, kv::Access& message_access,
                       runtime::WaitQueue& room, std::function<void()> ended)
    : access_(work.access()),
      meters_(meters),
      message_access_(message_access),
      room_(room),
      ended_(std::move(ended)),
      host_(connection->remote().address),
      connection_(std::move(connection)),
      quiet_since_(access_.loop().now()),
      timer_(access_.loop()),
      partial_timer_(access_.loop()),
      transaction_timer_(access_.loop()),
      session_(work, port, scripts, cursors, number) {
  session_.caller->address = host_;
  session_.caller->login.connection = connection_->login_state();
  session_.on_messages = [this] { go_on(); };
  connection_->listen_to([this](ByteView bytes) { receive(bytes); },
                         [this](const Error&) { end(); });
  connection_->count_buffers([this] { return uncounted_bytes(); });
}

// What is too small to have a ticket.
std::size_t RedisVisit::uncounted_bytes() {
  std::size_t bytes = reader_.trim();
  if (next_) {
    for (const Bytes& word : next_->words) bytes += sizeof(Bytes) + word.size();
  }
  bytes -= std::min(bytes, partial_bytes_);
  if (session_.transaction && !session_.transaction->room) bytes += session_.transaction->bytes;
  return bytes + slots_.size() * sizeof(Slot) +
         std::min(small_answer_bytes_ + connection_->unsent_bytes(), kSmallAnswer);
}

// A client in the middle of a large command is not idle, unless it sends only a trickle.
void RedisVisit::receive(ByteView bytes) {
  piece_ += bytes.size();
  if (piece_ >= kPieceLeast) {
    piece_ = 0;
    quiet_since_ = access_.loop().now();
  }
  last_arrived_ = connection_->arrived();
  if (reader_.kept_bytes() == 0) first_arrived_ = last_arrived_;
  reader_.add(bytes);
  go_on();
}

// The message takes a slot, so that it cannot overtake the reply to SUBSCRIBE.
void RedisVisit::announce_master(ByteView payload) {
  Bytes message = encode_master_switch(session_, payload);
  if (message.empty() || closing_) return;
  slots_.emplace_back(std::make_shared<Slot>())->answer = std::move(message);
  go_on();
}

void RedisVisit::drain() {
  draining_ = true;
  go_on();
}

void RedisVisit::close() {
  closing_ = true;
  turn_.reset();
  go_on();
}

// Whoever is in this call already goes on with what another one has changed.
void RedisVisit::go_on() {
  if (is_over_ || std::exchange(going_on_, true)) return;
  if (session_.subscriber) {
    if (const auto& failure = session_.subscriber->failure()) return drop_subscriber(*failure);
  }
  bool more = true;
  while (more && !closing_) {
    more = send_ready();
    more = send_messages() || more;
    while (!closing_ && read_next() && may_begin() && has_room()) {
      begin_in_turn();
      more = true;
    }
  }
  const auto awaits_watch = [this] {
    return std::ranges::any_of(slots_, [](const auto& slot) { return slot->command == "WATCH"; });
  };
  // Clients repeat what a closed connection has left unanswered, but not half a transaction.
  // Some would also send a transaction to the next node without its WATCH.
  if (draining_ && !next_ && reader_.kept_bytes() == 0 && !session_.transaction &&
      !session_.watch && !awaits_watch())
    closing_ = true;
  while (closing_ && send_ready()) {
  }
  going_on_ = false;
  if (closing_ && slots_.empty()) return end();
  watch_partial();
  watch_transaction();
  watch_sending();
}

// A large queue takes room from other clients, and its own may never send EXEC.
void RedisVisit::watch_transaction() {
  const auto since = session_.transaction ? session_.transaction->large_since : std::nullopt;
  if (!since) return transaction_timer_.cancel();
  transaction_timer_.at(*since + access_.options().message_most(), [this] {
    if (session_.transaction) session_.transaction->abort("EXEC did not come in time");
  });
}

// What has come is kept until there is room for it, and no more comes.
void RedisVisit::watch_sending() {
  if (is_over_) return;
  const std::size_t unsent = connection_->unsent_bytes();
  while (!leaving_.empty() && leaving_bytes_ - leaving_.front().bytes >= unsent) {
    leaving_bytes_ -= leaving_.front().bytes;
    leaving_.pop_front();
  }
  const std::size_t backlog = small_answer_bytes_ + unsent - std::min(unsent, leaving_bytes_);
  backlog_.resize(backlog > kSmallAnswer ? backlog : 0);
  const bool blocked = unsent >= max_unsent();
  const bool lags = blocked || (session_.subscriber && !leaving_.empty());
  if (!lags || unsent < unsent_last_) stuck_since_.reset();
  unsent_last_ = unsent;
  if (lags && !stuck_since_) stuck_since_ = access_.loop().now();
  const Duration stuck = stuck_since_ ? access_.loop().now() - *stuck_since_ : Duration{};
  if (stuck > kStuckMost) {
    if (!session_.subscriber) return end();
    return drop_subscriber({ErrorCode::Overloaded, "this subscriber has stopped reading"});
  }
  const bool has_messages = waiting_messages() > 0;
  if (blocked || has_messages || !leaving_.empty() || backlog > kSmallAnswer) {
    timer_.after(has_messages && lags && stuck < kLook ? kQuickLook : kLook, [this] { go_on(); });
  }
  connection_->set_reading(!next_ && !blocked && !closing_);
}

std::size_t RedisVisit::max_unsent() const {
  return access_.gate().is_memory_short() ? 2 * kSmallAnswer : kUnsentMost;
}

// A command that is not whole holds memory too, and has to end some time.
void RedisVisit::watch_partial() {
  if (next_) return partial_timer_.cancel();
  const std::size_t kept = reader_.kept_bytes();
  if (kept == 0) partial_timer_.cancel();
  if (kept > 0 && !partial_timer_.pending()) {
    partial_timer_.after(access_.options().message_most(), [this] { end(); });
  }
  if (kept > kSmallPart && kept == partial_bytes_) return;
  partial_.reset();
  partial_bytes_ = 0;
  if (kept <= kSmallPart) return;
  const auto room = access_.admit(session_.caller, 0, kept);
  if (!room) return reader_.refuse(room.error());
  partial_ = *room;
  partial_bytes_ = kept;
}

// False: nothing is there to begin.
bool RedisVisit::read_next() {
  if (next_) return true;
  auto read = reader_.next();
  const bool strange = read && *read && is_http((*read)->words);
  if (!read || strange) {
    const auto slot = std::make_shared<Slot>();
    slot->answer = strange ? Bytes() : RespAnswer(2).error("ERR " + read.error().message).take();
    if (!strange) meters_.note_error(kUnknownCommand, *slot->answer, host_, access_.loop().now());
    slots_.push_back(slot);
    has_asked_ = true;
    closing_ = true;
    return false;
  }
  if (!*read) return false;
  partial_timer_.cancel();
  next_ = std::move(**read);
  next_arrived_ = std::exchange(first_arrived_, last_arrived_);
  next_word_ = word_of(next_->words.front());
  earlier_messages_ = waiting_messages();
  return true;
}

bool RedisVisit::next_reads() const {
  if (next_word_ == nullptr || !next_) return false;
  return next_word_->reads() || (next_word_->name == "SET" && has_set_option(next_->words, "GET"));
}

bool RedisVisit::next_publishes() const {
  if (!session_.transaction) return next_is(RedisKind::Publishes);
  return next_is(RedisKind::Commits) && session_.transaction->publishes;
}

// It runs alone, which costs less than comparing thousands of keys with those of other commands.
bool RedisVisit::next_is_large_exec() const {
  return next_is(RedisKind::Commits) && session_.transaction &&
         session_.transaction->commands > RedisTransaction::kMaxCommands;
}

std::vector<ByteView> RedisVisit::next_keys() const {
  if (next_word_ == nullptr || !next_ || next_is_large_exec()) return {};
  if (next_is(RedisKind::Commits)) return session_.transaction_keys();
  return keys_of(*next_word_, next_->words);
}

// The last answers tell how large the next ones may be.
std::size_t RedisVisit::expected_bytes() const {
  std::size_t bytes = next_reads() ? value_bytes_ : 0;
  for (const Bytes& word : next_->words) bytes += word.size();
  if (session_.transaction && next_is(RedisKind::Commits)) bytes += session_.transaction->bytes;
  return bytes;
}

// Many large values at once would fill the queues of the stores, and each would come too late.
bool RedisVisit::may_begin() const {
  if (session_.port.is_starting) return false;
  if (under_way_ >= kAtOnceMost || slots_.size() >= 4 * kAtOnceMost) return false;
  if (under_way_ > 0 && bytes_under_way_ + expected_bytes() > kBytesAtOnce) return false;
  if (connection_->unsent_bytes() >= max_unsent() || is_waiting(turn_)) return false;
  if (small_answer_bytes_ >= max_unsent()) return false;
  if (session_.awaits_keyspace || holds_messages_ || (under_way_ > 0 && runs_alone_)) return false;
  if (session_.subscriber && (earlier_messages_ > 0 || session_.subscriber->failure()))
    return false;
  if (next_word_ == nullptr) return true;
  if (next_is_large_exec()) return under_way_ == 0;
  // Whoever hears a message expects to find what its publisher wrote before.
  if (next_publishes()) return under_way_ == publishing_;
  if (next_word_->kind == RedisKind::Waits || next_word_->runs_alone()) return under_way_ == 0;
  const auto keys = next_keys();
  // A batch counts as up to kBatchWindow calls of this connection.
  if (next_is(RedisKind::Commits) && keys.size() > 1 && keys_.size() > kAtOnceMost) return false;
  return keys_.empty() || std::none_of(keys.begin(), keys.end(),
                                       [this](ByteView key) { return keys_.contains(Bytes(key)); });
}

// A connection with commands under way asks again when one of them ends, so it needs no place in
// the queue. After serve.message_timeout a command begins anyway, and may be refused.
bool RedisVisit::has_room() {
  if (awaits_room_) return false;
  const bool uses_keys =
      session_.transaction ? next_is(RedisKind::Commits)
                           : next_word_ != nullptr && (next_word_->reads() || next_word_->writes());
  if (std::exchange(was_given_room_, false) || !uses_keys) return true;
  if (!room_.must_wait() && access_.has_room(under_way_)) return true;
  awaits_room_ = under_way_ == 0;
  if (awaits_room_) {
    room_.add(access_.loop().now() + access_.options().message_most(), alive_.guard([this] {
      awaits_room_ = false;
      was_given_room_ = true;
      go_on();
    }));
  }
  return false;
}

// Later commands wait behind it, since they may name the script that it loads. A long transaction
// takes turns too, since nothing else paces commands that are only queued.
void RedisVisit::begin_in_turn() {
  if (!next_ || next_word_ == nullptr || next_->refusal || access_.needs_login(*session_.caller))
    return begin();
  const bool runs_lua = runs_lua_here(*next_word_, next_->words, session_.scripts.cache);
  const bool is_long = !next_is(RedisKind::Steers) && session_.transaction &&
                       session_.transaction->commands > kAtOnceMost;
  if (!runs_lua && !is_long && !next_is(RedisKind::Imports)) return begin();
  (runs_lua ? access_.script_throttle() : access_.budget().coding).run(turn_, 0, [this] {
    turn_timer_.cancel();
    const bool outer = std::exchange(going_on_, true);
    begin();
    going_on_ = outer;
    go_on();
  });
  if (!is_waiting(turn_)) return;
  turn_timer_.after(access_.options().message_most(), [this] {
    turn_.reset();
    if (next_) next_->refusal = replication::no_time_for_commands();
    go_on();
  });
}

void RedisVisit::begin() {
  if (slots_.empty()) value_bytes_ = std::max(value_bytes_, kValueBytes);
  const auto slot = std::make_shared<Slot>();
  slots_.push_back(slot);
  has_asked_ = true;
  runs_alone_ = next_word_ != nullptr && (next_word_->runs_alone() || next_is_large_exec());
  holds_messages_ = session_.subscriber && session_.transaction && next_publishes();
  // QUEUED tells nothing about the size of values.
  slot->reads = next_reads() && (!session_.transaction || next_is(RedisKind::Commits));
  slot->may_write = next_is(RedisKind::Commits) || (next_word_ != nullptr && next_word_->writes());
  for (const ByteView key : next_keys()) slot->keys.emplace_back(key);
  keys_.insert(slot->keys.begin(), slot->keys.end());
  slot->bytes = expected_bytes();
  slot->publishes = next_is(RedisKind::Publishes);
  if (slot->publishes) ++publishing_;
  ++under_way_;
  bytes_under_way_ += slot->bytes;
  RedisCommand command = std::move(*next_);
  next_.reset();
  session_.caller->arrived = next_arrived_;
  partial_.reset();  // it is counted as a command from now on
  partial_bytes_ = 0;
  meters_.note_command();
  slot->command = next_word_ != nullptr ? next_word_->name : unserved_name(command.words.front());
  const bool steers = next_is(RedisKind::Steers) || next_is(RedisKind::Commits);
  if (!command.refusal && !steers) {
    std::size_t bytes = 0;
    for (const Bytes& word : command.words) bytes += word.size();
    const auto ticket = access_.admit(session_.caller, 1, bytes);
    if (ticket) slot->ticket = *ticket;
    if (!ticket) command.refusal = ticket.error();
  }
  run_command(session_, {std::move(command.words), alive_.guard([this, slot](Bytes answer) {
                           answered(slot, std::move(answer));
                         })},
              command.refusal);
  closing_ = session_.has_quit;
}

void RedisVisit::answered(const std::shared_ptr<Slot>& slot, Bytes answer) {
  --under_way_;
  if (slot->publishes) --publishing_;
  bytes_under_way_ -= slot->bytes;
  if (slot->reads)
    value_bytes_ =
        std::max({answer.size(), value_bytes_ / 2, std::exchange(session_.touched_bytes, 0)});
  for (const Bytes& key : slot->keys) keys_.erase(keys_.find(key));
  slot->keys.clear();
  slot->ticket.reset();
  if (answer.size() > kSmallAnswer) {
    const auto room = access_.extend(session_.caller, 0, answer.size());
    if (!room) {
      // Its client would be wrong about its subscriptions.
      if (slot->command.ends_with("SUBSCRIBE")) closing_ = session_.has_quit = true;
      answer = RespAnswer(2)
                   .error(slot->may_write ? kReplyDropped : error_line(room.error(), ""))
                   .take();
    }
    if (room) slot->ticket = *room;
  }
  if (answer.starts_with('-')) {
    meters_.note_error(slot->command, answer, host_, access_.loop().now());
  }
  if (!slot->ticket) small_answer_bytes_ += slot->small_bytes = answer.size();
  slot->answer = std::move(answer);
  go_on();
}

bool RedisVisit::send_ready() {
  Bytes out;
  while (!slots_.empty() && slots_.front()->answer &&
         connection_->unsent_bytes() + out.size() < kUnsentMost) {
    small_answer_bytes_ -= slots_.front()->small_bytes;
    if (slots_.front()->ticket) {
      leaving_.push_back({slots_.front()->answer->size(), slots_.front()->ticket});
      leaving_bytes_ += leaving_.back().bytes;
    }
    Bytes& answer = *slots_.front()->answer;
    out = out.empty() ? std::move(answer) : std::move(out) + answer;
    slots_.pop_front();
  }
  if (slots_.empty() && std::exchange(holds_messages_, false))
    earlier_messages_ = waiting_messages();
  if (out.empty()) return false;
  if (slots_.empty()) quiet_since_ = access_.loop().now();
  connection_->send(std::move(out));
  return true;
}

std::size_t RedisVisit::waiting_messages() const {
  return session_.subscriber && !holds_messages_ ? session_.subscriber->waiting() : 0;
}

// Messages fill only half of the buffer, so replies that are ready have left before them, and
// commands are still read.
bool RedisVisit::send_messages() {
  if (waiting_messages() == 0 || is_waiting(message_turn_) ||
      connection_->unsent_bytes() >= kUnsentMost / 2)
    return false;
  if (session_.subscriber->next_bytes() <= kSmallAnswer) return send_next_messages();
  const std::size_t before = waiting_messages();
  access_.budget().coding.run(message_turn_, 0, [this] {
    if (waiting_messages() > 0 && connection_->unsent_bytes() < kUnsentMost / 2 &&
        send_next_messages())
      go_on();
  });
  return waiting_messages() < before;
}

bool RedisVisit::send_next_messages() {
  const std::size_t unsent = connection_->unsent_bytes();
  const std::size_t bytes = std::max(session_.subscriber->next_bytes(), kSmallAnswer);
  const bool is_small = unsent < kSmallAnswer && bytes == kSmallAnswer;
  if (!is_small && !message_access_.extend(session_.caller, 0, bytes)) return false;
  const auto messages = session_.subscriber->take(bytes);
  earlier_messages_ -= std::min(earlier_messages_, messages.size());
  Bytes out = encode_messages(session_, messages);
  if (out.empty()) return true;
  if (!is_small) {
    const auto room = message_access_.extend(session_.caller, 0, std::min(bytes, out.size()));
    leaving_.push_back({out.size(), *room});
    leaving_bytes_ += out.size();
  }
  stuck_since_.reset();
  connection_->send(std::move(out));
  return true;
}

// As in Redis it is told nothing, since clients would take an error for the reply to a command.
void RedisVisit::drop_subscriber(const Error& why) {
  meters_.note_error("SUBSCRIBE", RespAnswer(2).error(error_line(why, "")).take(), host_,
                     access_.loop().now());
  end();
}

void RedisVisit::end() {
  if (std::exchange(is_over_, true)) return;
  timer_.cancel();
  partial_timer_.cancel();
  turn_timer_.cancel();
  turn_ = message_turn_ = nullptr;
  transaction_timer_.cancel();
  alive_.reset();  // what is under way has nobody to tell
  access_.loop().post(alive_.guard(ended_));
}

}  // namespace parley::api
