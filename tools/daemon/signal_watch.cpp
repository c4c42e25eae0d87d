#include "tools/daemon/signal_watch.h"

#include <algorithm>
#include <csignal>
#include <initializer_list>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "base/thread_name.h"

namespace parley::daemon {
namespace {

sigset_t set_of(std::initializer_list<int> signals) {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : signals) sigaddset(&set, signal);
  return set;
}

// The next one of these, which are blocked.
int next_of(const sigset_t& set) {
  int signal = 0;
  while (sigwait(&set, &signal) != 0) {
  }
  return signal;
}

// As early as a program can, so that what comes while it is still being put together waits too.
[[gnu::constructor(101)]] void hold_signals() {
  const sigset_t set = set_of({SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2});
  sigprocmask(SIG_BLOCK, &set, nullptr);
  // A peer or a reader that went away, and a file over `ulimit -f`, are error codes.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
}

}  // namespace

struct SignalWatch::State {
  std::mutex mutex;
  Listener listener;
  std::vector<int> waiting;  // each once, as the kernel keeps them
  std::mutex preparing;      // held while a `prepare` runs, and after end_hangups()

  void hear(int signal) {
    const std::lock_guard lock(mutex);
    if (std::find(waiting.begin(), waiting.end(), signal) != waiting.end()) return;
    waiting.push_back(signal);
    hear_those_that_wait();
  }
  void hear_those_that_wait() {
    if (!listener) return;
    for (const int signal : std::exchange(waiting, {})) {
      if (!listener(signal)) waiting.push_back(signal);
    }
  }
};

SignalWatch::SignalWatch() : state_(*new State) {
  std::thread([&state = state_] {
    name_thread("signals");
    for (;;) state.hear(next_of(set_of({SIGTERM, SIGINT, SIGUSR1, SIGUSR2})));
  }).detach();
}

void SignalWatch::prepare_hangups(std::function<bool()> prepare) {
  std::thread([&state = state_, prepare = std::move(prepare)] {
    name_thread("reload");
    for (;;) {
      const int signal = next_of(set_of({SIGHUP}));
      std::unique_lock lock(state.preparing);
      const bool ready = prepare();
      lock.unlock();
      if (ready) state.hear(signal);
    }
  }).detach();
}

bool SignalWatch::end_hangups() { return state_.preparing.try_lock(); }

SignalWatch& SignalWatch::of_process() {
  static auto& watch = *new SignalWatch;
  return watch;
}

void SignalWatch::listen(Listener listener) {
  const std::lock_guard lock(state_.mutex);
  state_.listener = std::move(listener);
  state_.hear_those_that_wait();
}

}  // namespace parley::daemon
