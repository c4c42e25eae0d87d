#include "tools/cli/backup/file_stamp.h"

#include <sys/stat.h>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::cli::backup {

std::uint64_t stamp_of(const PartPaths& paths, const SavedFile& file, WallTime now) {
  constexpr std::uint64_t kPeriodMs = 30ULL * 24 * 3600 * 1000;
  struct stat status {};
  if (file.bytes <= kSmallFileBytes || stat(paths.of(file).c_str(), &status) != 0) return 0;
  ByteWriter out;
  out.number(static_cast<std::uint64_t>(status.st_size));
  out.number(static_cast<std::uint64_t>(status.st_ctim.tv_sec));
  out.number(static_cast<std::uint64_t>(status.st_ctim.tv_nsec));
  out.number((static_cast<std::uint64_t>(now.millis) + file.checksum % kPeriodMs) / kPeriodMs);
  return hash64(out.bytes());
}

// Setting the same mode changes only the ctime. A new mtime would have programs such as rsync copy
// the damaged file over a sound copy of it.
bool invalidate_stamp(const PartPaths& paths, const SavedFile& file) {
  const std::uint64_t before = stamp_of(paths, file);
  if (before == 0) return true;
  const std::filesystem::path path = paths.of(file);
  struct stat status {};
  return stat(path.c_str(), &status) == 0 && chmod(path.c_str(), status.st_mode & 07777U) == 0 &&
         stamp_of(paths, file) != before;
}

Status check_shared(const PartPaths& paths, SavedFiles& files, Checks checks, WallTime now) {
  for (SavedFile& file : files) {
    const std::uint64_t stamp = stamp_of(paths, file, now);
    if (checks == Checks::ByStamp && stamp != 0 && stamp == file.stamp) continue;
    if (Status sound = PartReader(paths, file).finish(); !sound) {
      invalidate_stamp(paths, file);
      return sound;
    }
    file.stamp = stamp;
  }
  return Done{};
}

}  // namespace parley::cli::backup
