// ForkDetector: tells an object that it is a copy in a child process, which lacks its threads.
#pragma once

#include <pthread.h>

#include <atomic>
#include <memory>
#include <string>

#include "base/result.h"

namespace parley::client {

// It counts forks, because getpid() would cost each call a system call.
class ForkDetector {
 public:
  ForkDetector() {
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++forks_; });
  }
  bool has_forked() const { return forks_ != forks_at_start_; }

 private:
  static inline std::atomic<unsigned> forks_{0};
  const unsigned forks_at_start_ = forks_;
};

inline Error made_before_fork(const std::string& what) {
  return {ErrorCode::Refused,
          "this " + what + " belongs to the parent process: make a new one after fork()"};
}

// Keeps such a copy for ever. Its destructor would wait for threads that do not exist, and shut
// down sockets that the parent still uses. The list keeps it reachable for leak checkers.
inline void keep_inherited(std::shared_ptr<void> object) {
  struct Kept {
    std::shared_ptr<void> object;
    Kept* next = nullptr;
  };
  static std::atomic<Kept*> last{nullptr};
  Kept* kept = std::make_unique<Kept>().release();
  kept->object = std::move(object);
  kept->next = last.exchange(kept);
}

}  // namespace parley::client
