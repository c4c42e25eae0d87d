#include "tools/daemon/captured_errors.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>

namespace parley::daemon {
namespace {

// Descriptor 2 is a file in memory as long as this lives.
class Captured {
 public:
  Captured()
      : memory_(memfd_create("errors", MFD_CLOEXEC)),
        before_(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3)) {
    if (memory_ >= 0 && before_ >= 0) dup2(memory_, STDERR_FILENO);
  }
  ~Captured() {
    if (before_ >= 0) {
      dup2(before_, STDERR_FILENO);
      close(before_);
    }
    if (memory_ >= 0) close(memory_);
  }
  Captured(const Captured&) = delete;
  Captured& operator=(const Captured&) = delete;

  std::string text() const {
    std::string out;
    std::array<char, 4096> part{};
    if (memory_ < 0 || lseek(memory_, 0, SEEK_SET) != 0) return out;
    for (ssize_t got = 0; (got = read(memory_, part.data(), part.size())) > 0;) {
      out.append(part.data(), static_cast<std::size_t>(got));
    }
    if (out.ends_with('\n')) out.pop_back();
    return out;
  }

 private:
  const int memory_, before_;
};

}  // namespace

std::unique_lock<std::mutex> hold_stderr() {
  static std::mutex mutex;
  return std::unique_lock(mutex);
}

std::string captured_errors(const std::function<void()>& run) {
  const auto held = hold_stderr();
  const Captured captured;
  run();
  return captured.text();
}

}  // namespace parley::daemon
