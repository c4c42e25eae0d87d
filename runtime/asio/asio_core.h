// The loop itself, shared by the Asio files of this folder and included by nothing else.
#pragma once

#include <algorithm>
#include <array>
#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/metric.h"
#include "base/result.h"
#include "runtime/asio/asio_socket_set.h"
#include "runtime/asio/timer_queue.h"
#include "runtime/loop.h"
#include "runtime/standstills.h"

namespace parley::runtime {

inline constexpr Duration kLagTick = 100ms;
inline constexpr Duration kSlowTurn = 2ms;

// Something that gathered output during this turn.
class Flushable {
 public:
  virtual ~Flushable() = default;
  // What it would write first, and how that went when it was written together with the output of
  // others. Neither runs a callback.
  virtual SocketCall next_write() = 0;
  virtual void wrote(const SocketCall& call) = 0;
  // Writes what is left.
  virtual void flush() = 0;
};

class AsioCore final : public Loop {
 public:
  AsioCore(Logger log, MetricRegistry& metrics, std::unique_ptr<SocketCalls> calls = nullptr);
  ~AsioCore() override;

  Instant now() const override;
  WallTime wall() const override;
  void post(Task task) override;
  TimerId start_timer(Instant at, Task task) override;
  void cancel_timer(TimerId id) override;
  Duration lag() const override;
  Duration busy_time() const override { return now() - started_ - idle_time_; }
  Duration standstill_since(Instant then) override {
    note_running();
    return std::max(standstills_.longest_since(then), late_handovers_.longest_since(then));
  }
  // A connection that was made then has only now been handed to this process. Whoever had it has
  // stood still, and that counts as a standstill of this loop.
  void note_late_handover(Instant made);
  // Returns the time. The tick keeps the gaps of an idle loop too short for a standstill.
  Instant note_running() {
    const Instant at = now();
    const Instant before = std::exchange(running_at_, at);
    if (at - before >= kMinStandstill) note_standstill(before, at);
    return at;
  }

  void run();
  void stop();

  asio::io_context& io() { return io_; }
  SocketSet& sockets() { return sockets_; }
  const Logger& log() const { return log_; }
  // For one read at a time; its contents last until the reader's callback returns.
  std::array<char, 64_KiB>& read_buffer() { return read_buffer_; }
  // flush() comes once, after the handlers that are ready now, so that the replies to one batch of
  // reads share a write.
  void flush_later(std::shared_ptr<Flushable> one) { to_flush_.push_back(std::move(one)); }
  // Runs `body` and counts it if it was slow. Every handler's body goes through it.
  // Gives back when it was over.
  template <typename F>
  Instant turn(F&& body) {
    asleep_.store(false, std::memory_order_relaxed);
    const Instant start = note_running();
    if (idle_since_ != Instant{}) idle_time_ += start - std::exchange(idle_since_, Instant{});
    body();
    const Instant end = now();
    note_turn(end - start);
    return end;
  }

 private:
  void note_standstill(Instant begin, Instant end);
  void note_turn(Duration took);
  void work();
  void settle();
  bool run_posted(Instant end);
  void flush();
  void arm();
  void run_timers();
  void tick();

  // The io_context outlives all that hangs on it, tasks not yet run included.
  asio::io_context io_{1};
  Logger log_;
  std::array<char, 64_KiB> read_buffer_{};

  std::mutex mailbox_mutex_;
  std::vector<Task> mailbox_;
  std::atomic<bool> asleep_{false};  // or about to sleep: who posts must wake the loop

  TimerQueue timers_;
  asio::steady_timer alarm_{io_};
  Instant armed_at_ = Instant::max();
  bool alarm_rang_ = false;

  std::vector<std::shared_ptr<Flushable>> to_flush_;
  const std::unique_ptr<SocketCalls> calls_;
  SocketSet sockets_{io_, calls_.get(), [this] { work(); }};

  const Instant started_ = now();
  Instant idle_since_{};  // 0: it has had a turn since
  Duration idle_time_{0};
  Instant running_at_ = started_;
  Standstills standstills_, late_handovers_;

  Instant tick_due_{};
  Duration last_lag_{0};
  // The worst lag of this window and of the one before, each 5 s.
  std::array<Duration, 2> worst_lag_{};
  int ticks_in_window_ = 0;

  Counter slow_turns_;
  Gauge lag_gauge_;
};

// Canonical (base/address.h): a socket that listens on :: sees IPv4 peers as ::ffff:127.0.0.1.
std::string address_text(const asio::ip::address& address);

// "address already in use": the system's words, without the capital.
std::string plain_text(const std::error_code& error);

}  // namespace parley::runtime
