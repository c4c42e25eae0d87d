#include "api/client/fork_pause.h"

#include <pthread.h>

#include <future>
#include <mutex>
#include <vector>

namespace parley::client {
namespace {

// A loop cannot pause if its callback is the one that forks, or waits for the thread that does.
constexpr Duration kMaxWaitForPause = 250ms;

struct PausableLoops {
  std::mutex mutex;  // It is held during a fork.
  std::vector<runtime::Loop*> loops;
  std::promise<void> resume;
};

// It is never destroyed, since a client may be a global variable.
PausableLoops& pausable_loops() {
  static PausableLoops& all = *std::make_unique<PausableLoops>().release();
  return all;
}

void pause_before_fork() {
  PausableLoops& all = pausable_loops();
  all.mutex.lock();
  all.resume = {};
  const std::shared_future<void> resumed = all.resume.get_future();
  for (runtime::Loop* loop : all.loops) {
    const auto paused = std::make_shared<std::promise<void>>();
    const std::future<void> has_paused = paused->get_future();
    loop->post([paused, resumed] {
      paused->set_value();
      resumed.wait();
    });
    has_paused.wait_for(kMaxWaitForPause);
  }
}

void resume_in_parent() {
  pausable_loops().resume.set_value();
  pausable_loops().mutex.unlock();
}

void forget_loops_in_child() {
  pausable_loops().loops.clear();
  pausable_loops().mutex.unlock();
}

}  // namespace

ForkPause::ForkPause(runtime::Loop& loop) : loop_(loop) {
  [[maybe_unused]] static const int registered =
      pthread_atfork(pause_before_fork, resume_in_parent, forget_loops_in_child);
  const std::lock_guard lock(pausable_loops().mutex);
  pausable_loops().loops.push_back(&loop_);
}

ForkPause::~ForkPause() {
  const std::lock_guard lock(pausable_loops().mutex);
  std::erase(pausable_loops().loops, &loop_);
}

}  // namespace parley::client
