#include "api/client/client_thread.h"

#include <cstdio>

namespace parley::client {

void Client::Thread::report(std::exception_ptr exception) const {
  try {
    if (!options_.on_exception) std::rethrow_exception(exception);
    options_.on_exception(std::move(exception));
  } catch (const std::exception& thrown) {
    std::fprintf(stderr, "parley: a callback threw an exception: %s\n", thrown.what());
  } catch (...) {
    std::fputs("parley: a callback threw an exception of an unknown type\n", stderr);
  }
}

Client::ThreadOwner::ThreadOwner(std::unique_ptr<Thread> thread) : current_(thread.release()) {}

Client::ThreadOwner::~ThreadOwner() {
  std::unique_ptr<Thread> thread(current_.load());
  if (thread->is_inherited()) keep_inherited(std::move(thread));
}

// No mutex guards this, since a further fork could copy it while it is locked.
Client::Thread* Client::ThreadOwner::operator->() {
  Thread* thread = current_.load();
  if (!thread->is_inherited()) return thread;
  std::unique_ptr<Thread> started = thread->start_another();
  if (!current_.compare_exchange_strong(thread, started.get())) return thread;
  keep_inherited(std::unique_ptr<Thread>(thread));
  return started.release();
}

}  // namespace parley::client
