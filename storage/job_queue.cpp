#include "storage/job_queue.h"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>

#include "base/thread_name.h"
#include "storage/batch_queue.h"

namespace parley::storage {

void JobQueue::add(Job job) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  if (context_.later) {
    inline_jobs_.resize(max_threads_);
    const auto idle = std::ranges::find_if(inline_jobs_, [](const Job& one) { return !one.step; });
    if (idle == inline_jobs_.end()) return waiting_.push_back(std::move(job));
    *idle = std::move(job);
    return step_inline(static_cast<std::size_t>(idle - inline_jobs_.begin()));
  }
  waiting_.push_back(std::move(job));
  if (waiting_.size() > idle_threads_ && threads_.size() < max_threads_) {
    try {
      threads_.emplace_back([this] { work(); });
    } catch (const std::system_error& error) {
      // Under a limit on threads, those that there are do the work.
      const std::string text = std::string("the store cannot start a thread: ") + error.what();
      if (threads_.empty()) context_.fatal({ErrorCode::Internal, text});
    }
  }
  wake_.notify_one();
}

void JobQueue::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  lifetime_.reset();
  inline_jobs_.clear();
  waiting_.clear();
}

std::optional<Status> JobQueue::take_step(Job& job) const {
  try {
    if (!job.step()) return std::nullopt;
    return Status(Done{});
  } catch (const SqliteError& error) {
    if (error.disk_full()) return Status(disk_full_error());
    const Error failure = log_failure(context_.log, job.doing, error);
    context_.fatal(failure);
    return Status(failure);
  }
}

// What `done` holds belongs to the loop, so it goes there even if it is not to be called.
void JobQueue::end(Job job, const Status& status) const {
  job.step = nullptr;
  if (!job.done) return;
  context_.post(lifetime_.guard([done = std::move(job.done), status] {
    if (status || status.error().code == ErrorCode::DiskFull) done(status);
  }));
}

void JobQueue::work() {
  if (priority_ == Priority::Low) lower_thread_priority();
  std::unique_lock lock(mutex_);
  for (std::string_view name;;) {
    ++idle_threads_;
    wake_.wait(lock, [this] { return is_stopped_ || !waiting_.empty(); });
    --idle_threads_;
    if (is_stopped_) return;
    Job job = std::move(waiting_.front());
    waiting_.pop_front();
    if (std::exchange(name, job.doing) != job.doing) name_thread(job.doing);
    std::optional<Status> status;
    while (!status && !is_stopped_) {
      lock.unlock();
      status = take_step(job);
      if (status) end(std::exchange(job, {}), *status);
      lock.lock();
    }
    if (!status) waiting_.push_back(std::move(job));  // for stop() to drop
  }
}

void JobQueue::step_inline(std::size_t worker) {
  context_.later(lifetime_.guard([this, worker] {
    Job& job = inline_jobs_[worker];
    if (const auto status = take_step(job)) {
      end(std::exchange(job, {}), *status);
      if (waiting_.empty()) return;
      job = std::move(waiting_.front());
      waiting_.pop_front();
    }
    step_inline(worker);
  }));
}

}  // namespace parley::storage
