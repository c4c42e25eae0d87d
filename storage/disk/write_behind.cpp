#include "storage/disk/write_behind.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

namespace parley::storage {

void WriteBehind::wrote(std::int64_t offset, std::int64_t bytes) {
  if (std::exchange(end_, offset + bytes) == offset || ++places_ < kPortion) return;
  places_ = 0;
  const int error = send_();
  // Errors other than these mean that the call is not available. Then the sync sends all pages.
  if (error == EIO || error == ENOSPC || error == EDQUOT) failed_ = true;
}

WriteBehind::Send send_pages_of(const std::string& path) {
  struct File {
    int descriptor = -1;
    ~File() {
      if (descriptor >= 0) ::close(descriptor);
    }
  };
  const auto file = std::make_shared<File>();
  file->descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  return [file] {
    constexpr unsigned kFlags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
    return ::sync_file_range(file->descriptor, 0, 0, kFlags) == 0 ? 0 : errno;
  };
}

}  // namespace parley::storage
