#include "storage/read/read_pool.h"

#include <system_error>
#include <utility>

#include "base/thread_name.h"

namespace parley::storage {

Error read_error(const SqliteError& error) {
  const std::string text = "the store cannot read: " + error.text;
  if (error.busy()) return {ErrorCode::Overloaded, text, 100};
  return {error.corrupt() ? ErrorCode::Damaged : ErrorCode::Internal, text};
}

// --- on the loop ---

void ReadPool::add(std::unique_ptr<PooledRead> read) {
  ++unanswered_;
  begin({std::move(read)});
}

void ReadPool::begin(Step step) {
  if (is_stopped_ || !step.read->prepare() || context_.later) return run_on_loop(std::move(step));
  if (added_.empty()) context_.post([this] { hand_over(); });
  added_.push_back(std::move(step));
}

// The task does not own the step, whose snapshots must not outlive the store.
void ReadPool::run_on_loop(Step step) {
  const auto at = on_loop_.insert(on_loop_.end(), std::move(step));
  (context_.later ? context_.later : context_.post)([this, at] {
    Step next = std::move(*at);
    on_loop_.erase(at);
    if (is_stopped_) {
      next.status = queue_full();
    } else {
      run(next, [](std::size_t) {});
    }
    end(std::move(next));
  });
}

void ReadPool::end(Step step) {
  if (!step.status) return begin(std::move(step));
  --unanswered_;
  step.read->answer(*step.status);
}

void ReadPool::hand_over() {
  Lock lock(mutex_);
  for (Step& step : added_) waiting_.push_back(std::move(step));
  added_.clear();
  call_worker_and_unlock(lock);
}

void ReadPool::deliver() {
  {
    const Lock lock(mutex_);
    delivering_.swap(finished_);
  }
  const auto alive = context_.alive;
  std::size_t bytes = 0;
  while (!delivering_.empty()) {
    Step step = std::move(delivering_.front());
    delivering_.pop_front();
    bytes += step.bytes;
    end(std::move(step));
    if (!*alive) return;
  }
  Lock lock(mutex_);
  undelivered_bytes_ -= bytes;
  has_room_.notify_all();
  call_worker_and_unlock(lock);
}

void ReadPool::join() {
  {
    const Lock lock(mutex_);
    if (std::exchange(is_stopped_, true)) return;
  }
  has_room_.notify_all();
  for (Worker& worker : workers_) worker.wake.notify_one();
  for (Worker& worker : workers_) worker.thread.join();
}

void ReadPool::stop() {
  join();
  for (Step& step : std::exchange(prefetched_, {})) run_on_loop(std::move(step));
  for (Step& step : std::exchange(waiting_, {})) run_on_loop(std::move(step));
  for (Step& step : std::exchange(added_, {})) run_on_loop(std::move(step));
}

// --- on any thread ---

void ReadPool::run(Step& step, const PooledRead::Reserve& reserve) const {
  try {
    if (step.read->step(reserve)) step.status = Done{};
  } catch (const SqliteError& error) {
    step.status = read_error(error);
    if (!error.busy()) context_.fatal(step.status->error());
  }
  step.bytes = step.read->result_bytes();
}

void ReadPool::call_worker_and_unlock(Lock& lock) {
  if (is_calling_ || is_stopped_ || !has_work()) return lock.unlock();
  if (!idle_.empty()) {
    Worker& worker = *idle_.back();
    idle_.pop_back();
    is_calling_ = worker.is_called = true;
    lock.unlock();  // first, or the worker would wake up only to wait for the lock
    return worker.wake.notify_one();
  }
  if (workers_.size() < max_threads_) {
    Worker& worker = workers_.emplace_back();
    try {
      worker.thread = std::thread([this, &worker] { work(worker); });
      is_calling_ = worker.is_called = true;
    } catch (const std::system_error& error) {
      workers_.pop_back();  // under a limit on threads, those that there are do the work
      if (workers_.empty())
        context_.fatal(
            {ErrorCode::Internal, std::string("the store cannot start a thread: ") + error.what()});
    }
  }
  lock.unlock();
}

std::optional<ReadPool::Step> ReadPool::take_step_and_unlock(Lock& lock) {
  const bool is_prefetched = waiting_.empty() || prefetched_.size() >= kMaxPrefetched;
  std::deque<Step>& queue = is_prefetched ? prefetched_ : waiting_;
  Step step = std::move(queue.front());
  queue.pop_front();
  if (!is_prefetched && has_steps()) {
    lock.unlock();
    const bool has_begun = step.read->prefetch();
    lock.lock();
    if (has_begun) {
      prefetched_.push_back(std::move(step));
      return std::nullopt;
    }
    // The older read goes first, or a stream of those that cannot prefetch would starve it.
    if (!prefetched_.empty()) {
      waiting_.push_front(std::exchange(step, std::move(prefetched_.front())));
      prefetched_.pop_front();
    }
  }
  if (is_prefetched && waiting_.empty()) {
    lock.unlock();
  } else {
    call_worker_and_unlock(lock);
  }
  return step;
}

void ReadPool::work(Worker& self) {
  name_thread("read");
  std::size_t reserved = 0;
  const PooledRead::Reserve reserve = [this, &reserved](std::size_t bytes) {
    Lock lock(mutex_);
    call_worker_and_unlock(lock);
    lock.lock();
    // A step that has reserved before goes on, or two could wait for each other.
    has_room_.wait(lock, [&] {
      return is_stopped_ || reserved > 0 ||
             undelivered_bytes_ + reserved_bytes_ <= kMaxUndeliveredBytes;
    });
    if (is_stopped_) throw SqliteError{SQLITE_BUSY, "it is closing"};
    reserved += bytes;
    reserved_bytes_ += bytes;
  };
  Lock lock(mutex_);
  while (!is_stopped_) {
    if (std::exchange(self.is_called, false)) is_calling_ = false;
    if (!has_work()) {
      idle_.push_back(&self);
      self.wake.wait(lock, [&] { return self.is_called || is_stopped_; });
      continue;
    }
    std::optional<Step> step = take_step_and_unlock(lock);
    if (!step) continue;
    run(*step, reserve);
    lock.lock();
    reserved_bytes_ -= std::exchange(reserved, 0);
    undelivered_bytes_ += step->bytes;
    finished_.push_back(std::move(*step));
    if (finished_.size() > 1) continue;
    lock.unlock();
    context_.post([this] { deliver(); });
    lock.lock();
  }
}

}  // namespace parley::storage
