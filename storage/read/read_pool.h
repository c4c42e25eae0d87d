// ReadPool: threads that wait for the disk in place of the loop. They start on demand.
//
// The reads of one turn are handed over together, and wake one thread. It has the kernel *prefetch*
// their pages, and then waits for them in turn, so the disk reads in parallel for a single thread.
// Before it waits for anything that is not prefetched, it wakes the next thread for the reads that
// are left. Results go back together too.
//
// With StoreThreads::Inline each step is a turn of the loop, after a delay of its own.
#pragma once

#include <condition_variable>
#include <deque>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "storage/store_context.h"

namespace parley::storage {

// A read goes in bounded steps, each of which queues up anew.
class PooledRead {
 public:
  // To be called before a large value is read. It waits until there is room for that.
  using Reserve = std::function<void(std::size_t bytes)>;

  virtual ~PooledRead() = default;
  // On the loop: takes what the step needs of memtable and manifest. False: it needs no disk.
  virtual bool prepare() = 0;
  // On any thread. True: the disk is now fetching what the step needs before its `reserve`.
  virtual bool prefetch() { return false; }
  // On any thread. True: the read is complete. A SqliteError ends the store, unless it is busy().
  virtual bool step(const Reserve& reserve) = 0;
  virtual std::size_t result_bytes() const { return 0; }
  // On the loop, once. It may destroy the store, so the read must let go of its snapshots first.
  virtual void answer(const Status& status) = 0;
};

// What a failed read answers.
Error read_error(const SqliteError& error);

// Loop only. Callers bound how many reads they add.
class ReadPool {
 public:
  // While the loop has yet to take more than this of results, no further read begins.
  static constexpr std::size_t kMaxUndeliveredBytes = 8_MiB;
  static constexpr std::size_t kMaxPrefetched = 64;

  ReadPool(const StoreContext& context, std::size_t max_threads)
      : context_(context), max_threads_(max_threads) {}
  ~ReadPool() { join(); }

  void add(std::unique_ptr<PooledRead> read);
  // A read counts until just before its answer. So one that goes on from there finds room.
  std::size_t unanswered() const { return unanswered_; }
  // Waits for the steps under way. A read that needs another one is answered with Overloaded.
  void stop();

 private:
  struct Step {
    std::unique_ptr<PooledRead> read;
    std::optional<Status> status = std::nullopt;  // nullopt: the read is not complete
    std::size_t bytes = 0;
  };
  struct Worker {
    std::condition_variable wake;
    bool is_called = false;
    std::thread thread;
  };
  using Lock = std::unique_lock<std::mutex>;

  void begin(Step step);
  void run_on_loop(Step step);
  void run(Step& step, const PooledRead::Reserve& reserve) const;
  void end(Step step);
  void hand_over();
  void deliver();
  void join();
  bool has_steps() const { return !waiting_.empty() || !prefetched_.empty(); }
  bool has_work() const { return has_steps() && undelivered_bytes_ <= kMaxUndeliveredBytes; }
  void call_worker_and_unlock(Lock& lock);
  // nullopt: it has prefetched one instead, and the lock is held.
  std::optional<Step> take_step_and_unlock(Lock& lock);
  void work(Worker& self);

  const StoreContext& context_;
  const std::size_t max_threads_;
  std::size_t unanswered_ = 0;
  std::vector<Step> added_;  // in this turn
  std::list<Step> on_loop_;
  std::deque<Step> delivering_;

  std::mutex mutex_;  // guards all below
  std::deque<Step> waiting_, prefetched_, finished_;
  std::size_t undelivered_bytes_ = 0, reserved_bytes_ = 0;
  std::condition_variable has_room_;
  std::list<Worker> workers_;
  std::vector<Worker*> idle_;  // the last one has the warmest caches
  bool is_calling_ = false;    // a worker was called, and has not looked at the queue yet
  bool is_stopped_ = false;    // only the loop changes it
};

}  // namespace parley::storage
