#include "runtime/throttle.h"

#include <algorithm>
#include <utility>

namespace parley::runtime {

// It has no Timer, since a posted reply may hold a ticket until the loop itself is destroyed.
struct Throttle::State : std::enable_shared_from_this<State> {
  static constexpr Duration kSlice = 2ms;
  static constexpr Duration kMaxPause = 50ms;  // the process may have stood still in a task
  static constexpr std::size_t kSliceWork = 8_MiB, kWorkPerNanosecond = 4;

  State(Loop& its_loop, std::size_t max) : loop(its_loop), max_bytes(max) {}

  bool has_time() const { return work < kSliceWork && took < kSlice; }
  bool is_open() const { return has_time() && held < max_bytes; }

  void submit(Ticket* ticket, std::size_t bytes, Task task) {
    if (queue.empty() && is_open()) return run({ticket, bytes, std::move(task)});
    const auto place = queue.insert(queue.end(), {ticket, bytes, std::move(task)});
    wanted += bytes;
    if (ticket == nullptr) return;
    ticket->place_ = place;
    ticket->is_waiting_ = true;
  }

  Waiting take(std::list<Waiting>::iterator place) {
    Waiting one = std::move(*place);
    queue.erase(place);
    wanted -= one.bytes;
    if (one.ticket != nullptr) one.ticket->is_waiting_ = false;
    return one;
  }

  void run(const Waiting& one) {
    const auto self = shared_from_this();
    if (one.ticket != nullptr) one.ticket->resize(one.bytes);
    const Instant begun = loop.now();
    one.task();
    if (is_closed) return;
    took += loop.now() - begun;
    if (took > Duration{}) end_slice_later();
  }

  void end_slice_later() {
    if (timer != TimerId::None && has_time()) return;
    const Duration counted(static_cast<Duration::rep>(work / kWorkPerNanosecond));
    const Duration pause = has_time() ? kSlice : std::max(counted, std::min(took / 4, kMaxPause));
    loop.cancel_timer(timer);
    timer = loop.start_timer(loop.now() + pause, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self) return;
      self->timer = TimerId::None;
      self->work = 0;
      self->took = {};
      self->resume();
    });
  }

  void resume_later() {
    if (is_closed || queue.empty() || !is_open() || std::exchange(resumes, true)) return;
    loop.post([self = shared_from_this()] {
      self->resumes = false;
      self->resume();
    });
  }

  void resume() {
    while (!queue.empty() && is_open()) run(take(queue.begin()));
  }

  Loop& loop;
  const std::size_t max_bytes;
  std::list<Waiting> queue;
  std::size_t held = 0, held_by_small = 0, wanted = 0;  // bytes
  std::size_t work = 0;                                 // of this slice, as is the next
  Duration took{};
  TimerId timer = TimerId::None;
  bool resumes = false, is_closed = false;
};

Throttle::Ticket::~Ticket() {
  if (is_waiting_) state_->take(place_);
  resize(0);
}

void Throttle::Ticket::resize(std::size_t bytes) {
  const auto if_small = [](std::size_t size) { return size <= kSmallBytes ? size : 0; };
  state_->held += bytes - bytes_;
  state_->held_by_small += if_small(bytes) - if_small(bytes_);
  if (bytes < std::exchange(bytes_, bytes)) state_->resume_later();
}

Throttle::Throttle(Loop& loop, std::size_t max_bytes)
    : state_(std::make_shared<State>(loop, max_bytes)) {}

Throttle::~Throttle() {
  state_->is_closed = true;
  while (!state_->queue.empty()) state_->take(state_->queue.begin());
}

void Throttle::run(TicketPtr& ticket, std::size_t bytes, Task task) {
  ticket = std::make_shared<Ticket>(state_);
  state_->submit(ticket.get(), bytes, std::move(task));
}

void Throttle::run(Task task) { state_->submit(nullptr, 0, std::move(task)); }

Throttle::TicketPtr Throttle::try_hold(std::size_t bytes) {
  const bool goes_ahead = bytes <= kSmallBytes && state_->held_by_small < state_->max_bytes / 4;
  if (!goes_ahead && state_->held + state_->wanted >= state_->max_bytes) return nullptr;
  auto ticket = std::make_shared<Ticket>(state_);
  ticket->resize(bytes);
  return ticket;
}

void Throttle::spend(std::size_t work) {
  state_->work += work;
  state_->end_slice_later();
}

std::size_t Throttle::max_bytes() const { return state_->max_bytes; }
std::size_t Throttle::held_bytes() const { return state_->held; }
std::size_t Throttle::waiting() const { return state_->queue.size(); }

}  // namespace parley::runtime
