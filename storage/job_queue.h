// Background jobs, such as flushes and compactions. A job is a series of short steps, so that a
// stop never waits for a whole job. Jobs begin in their order, on threads that start on demand.
// With StoreThreads::Inline each step is a turn of the loop instead.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "base/lifetime.h"
#include "storage/store_context.h"

namespace parley::storage {

struct Job {
  const char* doing = "";  // a verb for the log and the name of the thread, such as "flush"
  // True: the job is complete. It may throw SqliteError. It is destroyed on the job's thread before
  // `done` is called, so whatever only it holds is released there.
  std::function<bool()> step;
  // Called on the loop; may be empty. The only error is DiskFull. Any other one ends the store,
  // and then there is no call, as there is none after stop().
  Completion<Done> done;
};

// Loop only. Callers bound how many jobs they add.
class JobQueue {
 public:
  enum class Priority : std::uint8_t { Normal, Low };

  JobQueue(const StoreContext& context, std::size_t max_threads, Priority priority)
      : context_(context), max_threads_(max_threads), priority_(priority) {}
  ~JobQueue() { stop(); }

  void add(Job job);
  // Waits for the steps that are under way, and drops all jobs, also later ones.
  void stop();

 private:
  // nullopt: the job has more steps.
  std::optional<Status> take_step(Job& job) const;
  void end(Job job, const Status& status) const;
  void work();
  void step_inline(std::size_t worker);

  const StoreContext& context_;
  const std::size_t max_threads_;
  const Priority priority_;

  std::mutex mutex_;  // guards the next three
  std::deque<Job> waiting_;
  std::size_t idle_threads_ = 0;
  bool is_stopped_ = false;
  std::condition_variable wake_;
  std::vector<std::thread> threads_;
  std::vector<Job> inline_jobs_;  // in place of the threads; one without a step is idle
  Lifetime lifetime_;
};

}  // namespace parley::storage
