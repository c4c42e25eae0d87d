#include "api/client/streams.h"

#include <condition_variable>
#include <mutex>

#include "api/client/client_thread.h"
#include "api/client/page_source.h"

namespace parley::client {
namespace {

std::size_t stream_request_bytes(const WatchOptions& options) {
  return options.prefix.size() + options.from.size();
}

std::size_t stream_request_bytes(const SubscribeOptions& options) {
  constexpr std::size_t kPointerAndPadding = 16;
  std::size_t bytes = 0;
  for (const Bytes& name : options.channels) bytes += kPointerAndPadding + name.size();
  for (const Bytes& name : options.patterns) bytes += kPointerAndPadding + name.size();
  return bytes;
}

}  // namespace

// A PageSource for other threads than the client's. Its owner calls stop() before it lets go, and
// the task that stop() posts is the last one, so it keeps this alive for all others.
template <typename Page>
class BlockingStream : public std::enable_shared_from_this<BlockingStream<Page>> {
 public:
  template <typename Options>
  BlockingStream(Client& client, Options options)
      : thread_(*client.thread_), valid_(check_size(stream_request_bytes(options))) {
    const Duration timeout = thread_.timeout(options.timeout);
    thread_.on_thread([this, options = std::move(options), timeout](ClientCore& core) mutable {
      source_ = open_stream(core, std::move(options), timeout);
    });
  }

  Result<Page> next(Duration max_wait) {
    if (!valid_) return valid_.error();
    if (thread_.is_inherited()) return made_before_fork("stream");
    std::unique_lock lock(mutex_);
    if (is_stopped_) return stopped();
    if (std::exchange(is_waiting_, true)) return invalid("another thread is waiting in next()");
    thread_.on_thread([this, max_wait](ClientCore&) {
      source_->next(max_wait, [this](Result<Page> page) {
        const std::lock_guard answering(mutex_);
        page_ = std::move(page);
        changed_.notify_all();
      });
    });
    changed_.wait(lock, [this] { return page_.has_value() || is_stopped_; });
    is_waiting_ = false;
    return std::exchange(page_, std::nullopt).value_or(stopped());
  }

  void stop() {
    const auto self = this->weak_from_this().lock();  // cannot throw: destructors call this
    if (thread_.is_inherited()) return keep_inherited(self);
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_stopped_, true)) return;
    thread_.on_thread([self](ClientCore&) { self->source_.reset(); });
    changed_.notify_all();
  }

  bool is_stopped() const {
    if (thread_.is_inherited()) return true;
    const std::lock_guard lock(mutex_);
    return is_stopped_;
  }

 private:
  static Error stopped() { return {ErrorCode::Refused, "the stream was stopped"}; }

  Client::Thread& thread_;
  const Status valid_;
  std::unique_ptr<PageSource<Page>> source_;  // of the client's thread
  mutable std::mutex mutex_;                  // for the rest
  std::condition_variable changed_;
  std::optional<Result<Page>> page_;
  bool is_waiting_ = false, is_stopped_ = false;
};

class Watch::State : public BlockingStream<FeedPage> {
 public:
  using BlockingStream::BlockingStream;
};

Watch::Watch(Client& client, WatchOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {}
Watch::~Watch() { stop(); }
Result<FeedPage> Watch::next(Duration max_wait) { return state_->next(max_wait); }
void Watch::stop() { state_->stop(); }
bool Watch::is_stopped() const { return state_->is_stopped(); }

class Subscription::State : public BlockingStream<MessagePage> {
 public:
  using BlockingStream::BlockingStream;
};

Subscription::Subscription(Client& client, SubscribeOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {}
Subscription::~Subscription() { stop(); }
Result<MessagePage> Subscription::next(Duration max_wait) { return state_->next(max_wait); }
void Subscription::stop() { state_->stop(); }
bool Subscription::is_stopped() const { return state_->is_stopped(); }

}  // namespace parley::client
