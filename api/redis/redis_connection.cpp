#include "api/redis/redis_connection.h"

#include "replication/throttles.h"

namespace parley::api {
namespace {

// Nothing reports that unsent bytes have left, so a connection that has some polls.
constexpr Duration kPoll = 20ms, kQuickPoll = 1ms, kStallTimeout = 30s;
constexpr RedisWord kUnserved;  // It stands for any command that no table has.
constexpr const char* kReplyDropped =
    "UNKNOWN written=maybe: it was carried out, but this node has no room for its reply";

}  // namespace

RedisConnection::RedisConnection(std::unique_ptr<runtime::Connection> stream, RedisPortState& port,
                                 std::uint64_t number, std::function<void()> on_end)
    : port_(port),
      on_end_(std::move(on_end)),
      stream_(std::move(stream)),
      session_(port.work, port.facts, port.scripts, port.cursors, number) {
  session_.caller->address = stream_->remote().address;
  session_.caller->login.connection = stream_->login_state();
  session_.on_messages = [this] { advance(); };
  stream_->listen_to([this](ByteView bytes) { receive(bytes); }, [this](const Error&) { end(); });
  stream_->count_buffers([this] { return uncounted_bytes(); });
}

Guest RedisConnection::activity() const {
  const bool is_busy = pipeline_.slots() > 0 || pipeline_.next || session_.subscriber;
  return {session_.number, session_.caller->address, idle_since_, is_busy, has_asked_};
}

// A client in the middle of a large command is not idle, unless it sends only a trickle.
void RedisConnection::receive(ByteView bytes) {
  if ((recent_input_ += bytes.size()) >= kPieceLeast) {
    recent_input_ = 0;
    idle_since_ = loop_.now();
  }
  last_arrived_ = stream_->arrived();
  if (reader_.kept_bytes() == 0) first_arrived_ = last_arrived_;
  reader_.add(bytes);
  advance();
}

// The message is queued like a reply, so that it cannot overtake the reply to SUBSCRIBE.
void RedisConnection::announce_master(ByteView payload) {
  const Bytes message = encode_master_switch(session_, payload);
  if (message.empty() || pipeline_.is_closing()) return;
  memory_.add_small_reply(message.size());
  pipeline_.push(message);
  advance();
}

void RedisConnection::drain() {
  is_draining_ = true;
  advance();
}

void RedisConnection::close() {
  pipeline_.close();
  command_ticket_.reset();
  advance();
}

// A command may reply inside begin(), and so call this again. That inner call returns at once, and
// the loop of the outer one sees what has changed.
void RedisConnection::advance() {
  if (has_ended_ || std::exchange(is_advancing_, true)) return;
  if (session_.subscriber && session_.subscriber->failure())
    return drop_subscriber(*session_.subscriber->failure());
  for (bool progress = true; progress && !pipeline_.is_closing();) {
    progress = send_replies();
    progress = send_messages() || progress;
    for (; !pipeline_.is_closing() && read_next() && may_begin() && has_capacity(); progress = true)
      begin_throttled();
  }
  // Clients repeat what a closed connection has left unanswered, but not half a transaction.
  if (is_draining_ && pipeline_.is_between_commands() && reader_.kept_bytes() == 0 &&
      !session_.transaction && !session_.watch)
    pipeline_.close();
  while (pipeline_.is_closing() && send_replies()) continue;
  is_advancing_ = false;
  if (pipeline_.is_closing() && pipeline_.slots() == 0) return end();
  check_input();
  check_output();
}

// Returns whether a command waits to begin.
bool RedisConnection::read_next() {
  if (pipeline_.next) return true;
  auto read = reader_.next();
  if (read && !*read) return false;
  // A web page can make a browser send a request to this port. It is closed without a reply.
  if (!read || ((*read)->words.size() == 3 && (*read)->words[2].starts_with("HTTP/1."))) {
    const Bytes reply = read ? Bytes() : RespAnswer(2).error("ERR " + read.error().message).take();
    if (!read) note_error(kUnknownCommand, reply);
    memory_.add_small_reply(reply.size());
    pipeline_.push(reply);
    has_asked_ = true;
    pipeline_.close();
    return false;
  }
  input_timer_.cancel();
  next_arrived_ = std::exchange(first_arrived_, last_arrived_);
  const RedisWord* word = word_of((*read)->words.front());
  pipeline_.on_command(std::move(**read), word != nullptr ? *word : kUnserved, messages());
  return true;
}

bool RedisConnection::may_begin() {
  if (port_.facts.is_starting || session_.awaits_keyspace || is_waiting(command_ticket_))
    return false;
  if (session_.subscriber && session_.subscriber->failure()) return false;
  return memory_.may_add_replies(stream_->unsent_bytes()) &&
         pipeline_.may_begin(session_.transaction, session_.subscriber != nullptr);
}

// A connection with commands in flight asks again when one of them ends, so it needs no place in
// the queue. After serve.message_timeout a command begins anyway, and may be refused.
bool RedisConnection::has_capacity() {
  PARLEY_CHECK(pipeline_.next.has_value());
  if (awaits_capacity_) return false;
  const RedisWord& word = *pipeline_.next->word;
  const bool uses_keys =
      session_.transaction ? word.kind == RedisKind::Commits : word.reads() || word.writes();
  if (std::exchange(has_waited_, false) || !uses_keys) return true;
  if (!port_.queue.must_wait() && access_.has_room(pipeline_.in_flight())) return true;
  if (pipeline_.in_flight() > 0) return false;
  awaits_capacity_ = true;
  port_.queue.add(loop_.now() + access_.options().message_timeout(), alive_.guard([this] {
    awaits_capacity_ = false;
    has_waited_ = true;
    advance();
  }));
  return false;
}

// Scripts and imports take much of the loop's time, so they wait at a throttle. So do the commands
// of a long transaction, since nothing else paces what is only queued. Later commands wait too,
// since they may name the script that this one loads.
void RedisConnection::begin_throttled() {
  const RedisPipeline::Command& next = *pipeline_.next;
  if (next.word == &kUnserved || next.refusal || access_.needs_login(*session_.caller))
    return begin();
  const bool runs_lua = runs_lua_here(*next.word, next.words, session_.scripts.cache);
  const bool is_long = !next.is(RedisKind::Steers) && session_.transaction &&
                       session_.transaction->commands > RedisPipeline::kMaxInFlight;
  if (!runs_lua && !is_long && !next.is(RedisKind::Imports)) return begin();
  auto& throttle = runs_lua ? access_.script_throttle() : access_.budget().coding;
  throttle.run(command_ticket_, 0, [this] {
    throttle_timer_.cancel();
    const bool was_advancing = std::exchange(is_advancing_, true);
    begin();
    is_advancing_ = was_advancing;
    advance();
  });
  if (!is_waiting(command_ticket_)) return;
  throttle_timer_.after(access_.options().message_timeout(), [this] {
    command_ticket_.reset();
    if (pipeline_.next)
      pipeline_.next->refusal = access_.refuse(replication::no_time_for_commands());
    advance();
  });
}

void RedisConnection::begin() {
  PARLEY_CHECK(is_advancing_ && !has_ended_);
  auto [command, slot] = pipeline_.begin(session_.transaction, session_.subscriber != nullptr);
  has_asked_ = true;
  session_.caller->arrived = next_arrived_;
  memory_.resize_input(0);  // From now on the ticket of the command counts its bytes.
  port_.meters.note_command();
  if (!command.refusal && !command.is(RedisKind::Steers) && !command.is(RedisKind::Commits)) {
    auto ticket = access_.admit(session_.caller, 1, command.bytes);
    if (ticket) slot->ticket = std::move(*ticket);
    if (!ticket) command.refusal = ticket.error();
  }
  if (command.word == &kUnserved) slot->name = unserved_name(command.words.front());
  // The callback shares the slot, so the ticket counts while the work outlasts the connection.
  auto done = [this, slot = std::move(slot)](Bytes reply) { on_reply(*slot, std::move(reply)); };
  run_command(session_, {std::move(command.words), alive_.guard(std::move(done))}, command.refusal);
  if (session_.has_quit) pipeline_.close();
}

void RedisConnection::on_reply(RedisPipeline::Slot& slot, Bytes&& reply) {
  const std::size_t value_bytes =
      slot.reads ? std::max(reply.size(), std::exchange(session_.touched_bytes, 0)) : 0;
  slot.ticket.reset();
  auto ticket = memory_.add_reply(reply.size());
  if (!ticket) {
    // Without this reply the client would be wrong about its subscriptions.
    if (slot.name.ends_with("SUBSCRIBE")) pipeline_.close();
    const bool may_write = slot.word->kind == RedisKind::Commits || slot.word->writes();
    reply = RespAnswer(2).error(may_write ? kReplyDropped : error_line(ticket.error(), "")).take();
    memory_.add_small_reply(reply.size());
  }
  if (ticket) slot.ticket = std::move(*ticket);
  if (reply.starts_with('-')) note_error(slot.name, reply);
  pipeline_.on_reply(slot, std::move(reply), value_bytes);
  advance();
}

// This and the next two functions return whether they have made progress.
bool RedisConnection::send_replies() {
  Bytes out;
  while (pipeline_.has_reply() && stream_->unsent_bytes() + out.size() < RedisMemory::kMaxUnsent) {
    const auto slot = pipeline_.take_reply(messages());
    memory_.on_reply_sent(slot->reply->size(), std::move(slot->ticket));
    out = out.empty() ? std::move(*slot->reply) : std::move(out) + *slot->reply;
  }
  if (out.empty()) return false;
  if (pipeline_.slots() == 0) idle_since_ = loop_.now();
  stream_->send(std::move(out));
  return true;
}

// Messages fill only half of the buffer, so replies that are ready have left before them, and
// commands are still read. A large message waits at a throttle, since encoding it takes time.
bool RedisConnection::send_messages() {
  const auto may_send = [this] {
    return sendable_messages() > 0 && stream_->unsent_bytes() < RedisMemory::kMaxUnsent / 2;
  };
  if (!may_send() || is_waiting(message_ticket_)) return false;
  if (session_.subscriber->next_bytes() <= RedisMemory::kSmallReply) return send_next_messages();
  const std::size_t before = sendable_messages();
  access_.budget().coding.run(message_ticket_, 0, [this, may_send] {
    if (may_send() && send_next_messages()) advance();
  });
  return sendable_messages() < before;
}

bool RedisConnection::send_next_messages() {
  const std::size_t bytes = std::max(session_.subscriber->next_bytes(), RedisMemory::kSmallReply);
  auto out = memory_.admit_messages(bytes, stream_->unsent_bytes(), [&] {
    const auto taken = session_.subscriber->take(bytes);
    pipeline_.on_messages_sent(taken.size());
    return encode_messages(session_, taken);
  });
  if (!out || out->empty()) return out.has_value();
  stalled_since_.reset();
  stream_->send(std::move(*out));
  return true;
}

// An incomplete command and a large open transaction take memory from other clients, so the rest of
// each has to come in time.
void RedisConnection::check_input() {
  const Duration timeout = access_.options().message_timeout();
  if (const std::size_t kept = reader_.kept_bytes(); !pipeline_.next) {
    if (kept == 0) input_timer_.cancel();
    if (kept > 0 && !input_timer_.pending()) input_timer_.after(timeout, [this] { end(); });
    if (const auto refusal = memory_.resize_input(kept)) reader_.refuse(*refusal);
  }
  const auto since = session_.transaction ? session_.transaction->large_since : std::nullopt;
  if (!since) return transaction_timer_.cancel();
  transaction_timer_.at(*since + timeout, [this] {
    if (session_.transaction) session_.transaction->abort("EXEC did not come in time");
  });
}

// This applies back pressure, and ends a connection whose client has stopped reading.
void RedisConnection::check_output() {
  PARLEY_CHECK(!has_ended_);  // A stream never reports its end inside one of its own calls.
  const std::size_t unsent = stream_->unsent_bytes();
  const bool has_output = memory_.update(unsent);
  const bool is_blocked = memory_.is_too_much(unsent);
  const bool lags = is_blocked || (session_.subscriber && memory_.has_large_output());
  if (unsent < std::exchange(last_unsent_, unsent) || !lags) stalled_since_.reset();
  if (lags && !stalled_since_) stalled_since_ = loop_.now();
  const Duration stall = stalled_since_ ? loop_.now() - *stalled_since_ : Duration{};
  if (stall > kStallTimeout) {
    if (!session_.subscriber) return end();
    return drop_subscriber({ErrorCode::Overloaded, "this subscriber has stopped reading"});
  }
  const bool has_messages = sendable_messages() > 0;
  const Duration poll = has_messages && lags && stall < kPoll ? kQuickPoll : kPoll;
  if (is_blocked || has_messages || has_output) output_timer_.after(poll, [this] { advance(); });
  stream_->set_reading(!pipeline_.next && !is_blocked && !pipeline_.is_closing());
}

std::size_t RedisConnection::uncounted_bytes() {
  const auto& open = session_.transaction;
  return memory_.uncounted_bytes(reader_.trim() + pipeline_.next_bytes(), stream_->unsent_bytes()) +
         pipeline_.slots() * sizeof(RedisPipeline::Slot) + (open && !open->room ? open->bytes : 0);
}

void RedisConnection::note_error(std::string_view command, ByteView reply) {
  port_.meters.note_error(command, reply, session_.caller->address, loop_.now());
}

// As in Redis the client is told nothing, since it would take an error for the reply to a command.
void RedisConnection::drop_subscriber(const Error& why) {
  note_error("SUBSCRIBE", RespAnswer(2).error(error_line(why, "")).take());
  end();
}

void RedisConnection::end() {
  if (std::exchange(has_ended_, true)) return;
  for (auto* timer : {&output_timer_, &input_timer_, &throttle_timer_, &transaction_timer_})
    timer->cancel();
  command_ticket_ = message_ticket_ = nullptr;
  alive_.reset();  // The commands in flight go on, but their replies are dropped.
  loop_.post(alive_.guard(on_end_));
}

}  // namespace parley::api
