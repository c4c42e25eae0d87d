#include "runtime/asio/asio_core.h"

#include <algorithm>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <cctype>
#include <chrono>
#include <iterator>
#include <utility>

namespace parley::runtime {
namespace {

// A timer this late means that the process was stopped or starved: sockets come first then.
constexpr Duration kLate = 20ms;
// Longest that late timers wait for the sockets to be drained. They wait no longer than they were
// late: under too much load the sockets are never empty.
constexpr Duration kDrainMost = 200ms;
constexpr int kTicksPerWindow = 50;
// Posted tasks may post others; so often, and for so long, they are run before sockets are looked
// at again.
constexpr int kPostedRounds = 4;
constexpr Duration kPostedMost = 2ms;

void write_together(SocketCalls& calls, std::span<const std::shared_ptr<Flushable>> all) {
  while (all.size() > 1) {
    std::array<SocketCall, SocketCalls::kMost> writes;
    const std::size_t count = std::min(all.size(), writes.size());
    for (std::size_t i = 0; i < count; ++i) writes[i] = all[i]->next_write();
    calls.send(std::span(writes).first(count));
    for (std::size_t i = 0; i < count; ++i) all[i]->wrote(writes[i]);
    all = all.subspan(count);
  }
}

}  // namespace

AsioCore::AsioCore(Logger log, MetricRegistry& metrics, std::unique_ptr<SocketCalls> calls)
    : log_(log),
      calls_(std::move(calls)),
      slow_turns_(metrics, "loop_slow_turns_total", "Loop handlers that ran longer than 2 ms."),
      lag_gauge_(metrics, "loop_lag_seconds", "Worst lateness of the loop's tick of late (5-10 s).",
                 [this] {
                   return to_seconds(std::max({lag(), worst_lag_[0], worst_lag_[1]}));
                 }) {
  tick_due_ = now() + kLagTick;
  start_timer(tick_due_, [this] { tick(); });
}

// What never ran, and whoever listens to a socket, may own connections and timers of this very
// core.
AsioCore::~AsioCore() {
  while (!mailbox_.empty() || !to_flush_.empty() || timers_.size() > 0 || !sockets_.empty()) {
    for (auto& task : std::exchange(mailbox_, {})) task = nullptr;
    for (auto& one : std::exchange(to_flush_, {})) one.reset();
    timers_.clear();
    sockets_.clear();
  }
}

Instant AsioCore::now() const {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

WallTime AsioCore::wall() const {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(since).count()};
}

void AsioCore::post(Task task) {
  {
    const std::lock_guard lock(mailbox_mutex_);
    mailbox_.push_back(std::move(task));
  }
  if (asleep_.exchange(false)) asio::post(io_, [] {});
}

// What the handlers before have left to do.
void AsioCore::work() {
  const Instant end = now() + kPostedMost;
  for (int i = 0; i < kPostedRounds && run_posted(end) && now() < end; ++i) {
  }
  flush();
}

// The loop may sleep then.
void AsioCore::settle() {
  work();
  asleep_ = true;  // first: what is posted from now on wakes the loop
  const std::lock_guard lock(mailbox_mutex_);
  // Sockets have their turn between them.
  const bool idle = mailbox_.empty() && to_flush_.empty();
  if (!idle && asleep_.exchange(false)) asio::post(io_, [] {});
  if (idle && idle_since_ == Instant{}) idle_since_ = now();
}

// What is left at `end` goes on after the sockets.
bool AsioCore::run_posted(Instant end) {
  std::vector<Task> tasks;
  {
    const std::lock_guard lock(mailbox_mutex_);
    tasks.swap(mailbox_);
  }
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    const Instant over = turn(tasks[i]);
    tasks[i] = nullptr;  // what it owns goes now, and not after its fellows
    if (over < end || i + 1 == tasks.size()) continue;
    const std::lock_guard lock(mailbox_mutex_);
    mailbox_.insert(mailbox_.begin(),
                    std::make_move_iterator(tasks.begin() + static_cast<std::ptrdiff_t>(i) + 1),
                    std::make_move_iterator(tasks.end()));
    break;
  }
  return !tasks.empty();
}

void AsioCore::flush() {
  if (to_flush_.empty()) return;
  turn([this] {
    if (calls_ != nullptr) write_together(*calls_, to_flush_);
    for (const auto& each : std::exchange(to_flush_, {})) each->flush();
  });
}

TimerId AsioCore::start_timer(Instant at, Task task) {
  const TimerId id = timers_.add(at, std::move(task));
  arm();
  return id;
}

void AsioCore::cancel_timer(TimerId id) { timers_.cancel(id); }

// A cancelled first timer leaves its alarm standing: one needless wake-up is cheaper than a
// system call for every cancelled deadline.
void AsioCore::arm() {
  const auto first = timers_.first();
  if (!first || *first >= armed_at_) return;
  armed_at_ = *first;
  alarm_.expires_at(std::chrono::steady_clock::time_point(
      std::chrono::duration_cast<std::chrono::steady_clock::duration>(first->time_since_epoch())));
  alarm_.async_wait([this](const std::error_code& error) { alarm_rang_ = alarm_rang_ || !error; });
}

// Never inside a handler of Asio's: it polls, and Asio miscounts its work when that is nested.
void AsioCore::run_timers() {
  const auto first = timers_.first();
  const Instant start = now();
  if (first && start - *first > kLate) {
    const Duration most = std::min(kDrainMost, start - *first);
    while (now() - start < most && io_.poll_one() != 0) settle();
  }
  armed_at_ = Instant::max();
  const Instant due_at = now();
  const std::uint64_t fence = timers_.fence();
  while (auto task = timers_.take_due(due_at, fence)) turn(*task);
  arm();
}

void AsioCore::tick() {
  const Instant at = now();
  last_lag_ = std::max(Duration{0}, at - tick_due_);
  worst_lag_[0] = std::max(worst_lag_[0], last_lag_);
  if (++ticks_in_window_ >= kTicksPerWindow) {
    worst_lag_[1] = std::exchange(worst_lag_[0], Duration{0});
    ticks_in_window_ = 0;
  }
  tick_due_ = at + kLagTick;
  start_timer(tick_due_, [this] { tick(); });
}

// A tick that is overdue now counts already: handlers that run before it must know.
Duration AsioCore::lag() const {
  const Duration lag = std::max(last_lag_, now() - tick_due_);
  return lag < 1ms ? Duration{0} : lag;
}

void AsioCore::note_standstill(Instant begin, Instant end) {
  standstills_.add(begin, end);
  sockets_.note_standstill(begin);
  running_at_ = now();  // Otherwise a long look at all sockets would be the next standstill.
}

// A wait that is known already is not added, or a crowd of connections would displace the longest.
void AsioCore::note_late_handover(Instant made) {
  const Instant at = now();
  if (at - made - standstill_since(made) >= kMinStandstill) late_handovers_.add(made, at);
}

void AsioCore::note_turn(Duration took) {
  if (took > kSlowTurn) slow_turns_.add();
}

void AsioCore::run() {
  const auto guard = asio::make_work_guard(io_);
  while (!io_.stopped()) {
    settle();
    io_.run_one();
    if (std::exchange(alarm_rang_, false)) run_timers();
  }
  io_.restart();
}

void AsioCore::stop() { io_.stop(); }

std::string address_text(const asio::ip::address& address) {
  const bool mapped = address.is_v6() && address.to_v6().is_v4_mapped();
  return mapped ? asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string()
                : address.to_string();
}

std::string plain_text(const std::error_code& error) {
  std::string text = error.message();
  if (!text.empty()) text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return text;
}

}  // namespace parley::runtime
