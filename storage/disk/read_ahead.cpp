#include "storage/disk/read_ahead.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "base/units.h"
#include "storage/disk/memory_limit.h"

namespace parley::storage {
namespace {

// The kernel cuts larger wishes short.
constexpr off_t kStep = 128_KiB;

}  // namespace

ReadAhead::ReadAhead(const std::string& path)
    : descriptor_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
  struct stat file {};
  if (descriptor_ < 0 || ::fstat(descriptor_, &file) != 0 || file.st_size <= kStep) return;
  // More would push out what came first.
  const auto memory = static_cast<off_t>(memory_limit());
  thread_ =
      std::jthread([this, end = std::min(file.st_size, memory / 2)](const std::stop_token& asked) {
        for (off_t at = 0; at < end && !asked.stop_requested(); at += kStep) {
          (void)::posix_fadvise(descriptor_, at, kStep, POSIX_FADV_WILLNEED);
        }
      });
}

ReadAhead::~ReadAhead() {
  thread_ = {};
  if (descriptor_ >= 0) ::close(descriptor_);
}

}  // namespace parley::storage
