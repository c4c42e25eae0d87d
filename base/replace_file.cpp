#include "base/replace_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

namespace parley {
namespace {

Error not_replaced(const std::string& path) {
  const std::string why = std::strerror(errno);
  return {ErrorCode::Internal, "cannot write " + path + ": " + why};
}

bool write_draft(int file, ByteView rest) {
  while (!rest.empty()) {
    errno = ENOSPC;  // a write of nothing sets none
    const ssize_t written = ::write(file, rest.data(), rest.size());
    if (written <= 0 && errno != EINTR) return false;
    if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

// `file` is what opening the draft has returned, and is closed here.
Status finish_draft(int file, const std::string& draft, const std::string& path, ByteView contents,
                    FileSync sync) {
  if (file < 0) return not_replaced(path);
  const bool syncs = sync == FileSync::Yes;
  const bool is_renamed =
      write_draft(file, contents) &&
      (syncs ? sync_and_rename(file, draft, path) : std::rename(draft.c_str(), path.c_str()) == 0);
  Status status = Done{};
  if (!is_renamed || (syncs && !sync_folder_of(file, path))) status = not_replaced(path);
  ::close(file);
  if (!is_renamed) ::unlink(draft.c_str());
  return status;
}

}  // namespace

Status replace_file(const std::string& path, ByteView contents, mode_t mode, FileSync sync) {
  const std::string draft = path + kDraftEnding;
  const int file = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
  return finish_draft(file, draft, path, contents, sync);
}

Status replace_private_file(const std::string& path, ByteView contents) {
  std::string draft = path + "." + std::string(6, 'X');
  const int file = mkostemp(draft.data(), O_CLOEXEC);
  return finish_draft(file, draft, path, contents, FileSync::Yes);
}

bool sync_and_rename(int file, const std::string& draft, const std::string& path) {
  return fsync(file) == 0 && std::rename(draft.c_str(), path.c_str()) == 0;
}

bool sync_folder_of(int file, const std::string& path) {
  const std::filesystem::path name = std::filesystem::path(path).parent_path() / ".";
  const int folder = ::open(name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return syncfs(file) == 0;  // a folder may be writable but not readable
  const bool is_synced = fsync(folder) == 0 || errno == EINVAL;  // not all file systems can
  ::close(folder);
  return is_synced;
}

}  // namespace parley
