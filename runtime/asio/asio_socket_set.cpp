#include "runtime/asio/asio_socket_set.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <asio/error.hpp>
#include <cerrno>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

#include "base/prefetch.h"
#include "base/units.h"
#include "runtime/descriptor.h"

namespace parley::runtime {
namespace {

constexpr std::size_t kBatchMost = SocketCalls::kMost;
// Room for each socket's early read. With a power of two, all would compete for the same places in
// the processor's cache.
constexpr std::size_t kEarlyBytes = 64_KiB - 7 * kCacheLineBytes;
constexpr std::size_t kStreamBytes = 256;  // about what a Watched takes
// Then Asio has its turn, with listeners, datagrams and timers.
constexpr auto kSocketsTurnMost = std::chrono::milliseconds(2);
// Between two tries of the preferred sockets, each of which takes a system call.
constexpr auto kPreferredPause = std::chrono::milliseconds(10);

int open_set() {
  const int set = epoll_create1(EPOLL_CLOEXEC);
  if (set < 0) throw std::system_error(errno, std::system_category(), "epoll");
  return set;
}

}  // namespace

class SocketSet::Probe final : public Watched {
 public:
  using Clock = std::chrono::steady_clock;

  int socket_to_read(std::uint32_t) override { return -1; }
  void on_ready(std::uint32_t, const SocketCall&) override {
    if (sent_at) waited = Clock::now() - *std::exchange(sent_at, std::nullopt);
  }

  const Descriptor event{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::optional<Clock::time_point> sent_at;
  Clock::duration waited{};
};

SocketSet::SocketSet(asio::io_context& io, SocketCalls* calls, std::function<void()> between)
    : set_(io, open_set()),
      calls_(calls),
      early_bytes_(calls != nullptr ? kBatchMost * kEarlyBytes : 0),
      between_(std::move(between)) {
  wait();
}

void SocketSet::clear() {
  preferred_.clear();
  // Whoever dies may remove others, and himself.
  const auto dying = std::exchange(watched_, {});
  const auto dead = std::exchange(removed_, {});
}

std::error_code SocketSet::add(int socket, std::shared_ptr<Watched> one) {
  epoll_event wanted{};
  wanted.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  wanted.data.ptr = one.get();
  if (epoll_ctl(set_.native_handle(), EPOLL_CTL_ADD, socket, &wanted) != 0) {
    return {errno, asio::error::get_system_category()};
  }
  watched_.emplace(one.get(), std::move(one));
  return {};
}

void SocketSet::remove(int socket, const Watched* one) {
  auto found = watched_.extract(one);
  if (found.empty()) return;
  epoll_ctl(set_.native_handle(), EPOLL_CTL_DEL, socket, nullptr);
  preferred_.erase(found.mapped().get());
  removed_.push_back(std::move(found.mapped()));
}

void SocketSet::prefer(const Watched* one) {
  if (const auto found = watched_.find(one); found != watched_.end())
    preferred_.insert(found->second.get());
}

void SocketSet::note_standstill(Instant begin) {
  for (const auto& [key, one] : watched_) one->on_standstill(begin);
}

// Those that are removed meanwhile live on in `removed_`.
void SocketSet::try_preferred() {
  if (preferred_.empty() || std::chrono::steady_clock::now() < next_try_) return;
  for (Watched* one : std::vector(preferred_.begin(), preferred_.end()))
    one->on_ready(EPOLLIN | EPOLLOUT, {});
  next_try_ = std::chrono::steady_clock::now() + kPreferredPause;
}

// Each write is an edge, so the event is never read. Without a descriptor nothing is measured.
void SocketSet::send_probe() {
  if (probe_ == nullptr) {
    auto probe = std::make_shared<Probe>();
    epoll_event wanted{.events = EPOLLIN | EPOLLET, .data = {static_cast<Watched*>(probe.get())}};
    if (epoll_ctl(set_.native_handle(), EPOLL_CTL_ADD, probe->event.get(), &wanted) != 0) return;
    probe_ = std::move(probe);
  }
  if (!probe_->sent_at && eventfd_write(probe_->event.get(), 1) == 0)
    probe_->sent_at = Probe::Clock::now();
}

std::chrono::steady_clock::duration SocketSet::socket_wait() const {
  if (probe_ == nullptr) return {};
  const auto now = Probe::Clock::now();
  return std::max(probe_->waited, now - probe_->sent_at.value_or(now));
}

void SocketSet::wait() {
  set_.async_wait(asio::posix::stream_descriptor::wait_read, [this](const std::error_code& error) {
    if (!error) dispatch();
  });
}

// Where several were ready, more will be soon: looking again is cheaper than waiting again.
void SocketSet::dispatch() {
  const auto end = std::chrono::steady_clock::now() + kSocketsTurnMost;
  while (dispatch_batch() > 1 && std::chrono::steady_clock::now() < end) {
  }
  wait();
}

int SocketSet::dispatch_batch() {
  std::array<epoll_event, kBatchMost> ready;
  const int count = epoll_wait(set_.native_handle(), ready.data(), kBatchMost, 0);
  const auto events = std::span(ready).first(static_cast<std::size_t>(std::max(count, 0)));
  for (const epoll_event& event : events) prefetch(event.data.ptr, kStreamBytes);
  const auto watched = [&events](std::size_t i) {
    return static_cast<Watched*>(events[i].data.ptr);
  };
  std::array<SocketCall, kBatchMost> early;
  if (calls_ != nullptr && count > 1) {
    for (std::size_t i = 0; i < events.size(); ++i) {
      early[i] = {watched(i)->socket_to_read(events[i].events),
                  std::span(early_bytes_).subspan(i * kEarlyBytes, kEarlyBytes)};
    }
    calls_->receive(std::span(early).first(events.size()));
  }
  for (std::size_t i = 0; i < events.size(); ++i) watched(i)->on_ready(events[i].events, early[i]);
  if (events.size() == kBatchMost) {
    try_preferred();
    send_probe();
  }
  between_();
  if (events.size() < kBatchMost && probe_ != nullptr) probe_->waited = {};
  while (!removed_.empty()) const auto dead = std::exchange(removed_, {});  // may remove others
  return count;
}

}  // namespace parley::runtime
