#include "runtime/rpc/rpc_channel.h"

#include <algorithm>
#include <utility>

namespace parley::runtime {
namespace {

constexpr std::int64_t kRetryAfterMs = 100;
// A dial that began before its peer was heard of again, and takes this long, has probably lost its
// first packet. The next comes a second after it: a new dial is faster.
constexpr Duration kDialFresh = 50ms;

}  // namespace

RpcChannel::RpcChannel(std::shared_ptr<RpcContext> context, std::shared_ptr<RpcTimeouts> timeouts,
                       Endpoint to, Channel kind)
    : context_(std::move(context)),
      timeouts_(std::move(timeouts)),
      to_(std::move(to)),
      kind_(kind),
      redial_(context_->options.max_redial_delay()) {}

std::uint64_t RpcChannel::call(Verb verb, Bytes body, const CallOptions& options, Callback done) {
  const Instant now = context_->loop.now();
  const std::uint64_t id = context_->next_request_id++;
  const Instant deadline = now + std::max<Duration>(options.timeout, 1ms);
  Call& call = calls_
                   .emplace(id, Call{verb, std::move(body), options.ring_digest, options.callee,
                                     deadline, std::move(done)})
                   .first->second;
  // No call outlives the channel: it is dropped only when it is idle or stopped.
  call.timeout = timeouts_->add(deadline, [this, id] { on_deadline(id); });
  // A call that is refused never waits: the hello of a dial under way could send it after all.
  if (const auto room = admit(call); !room) {
    Bytes().swap(call.body);
    finish_later(id, room.error());
    return id;
  }
  call.admitted = true;
  ++admitted_;
  ++context_->metrics.outstanding_now;
  redial_.on_wanted(now);
  const bool may_dial = dialling_ || link_ || redial_.call_may_dial(now);
  if (link_ && !dialling_) {
    transmit(id, call, now);
  } else if (may_dial) {
    waiting_.insert(id);
    waiting_bytes_ += call.body.size();
    if (!dialling_) dial();
  } else {
    finish_later(id, Error{ErrorCode::Unreachable, last_failure_});
  }
  return id;
}

Status RpcChannel::admit(const Call& call) const {
  const RpcOptions& options = context_->options;
  if (call.body.size() > options.max_frame_bytes()) {
    return Error{ErrorCode::TooLarge, "a request of " + std::to_string(call.body.size()) +
                                          " bytes is over rpc.max_frame_bytes"};
  }
  if (admitted_ >= options.max_calls()) {
    return Error{ErrorCode::Overloaded, "too many calls to " + to_text(to_) + " are outstanding",
                 kRetryAfterMs};
  }
  const std::size_t unsent = waiting_bytes_ + (link_ ? link_->unsent_bytes() : 0);
  // Large calls stop just short of the limit, so that they do not keep small reads out.
  constexpr std::size_t kLargeCallBytes = 64_KiB, kKeptBytes = 1_MiB, kMinBacklog = 8_MiB;
  const std::size_t more = call.body.size() > kLargeCallBytes && unsent > kMinBacklog
                               ? call.body.size() + kKeptBytes
                               : 0;
  if (unsent + more > options.max_unsent_bytes()) {
    return Error{ErrorCode::Overloaded, "too many bytes wait to be sent to " + to_text(to_),
                 kRetryAfterMs};
  }
  return Done{};
}

void RpcChannel::transmit(std::uint64_t id, Call& call, Instant now) {
  if (waiting_.erase(id) != 0) waiting_bytes_ -= call.body.size();
  if (!call.callee.is_nil() && call.callee != link_->peer().node) {
    Bytes().swap(call.body);
    return finish_later(id, Error{ErrorCode::Unreachable,
                                  "another node than the one that is meant is at " + to_text(to_)});
  }
  FrameHeader header;
  header.verb = call.verb;
  header.kind = FrameKind::Request;
  header.request_id = id;
  header.cluster = context_->identity.cluster;
  header.ring_digest = call.ring_digest;
  header.commits = context_->own_commits();
  header.remaining_ms = static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(to_millis(call.deadline - now), 1, UINT32_MAX));
  call.sent = true;
  call.sent_at = now;
  link_->send(header, std::exchange(call.body, {}), now);
}

void RpcChannel::forget(std::uint64_t id) {
  auto gone = calls_.extract(id);
  if (gone.empty()) return;
  const Call& call = gone.mapped();
  if (call.admitted) {
    --admitted_;
    --context_->metrics.outstanding_now;
  }
  timeouts_->remove(call.timeout);
  if (waiting_.erase(id) != 0) waiting_bytes_ -= call.body.size();
}

void RpcChannel::finish(std::uint64_t id, Result<Bytes> outcome) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  const Callback done = std::move(found->second.done);
  context_->metrics.count_call(found->second.verb, outcome ? "ok" : to_text(outcome.error().code));
  forget(id);
  done(std::move(outcome));
}

void RpcChannel::finish_later(std::uint64_t id, const Error& error) {
  context_->loop.post([weak = weak_from_this(), id, error] {
    if (const auto self = weak.lock()) self->finish(id, error);
  });
}

void RpcChannel::on_deadline(std::uint64_t id) {
  const auto self = shared_from_this();
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  if (found->second.sent) {
    finish(id, Error{ErrorCode::NoAnswer, "no answer from " + to_text(to_) + " in time"});
  } else {
    finish(id, Error{ErrorCode::Unreachable, "no connection to " + to_text(to_) + " in time"});
  }
}

void RpcChannel::dial() {
  dialling_ = true;
  dial_began_ = context_->loop.now();
  redial_.on_attempt(dial_began_);
  context_->network.connect(context_->dials_from, to_, context_->options.dial_timeout(),
                            [weak = weak_from_this(), attempt = ++attempt_](auto outcome) {
                              if (const auto self = weak.lock())
                                self->on_dialled(attempt, std::move(outcome));
                            });
}

void RpcChannel::on_dialled(std::uint64_t attempt, Result<std::unique_ptr<Connection>> outcome) {
  if (!dialling_ || attempt != attempt_) return;
  if (!outcome) return on_dial_failed(outcome.error().message);
  link_ = std::make_shared<RpcLink>(context_->loop, std::move(*outcome), *this);
  link_->start(dial_began_);
  link_->say_hello(context_->hello(kind_));
}

void RpcChannel::on_dial_failed(const std::string& why) {
  dialling_ = false;
  if (link_) std::exchange(link_, nullptr)->close();
  redial_.on_failed(context_->loop.now());
  if (last_failure_ != why) {
    context_->log.info("peer.cannot_connect", {{"address", to_}, {"reason", why}});
  }
  last_failure_ = why;
  for (const std::uint64_t id : calls_that_were(false)) {
    finish(id, Error{ErrorCode::Unreachable, why});
  }
}

// No request leaves before the peer's hello: a stopped process accepts connections too, and what
// was never sent is provably not done.
void RpcChannel::on_hello(RpcLink& link) {
  if (&link != link_.get()) return;
  // Whom we dial we ask, and its answers may be large also before we are in its cluster.
  link.take_bodies(context_->options.max_frame_bytes());
  context_->hear_hello(link.peer());
  if (context_->on_dialled && link.peer().node != context_->identity.node)
    context_->on_dialled(to_, link.peer().cluster);
  if (!dialling_) return;
  dialling_ = false;
  redial_.on_connected();
  last_failure_.clear();
  context_->log.debug("peer.connected", {{"node", link.peer().node}, {"address", to_}});
  for (const std::uint64_t id : calls_that_were(false)) {
    transmit(id, calls_.at(id), context_->loop.now());
  }
}

void RpcChannel::on_frame(RpcLink& link, const Frame& frame, Duration) {
  const auto self = shared_from_this();
  const auto kind = frame.header.kind;
  context_->hear_commits(link, frame.header);
  context_->hear_purge(link.peer());
  const auto found = calls_.find(frame.header.request_id);
  if (kind == FrameKind::Request) {
    link.break_off(Error{ErrorCode::Unsupported, "a request came on a connection we dialled"});
    return;
  }
  // Answers to calls that were given up are no surprise.
  if (kind == FrameKind::OneWay || found == calls_.end() || !found->second.sent) return;
  read_clocks(link.peer(), frame.header, found->second);
  if (kind == FrameKind::Error) return finish(found->first, decode_error(frame.body));
  const Verb verb = found->second.verb;
  const bool is_ack = verb == Verb::StoreCopy || verb == Verb::StoreHint;
  if (!is_ack && context_->is_fenced_off(verb, link.peer())) {
    const ErrorCode code = context_->fenced_code(verb, link.peer(), ErrorCode::NoAnswer);
    return finish(found->first, Error{code, "the answer is from before a purge"});
  }
  finish(found->first, Bytes(frame.body));
}

void RpcChannel::read_clocks(const Hello& peer, const FrameHeader& answer, const Call& call) {
  constexpr std::uint32_t kReadingPauseMs = 200;
  constexpr std::uint64_t kMaxWallMs = std::uint64_t{1} << 48;
  // The differences are unsigned, so that of a clock which has gone back is large too.
  const bool is_known =
      answer.sent_ms - last_reading_.monotonic_ms < kReadingPauseMs &&
      answer.ring_digest - static_cast<std::uint64_t>(last_reading_.wall.millis) < kReadingPauseMs;
  if ((is_known && call.verb != Verb::Clock) || answer.ring_digest > kMaxWallMs) return;
  last_reading_ = {peer.node,
                   peer.generation,
                   {static_cast<std::int64_t>(answer.ring_digest)},
                   answer.sent_ms,
                   call.sent_at};
  if (context_->heard_clock && peer.cluster == context_->identity.cluster &&
      context_->is_member(peer, false))
    context_->heard_clock(last_reading_);
}

void RpcChannel::on_down(RpcLink& link, const Error& why) {
  if (&link != link_.get()) return;
  const auto self = shared_from_this();
  if (dialling_) {
    if (context_->on_dialled && link.was_refused()) context_->on_dialled(to_, why);
    link_.reset();
    return on_dial_failed("cannot connect to " + to_text(to_) + ": " + why.message);
  }
  const auto broken = std::exchange(link_, nullptr);
  redial_.on_broken(context_->loop.now());
  for (const std::uint64_t id : calls_that_were(true)) {
    finish(id, Error{ErrorCode::NoAnswer, to_text(to_) + ": " + why.message});
  }
  report_broken(*context_, *broken, why);
}

void RpcChannel::on_identity_changed() {
  if (link_) link_->say_hello(context_->hello(kind_));
}

void RpcChannel::on_peer_recovered() {
  const Instant now = context_->loop.now();
  redial_.on_recovered();
  if (dialling_) return replace_slow_dial(attempt_);
  // Alive by its datagrams and silent here, for longer than between two heartbeats: a stream that a
  // partition left half open.
  const Duration silence_timeout = context_->options.silence_timeout();
  if (link_ && link_->silent_for() > link_->patience(silence_timeout) * 2 / 3) {
    std::exchange(link_, nullptr)->close();
    for (const std::uint64_t id : calls_that_were(true)) {
      finish_later(id, Error{ErrorCode::NoAnswer, "the connection to " + to_text(to_) +
                                                      " had gone silent and was dialled anew"});
    }
  }
  if (!link_ && (!waiting_.empty() || redial_.wanted_lately(now))) dial();
}

void RpcChannel::replace_slow_dial(std::uint64_t attempt) {
  if (!dialling_ || attempt != attempt_) return;
  const Instant due = dial_began_ + kDialFresh;
  if (context_->loop.now() < due) {
    context_->loop.start_timer(due, [weak = weak_from_this(), attempt] {
      if (const auto self = weak.lock()) self->replace_slow_dial(attempt);
    });
    return;
  }
  if (link_) std::exchange(link_, nullptr)->close();
  dial();
}

void RpcChannel::tend() {
  const auto self = shared_from_this();
  const Instant now = context_->loop.now();
  const RpcOptions& options = context_->options;
  if (dialling_) {
    // connect() keeps its own time; this is for a peer that accepts and then says nothing.
    const bool overdue = now - dial_began_ > options.dial_timeout();
    const bool we_were_away = context_->loop.lag() > options.dial_timeout() / 2;
    if (link_ && overdue && !we_were_away) {
      on_dial_failed("cannot connect to " + to_text(to_) + kNoHello);
    }
  } else if (link_) {
    link_->tend(options.silence_timeout(), context_->identity.cluster);
  } else if (redial_.retry_due(now)) {
    dial();
  }
}

void RpcChannel::stop() {
  dialling_ = false;
  ++attempt_;
  if (link_) std::exchange(link_, nullptr)->close();
  context_->metrics.outstanding_now -= std::exchange(admitted_, 0);
  waiting_.clear();
  waiting_bytes_ = 0;
  for (const auto& [id, call] : calls_) timeouts_->remove(call.timeout);
  // What the callbacks own may come back here with forget(): let it find nothing.
  const auto dropped = std::exchange(calls_, {});
}

bool RpcChannel::is_idle() const {
  return calls_.empty() && !link_ && !dialling_ && !redial_.wanted_lately(context_->loop.now());
}

std::vector<std::uint64_t> RpcChannel::calls_that_were(bool sent) const {
  if (!sent) return {waiting_.begin(), waiting_.end()};
  std::vector<std::uint64_t> ids;
  for (const auto& [id, call] : calls_) {
    if (call.sent) ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());
  return ids;
}

}  // namespace parley::runtime
