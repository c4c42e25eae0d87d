#include "api/client/lock.h"

#include <condition_variable>
#include <ctime>
#include <mutex>
#include <thread>
#include <utility>

#include "api/client/client_thread.h"
#include "api/client/lease.h"
#include "api/schema/commands.h"
#include "base/final_error.h"
#include "base/random.h"
#include "runtime/asio/asio_loop.h"

namespace parley::client {
namespace {

// Unlike steady_clock, it goes on while the machine is suspended.
Instant boot_time() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::seconds(now.tv_sec) +
                                                      std::chrono::nanoseconds(now.tv_nsec)));
}

ApplyResult lock_not_held() {
  ApplyResult result;
  result.error = Error{ErrorCode::ConditionFailed, "the lock is not held: acquire it first"};
  return result;
}

ApplyResult lock_of_parent() {
  ApplyResult result;
  result.error = made_before_fork("lock");
  return result;
}

bool has_failed_condition(const ApplyResult& result) {
  return result.error && result.error->code == ErrorCode::ConditionFailed;
}

bool is_worth_waiting(const ApplyResult& result) {
  if (!result.error) return false;
  const ErrorCode code = result.error->code;
  return code == ErrorCode::ConditionFailed ||
         (!is_final(code) && code != ErrorCode::Unsupported && code != ErrorCode::Unauthenticated);
}

}  // namespace

// A renewal that is under way shares it.
class Lock::State : public std::enable_shared_from_this<State> {
 public:
  State(Client& client, std::string name, LockOptions options)
      : client_(client),
        name_(std::move(name)),
        options_(std::move(options)),
        holder_(new_holder()) {}

  NumberResult acquire(Duration wait);
  ApplyResult renew();
  ApplyResult release();
  bool is_inherited() const { return fork_.has_forked(); }
  Duration remaining() const {
    const std::lock_guard guard(mutex_);
    return lease_ ? lease_->remaining(boot_time()) : Duration{};
  }
  std::uint64_t token() const {
    const std::lock_guard guard(mutex_);
    return token_;
  }

 private:
  std::string new_holder() {
    const std::string suffix = to_hex(random_.id<OpId>().view().substr(0, 8));
    return options_.holder.empty() ? suffix : options_.holder + "/" + suffix;
  }
  WriteOptions write_options() const {
    WriteOptions out;
    out.level = "serial";  // a default of `all` would lose the lock with one node
    out.keyspace = options_.keyspace;
    out.timeout = options_.timeout;
    return out;
  }
  Command with_ttl(const char* name, const std::string& argument) const {
    return {name, argument, std::to_string(options_.ttl.count())};
  }
  ApplyResult send(Command command) const {
    return with_reply_error(client_.apply(lock_key(name_), {std::move(command)}, write_options()));
  }
  NumberResult try_acquire();
  void stop_watching();
  void watch();
  // The mutex is held for these two.
  void start_renewal(Instant now, Duration remaining);
  void note_renewal(std::uint64_t token, Instant asked, const ApplyResult& result);

  Client& client_;
  const std::string name_;
  const LockOptions options_;
  const ForkDetector fork_;
  // These belong to the thread that acquires and releases.
  Random random_{runtime::os_entropy32()};
  std::string holder_;
  enum class Phase : std::uint8_t { Free, Acquired, Releasing } phase_ = Phase::Free;
  bool is_in_doubt_ = false;  // an attempt to acquire has ended as Unknown
  std::int64_t token_to_release_ = 0;
  std::thread watcher_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t token_ = 0;
  std::optional<Lease> lease_;
  std::optional<Error> renewal_error_;  // of the last one
  bool is_renewing_ = false, is_stopping_ = false;
};

NumberResult Lock::State::acquire(Duration wait) {
  const Instant start = boot_time();
  std::optional<NumberResult> unknown;
  for (Duration pause = 10ms;; pause = std::min<Duration>(pause * 2, 500ms)) {
    NumberResult result = try_acquire();
    if (result.outcome == Outcome::Ok) return result;
    if (result.outcome == Outcome::Unknown) unknown = result;
    is_in_doubt_ = is_in_doubt_ || unknown.has_value();
    if (has_failed_condition(result)) unknown.reset();
    const Duration left = wait - (boot_time() - start);
    if (left <= Duration{} || !is_worth_waiting(result)) return unknown.value_or(result);
    const auto percent = static_cast<int>(50 + random_.below(50));
    std::this_thread::sleep_for(std::min(left, pause * percent / 100));
  }
}

NumberResult Lock::State::try_acquire() {
  if (phase_ == Phase::Releasing) release();
  const Instant asked = boot_time();
  NumberResult result = number_result(send(with_ttl("LOCK", holder_)));
  if (result.outcome != Outcome::Ok) return result;
  const Lease lease(options_.ttl, asked);
  if (boot_time() >= lease.end()) {
    result.outcome = Outcome::Unknown;
    result.error =
        Error{ErrorCode::Unknown, "the lease was over when the answer came: choose a longer ttl"};
    return result;
  }
  stop_watching();
  phase_ = Phase::Acquired;
  is_in_doubt_ = false;
  token_to_release_ = result.number;
  const std::lock_guard guard(mutex_);
  token_ = static_cast<std::uint64_t>(result.number);
  lease_ = lease;
  renewal_error_.reset();
  is_stopping_ = false;
  if (options_.auto_renew || options_.on_lost) watcher_ = std::thread([this] { watch(); });
  return result;
}

ApplyResult Lock::State::renew() {
  if (remaining() == Duration{}) return lock_not_held();
  const Instant asked = boot_time();
  ApplyResult result = send(with_ttl("RENEW", std::to_string(token())));
  {
    const std::lock_guard guard(mutex_);
    note_renewal(token_, asked, result);
  }
  if (result.outcome == Outcome::Ok && remaining() == Duration{}) return lock_not_held();
  return result;
}

ApplyResult Lock::State::release() {
  stop_watching();
  {
    const std::lock_guard guard(mutex_);
    lease_.reset();
  }
  if (is_in_doubt_) {
    // The same holder is told its token again. A free lock is taken only for an instant.
    ApplyResult held = send({"LOCK", holder_, "1"});
    if (held.error && !has_failed_condition(held)) return held;
    is_in_doubt_ = false;
    if (!held.error) {
      phase_ = Phase::Acquired;
      token_to_release_ = number_result(std::move(held)).number;
    }
  }
  if (phase_ == Phase::Free) return lock_not_held();
  // The same holder would get its token again, which an UNLOCK that arrives late would release.
  if (phase_ == Phase::Acquired) holder_ = new_holder();
  ApplyResult result = send({"UNLOCK", std::to_string(token_to_release_)});
  const bool is_over = result.outcome == Outcome::Ok || has_failed_condition(result);
  phase_ = is_over ? Phase::Free : Phase::Releasing;
  return result;
}

void Lock::State::stop_watching() {
  if (!watcher_.joinable()) return;
  {
    const std::lock_guard guard(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  watcher_.join();
}

void Lock::State::watch() {
  std::unique_lock guard(mutex_);
  while (!is_stopping_ && lease_) {
    const Instant now = boot_time();
    const Lease lease = *lease_;
    if (now >= lease.end()) break;
    const bool may_renew = options_.auto_renew && !is_renewing_;
    if (may_renew && now >= lease.renew_at()) {
      start_renewal(now, lease.remaining(now));
      continue;
    }
    const Instant next = may_renew ? std::min(lease.renew_at(), lease.end()) : lease.end();
    // The wait does not count a suspension, so it is kept short.
    changed_.wait_for(guard, std::min<Duration>(next - now, 250ms));
  }
  if (is_stopping_ || !options_.on_lost) return;
  Error why{ErrorCode::Expired, "the lease ended before it was renewed"};
  if (renewal_error_ && lease_) why.message += ": " + renewal_error_->message;
  if (renewal_error_ && !lease_) why = *renewal_error_;
  guard.unlock();
  client_.thread_->call_back(options_.on_lost, std::move(why));
}

void Lock::State::start_renewal(Instant now, Duration remaining) {
  is_renewing_ = true;
  WriteOptions options = write_options();
  const Duration usual = std::clamp<Duration>(options_.ttl / 3, 2s, 10s);
  options.timeout = std::min(options_.timeout.value_or(usual), remaining);
  client_.apply_async(lock_key(name_), {with_ttl("RENEW", std::to_string(token_))},
                      std::move(options),
                      [self = shared_from_this(), token = token_, now](ApplyResult result) {
                        const std::lock_guard guard(self->mutex_);
                        self->is_renewing_ = false;
                        self->note_renewal(token, now, with_reply_error(std::move(result)));
                      });
}

void Lock::State::note_renewal(std::uint64_t token, Instant asked, const ApplyResult& result) {
  changed_.notify_all();
  if (token != token_ || !lease_) return;
  renewal_error_ = result.error;
  if (result.outcome == Outcome::Ok) {
    lease_->renewed(asked, boot_time());
  } else if (has_failed_condition(result)) {
    lease_.reset();
  } else {
    lease_->renewal_failed(boot_time());
  }
}

Lock::Lock(Client& client, std::string name, LockOptions options)
    : state_(std::make_shared<State>(client, std::move(name), std::move(options))) {}

Lock::~Lock() {
  release();
  if (state_->is_inherited()) keep_inherited(std::move(state_));
}

NumberResult Lock::acquire(Duration wait) {
  return state_->is_inherited() ? NumberResult{lock_of_parent()} : state_->acquire(wait);
}
ApplyResult Lock::renew() { return state_->is_inherited() ? lock_of_parent() : state_->renew(); }
ApplyResult Lock::release() {
  return state_->is_inherited() ? lock_of_parent() : state_->release();
}
Duration Lock::remaining() const {
  return state_->is_inherited() ? Duration{} : state_->remaining();
}
std::uint64_t Lock::token() const { return state_->is_inherited() ? 0 : state_->token(); }

}  // namespace parley::client
