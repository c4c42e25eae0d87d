#include "tools/bench/load/driver.h"

#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "tools/bench/load/dialogue.h"

namespace parley::bench {
namespace {

constexpr Duration kOpenMost = 5s;
// A server answers within its deadline, which is 2 s for all wires.
constexpr Duration kAnswerMost = 4s;
constexpr Duration kLookPause = 100ms, kRedialPause = 100ms;

double own_cpu() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
}

// Long rests of one connection end together, so that their requests share a system call. With one
// call each, this thread would take processors from the servers just when they are overloaded.
// The servers need fewer reads for them too.
Instant end_of_rest(Instant now, Duration wait, std::uint32_t connection) {
  constexpr Duration kLong = 1s, kGrid = 32ms;
  const Instant end = now + wait;
  if (wait < kLong) return end;
  return end + kGrid - (end.time_since_epoch() + connection * 500us) % kGrid;
}

}  // namespace

Instant real_now() { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }

std::uint64_t Figures::failed() const {
  std::uint64_t sum = wrong;
  for (const auto& [why, times] : not_ok) sum += times;
  return sum;
}

Driver::Driver(std::vector<Endpoint> nodes, MakeWire make_wire, KeyBook& keys, Rules rules,
               const std::atomic<bool>& interrupted)
    : nodes_(std::move(nodes)),
      make_wire_(std::move(make_wire)),
      keys_(keys),
      rules_(rules),
      interrupted_(interrupted),
      epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  PARLEY_CHECK(epoll_ >= 0 && !nodes_.empty());
  prctl(PR_SET_TIMERSLACK, 1);  // an open loop is to be on time
}

Driver::~Driver() {
  close_all();
  close(epoll_);
}

// --- connections ---------------------------------------------------------------------------------

Status Driver::dial(Connection& connection) {
  connection.wire = make_wire_();
  const int own = connection.wire->own_socket();
  const Result<int> fd = own >= 0 ? Result<int>(own) : connect_to(nodes_[connection.node], false);
  if (!fd) return fd.error();
  connection.fd = *fd;
  connection.connected = connection.begun = false;
  connection.waits_to_send = true;  // until it is connected
  connection.received = 0;
  connection.out.clear();
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT;
  event.data.u64 = static_cast<std::uint64_t>(&connection - connections_.data());
  epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.fd, &event);
  connection.wire->open(connection.out);
  return Done{};
}

Status Driver::open_all(const Pace& pace) {
  connections_.clear();
  connections_.resize(pace.connections);
  now_ = looked_at_ = real_now();
  for (std::size_t i = 0; i < connections_.size(); ++i) {
    connections_[i].node = i % nodes_.size();
    connections_[i].slots.resize(pace.in_flight);
    if (const Status dialled = dial(connections_[i]); !dialled) return dialled.error();
  }
  const Instant patience = now_ + kOpenMost;
  const auto is_open = [](const Connection& c) { return c.connected && c.wire->is_open(); };
  while (!std::all_of(connections_.begin(), connections_.end(), is_open)) {
    if (now_ > patience || interrupted_ || !last_loss_.empty()) {
      return Error{ErrorCode::Unreachable, last_loss_.empty()
                                               ? "not all connections were opened in 5 s"
                                               : "a connection was closed: " + last_loss_};
    }
    wait(now_ + kLookPause);
  }
  return Done{};
}

void Driver::close_all() {
  for (Connection& connection : connections_) {
    if (connection.fd >= 0) close(connection.fd);
  }
  connections_.clear();
}

void Driver::wait(Instant until) {
  std::array<epoll_event, 128> events{};
  const Duration left = std::max<Duration>(0ns, until - now_);
  const timespec timeout{left / 1s, (left % 1s).count()};
  const int count =
      epoll_pwait2(epoll_, events.data(), static_cast<int>(events.size()), &timeout, nullptr);
  now_ = real_now();
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    Connection& connection = connections_[event.data.u64];
    if (connection.fd >= 0 && (event.events & ~std::uint32_t{EPOLLOUT}) != 0) receive(connection);
    if (connection.fd < 0 || (event.events & EPOLLOUT) == 0) continue;
    connection.connected = true;
    begin_on(connection);
    flush(connection);
  }
  if (now_ - looked_at_ >= kLookPause) look_after(now_);
}

// Those who keep silent are given up, and lost ones dialled again.
void Driver::look_after(Instant now) {
  looked_at_ = now;
  for (Connection& connection : connections_) {
    if (connection.fd < 0) {
      if (!running_ || now < connection.again_at) continue;
      if (!dial(connection)) connection.again_at = now + kRedialPause;
      continue;
    }
    if (now - connection.heard <= kAnswerMost) continue;
    const bool silent =
        std::any_of(connection.slots.begin(), connection.slots.end(),
                    [&](const Slot& slot) { return slot.busy && now - slot.sent > kAnswerMost; });
    if (silent) lose(connection, "no answer in time");
  }
}

void Driver::receive(Connection& connection) {
  char* const begin = reinterpret_cast<char*>(connection.in.data());
  const std::size_t room = connection.in.size() * sizeof(std::uint64_t);
  const ssize_t got =
      recv(connection.fd, begin + connection.received, room - connection.received, 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got <= 0) return lose(connection, got == 0 ? "closed by the server" : strerror(errno));
  connection.received += static_cast<std::size_t>(got);
  connection.heard = now_ = real_now();
  ByteView in(begin, connection.received);
  Reply reply;
  for (Wire::Heard heard = Wire::Heard::Other; heard != Wire::Heard::Part;) {
    heard = connection.wire->hear(in, reply);
    if (heard == Wire::Heard::End) return lose(connection, reply.why);
    if (heard == Wire::Heard::Answer) answered(connection, reply);
  }
  if (!in.empty()) std::memmove(begin, in.data(), in.size());
  connection.received = in.size();
  if (connection.received == room) connection.in.resize(2 * connection.in.size());
  begin_on(connection);
  flush(connection);
}

void Driver::flush(Connection& connection) {
  if (connection.fd < 0) return;
  connection.wire->end_batch(connection.out);
  Bytes& out = connection.out;
  if (!out.empty()) {
    const ssize_t sent = send(connection.fd, out.data(), out.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) return lose(connection, strerror(errno));
    if (sent > 0) out.erase(0, static_cast<std::size_t>(sent));
  }
  if (out.empty() != connection.waits_to_send) return;
  connection.waits_to_send = !out.empty();
  epoll_event event{};
  event.events = EPOLLIN | (connection.waits_to_send ? EPOLLOUT : 0U);
  event.data.u64 = static_cast<std::uint64_t>(&connection - connections_.data());
  epoll_ctl(epoll_, EPOLL_CTL_MOD, connection.fd, &event);
}

void Driver::lose(Connection& connection, std::string_view why) {
  last_loss_ = to_text(nodes_[connection.node]) + ": " + std::string(why);
  close(connection.fd);
  connection.fd = -1;
  connection.connected = false;
  connection.again_at = now_ + kRedialPause;
  for (Slot& slot : connection.slots) {
    if (!std::exchange(slot.busy, false)) continue;
    --busy_;
    count_failure("connection lost");
    if (slot.act.write && slot.act.key < keys_.keys()) keys_.known(slot.act.key).writing = false;
  }
  const auto index = static_cast<std::uint32_t>(&connection - connections_.data());
  std::erase_if(free_, [index](const Free& free) { return free.connection == index; });
  std::erase_if(resting_, [index](const auto& one) { return one.second.connection == index; });
}

// --- requests ------------------------------------------------------------------------------------

Result<Figures> Driver::run(const Pace& pace, Source source) {
  pace_ = pace;
  source_ = std::move(source);
  figures_ = Figures{};
  sent_ = 0;
  exhausted_ = false;
  counts_seen_.clear();
  last_loss_.clear();
  const Status opened = open_all(pace);
  if (!opened) {
    close_all();
    return opened.error();
  }
  const double cpu_before = own_cpu();
  begun_ = now_ = real_now();
  measured_from_ = begun_ + pace.warm_up;
  ends_ = measured_from_ + pace.measured;
  running_ = true;
  for (Connection& connection : connections_) {
    begin_on(connection);
    flush(connection);
  }
  while (!interrupted_ && now_ < ends_ + kAnswerMost) {
    if (pace.is_over != nullptr && *pace.is_over) ends_ = std::min(ends_, now_);
    const bool over = now_ >= ends_;
    if (busy_ == 0 && (over || exhausted_)) break;
    end_rests();
    if (pace.rate > 0 && !over) ask_what_is_due();
    // With a system call for each of them, this thread would be what answers wait for.
    for (Connection& connection : connections_) {
      if (!connection.out.empty() && !connection.waits_to_send) flush(connection);
    }
    const bool waits_for_due = pace.rate > 0 && !over && !free_.empty();
    const Instant rested = resting_.empty() ? ends_ : resting_.begin()->first;
    const Instant next = waits_for_due ? std::min(due(sent_), rested) : rested;
    wait(std::min(now_ + kLookPause, over ? now_ + 10ms : next));
  }
  running_ = false;
  for (Connection& connection : connections_) {
    if (busy_ > 0 && connection.fd >= 0) lose(connection, "no answer in time");
  }
  close_all();
  free_.clear();
  resting_.clear();
  figures_.span = std::min(now_, ends_) - measured_from_;
  if (pace.rate > 0) {
    const auto were_due = static_cast<std::uint64_t>(to_seconds(ends_ - begun_) * pace.rate);
    figures_.never_sent = were_due - std::min(were_due, sent_);
  }
  figures_.own_cpu = own_cpu() - cpu_before;
  return std::move(figures_);
}

// Once, when it takes requests.
void Driver::begin_on(Connection& connection) {
  if (!running_ || connection.begun || !connection.connected || !connection.wire->is_open()) return;
  connection.begun = true;
  for (std::uint32_t slot = 0; slot < connection.slots.size(); ++slot) next(connection, slot);
}

void Driver::next(Connection& connection, std::uint32_t slot) {
  if (pace_.rate == 0) return ask(connection, slot, now_);
  free_.push_back({static_cast<std::uint32_t>(&connection - connections_.data()), slot});
}

Instant Driver::due(std::uint64_t request) const {
  const double seconds = static_cast<double>(request) / pace_.rate;
  return begun_ + Duration(static_cast<Duration::rep>(seconds * 1e9));
}

void Driver::ask_what_is_due() {
  while (!free_.empty() && due(sent_) <= now_) {
    const Free free = free_.front();
    free_.pop_front();
    ask(connections_[free.connection], free.slot, due(sent_++));
  }
}

void Driver::ask(Connection& connection, std::uint32_t index, Instant begun) {
  if (now_ >= ends_) return;
  const auto act = source_(connection.node);
  if (!act) {
    exhausted_ = true;
    return;
  }
  Slot& slot = connection.slots[index];
  slot = {true, *act, 0, begun, now_};
  ++busy_;
  Request request;
  request.slot = index;
  request.write = act->write;
  request.kind = rules_.write_kind;
  if (request.kind == WriteKind::Increment) counts_seen_.push_back(false);
  request.key = keys_.name(act->key);
  KeyBook::Known* const known = act->key < keys_.keys() ? &keys_.known(act->key) : nullptr;
  if (act->write) {
    slot.write = keys_.next_write();
    request.value = keys_.value(act->key, slot.write);
    if (known != nullptr) {
      known->writing = true;
      if (rules_.contexts) request.context = known->context;
    }
  } else if (rules_.quorum_reads && known != nullptr) {
    slot.write = known->acknowledged;
  }
  connection.wire->ask(request, connection.out);
}

void Driver::answered(Connection& connection, const Reply& reply) {
  if (reply.slot >= connection.slots.size() || !connection.slots[reply.slot].busy) return;
  Slot& slot = connection.slots[reply.slot];
  slot.busy = false;
  --busy_;
  const bool counts = now_ >= measured_from_ && now_ < ends_;
  if (reply.verdict == Verdict::Ok) {
    ++figures_.ok;
    if (slot.act.write) ++figures_.puts;
    if (counts) {
      ++figures_.measured;
      figures_.latencies.note(now_ - slot.begun);
    }
  } else {
    count_failure(reply.why);
    if (reply.verdict == Verdict::Refused) {
      figures_.refusals.note(now_ - slot.sent);
      // At first a server cannot tell an overload from a burst.
      if (now_ - begun_ >= 1s) figures_.later_refusals.note(now_ - slot.sent);
    }
  }
  if (slot.act.write) {
    learn(slot, reply);
  } else if (reply.verdict == Verdict::Ok) {
    check(slot, reply);
  }
  Duration rest = reply.wait;
  // Pauses vary, so that the requests keep step with no timer of the servers.
  if (pace_.pause > 0ns)
    rest += std::chrono::round<Duration>(pace_.pause * (0.25 + 1.5 * pauses_.unit()));
  if (rest <= 0ns) return next(connection, reply.slot);
  const auto index = static_cast<std::uint32_t>(&connection - connections_.data());
  resting_.emplace(end_of_rest(now_, rest, index), Free{index, reply.slot});
}

void Driver::end_rests() {
  while (!resting_.empty() && resting_.begin()->first <= now_) {
    const Free free = resting_.extract(resting_.begin()).mapped();
    next(connections_[free.connection], free.slot);
  }
}

void Driver::learn(const Slot& slot, const Reply& reply) {
  if (rules_.write_kind == WriteKind::Increment && reply.verdict == Verdict::Ok) {
    check_count(slot, reply.count);
  }
  if (slot.act.key >= keys_.keys()) return;
  KeyBook::Known& known = keys_.known(slot.act.key);
  known.writing = false;
  if (rules_.contexts && !reply.context.empty()) known.context = reply.context;
  if (reply.verdict == Verdict::Ok && rules_.quorum_writes) {
    known.acknowledged = std::max(known.acknowledged, slot.write);
  }
}

void Driver::check(const Slot& slot, const Reply& reply) {
  if (reply.values.empty()) return blame(slot, "has no value");
  if (reply.values.size() > 1) ++figures_.siblings;
  std::uint64_t newest = 0;
  for (const ByteView value : reply.values) {
    const auto write = keys_.write_of(slot.act.key, value);
    if (!write) return blame(slot, "has a value that was never written there");
    newest = std::max(newest, *write);
  }
  if (newest < slot.write) blame(slot, "has lost a write that a quorum had acknowledged");
}

// Each run has a new counter.
void Driver::check_count(const Slot& slot, std::uint64_t count) {
  if (count == 0 || count > counts_seen_.size()) return blame(slot, "has an impossible count");
  if (counts_seen_[count - 1]) blame(slot, "gave one number twice");
  counts_seen_[count - 1] = true;
}

void Driver::blame(const Slot& slot, std::string_view what) {
  ++figures_.wrong;
  if (!figures_.wrong_example.empty()) return;
  figures_.wrong_example = Bytes(keys_.name(slot.act.key)) + " " + std::string(what);
}

void Driver::count_failure(std::string_view why) {
  const auto found = figures_.not_ok.find(why);
  if (found != figures_.not_ok.end()) {
    ++found->second;
  } else {
    figures_.not_ok.emplace(why, 1);
  }
}

}  // namespace parley::bench
