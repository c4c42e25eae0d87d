#include "runtime/asio/timer_queue.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/prefetch.h"

namespace parley::runtime {
namespace {

constexpr std::size_t kCancelledKept = 64;

}  // namespace

TimerId TimerQueue::add(Instant at, Task task) {
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const std::uint32_t slot = free_.back();
  free_.pop_back();
  if (!free_.empty()) prefetch(&slots_[free_.back()], sizeof(Slot));
  slots_[slot].task = std::move(task);
  const std::uint32_t use = slots_[slot].use;
  entries_.push_back({at, added_++, slot, use});
  std::push_heap(entries_.begin(), entries_.end(), std::greater<>());
  return TimerId{std::uint64_t{use} << 32 | slot};
}

bool TimerQueue::cancel(TimerId id) {
  const auto number = static_cast<std::uint64_t>(id);
  const auto slot = static_cast<std::uint32_t>(number);
  if (slot >= slots_.size() || slots_[slot].use != number >> 32) return false;
  // The task's captures may own what starts or cancels timers: let go of it last.
  const Task dropped = free(slot);
  drop_cancelled();
  return true;
}

void TimerQueue::clear() {
  entries_.clear();
  free_.clear();
  // What a task owns may come back here with cancel(): let it find nothing.
  const auto dying = std::exchange(slots_, {});
}

std::optional<Instant> TimerQueue::first() const {
  if (entries_.empty()) return std::nullopt;
  return entries_.front().at;
}

std::optional<Task> TimerQueue::take_due(Instant now, std::uint64_t before) {
  if (entries_.empty() || entries_.front().at > now || entries_.front().age >= before) {
    return std::nullopt;
  }
  std::optional<Task> due = free(entries_.front().slot);
  drop_cancelled();
  return due;
}

Task TimerQueue::free(std::uint32_t slot) {
  Task task = std::exchange(slots_[slot].task, nullptr);
  if (++slots_[slot].use == 0) ++slots_[slot].use;
  free_.push_back(slot);
  return task;
}

void TimerQueue::drop_cancelled() {
  if (entries_.size() > 2 * size() + kCancelledKept) {
    std::erase_if(entries_, [this](const Entry& entry) { return !is_pending(entry); });
    std::make_heap(entries_.begin(), entries_.end(), std::greater<>());
  }
  while (!entries_.empty() && !is_pending(entries_.front())) {
    std::pop_heap(entries_.begin(), entries_.end(), std::greater<>());
    entries_.pop_back();
  }
}

}  // namespace parley::runtime
