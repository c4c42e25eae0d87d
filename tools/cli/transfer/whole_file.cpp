#include "tools/cli/transfer/whole_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/replace_file.h"
#include "base/units.h"

namespace parley::cli {
namespace {

constexpr int kMaxLinks = 40, kMaxHiddenNames = 1000;
constexpr const char* kOwnDescriptors = "/proc/self/fd/";

std::atomic<const char*> unfinished_file = nullptr;

// Signals that have a handler, or that are ignored as under nohup, are left alone.
void remove_on_signals() {
  for (const int number : {SIGHUP, SIGQUIT, SIGTERM, SIGXFSZ}) {
    struct sigaction action {};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    std::signal(number, [](int caught) {
      remove_unfinished_file();
      std::signal(caught, SIG_DFL);
      std::raise(caught);
    });
  }
}

// As far as the user and the file system allow. Another group does not get the old one's rights.
void copy_permissions(const char* from, int to, mode_t allowed) {
  constexpr const char* kAcl = "system.posix_acl_access";
  struct stat old {};
  if (stat(from, &old) != 0) return;
  const bool has_group = fchown(to, old.st_uid, old.st_gid) == 0 ||
                         fchown(to, static_cast<uid_t>(-1), old.st_gid) == 0;
  Bytes acl(64_KiB, '\0');
  if (const ssize_t size = getxattr(from, kAcl, acl.data(), acl.size());
      size > 0 && (allowed & 0070U) != 0) {
    fsetxattr(to, kAcl, acl.data(), static_cast<std::size_t>(size), 0);
  } else {
    fremovexattr(to, kAcl);
  }
  fchmod(to, old.st_mode & allowed & (has_group ? 0777U : 0707U));
}

}  // namespace

void remove_unfinished_file() {
  if (const char* path = unfinished_file.exchange(nullptr)) unlink(path);
}

std::filesystem::path link_target(const std::string& name) {
  std::error_code failed;
  std::filesystem::path path = std::filesystem::absolute(name, failed);
  for (int links = 0; links < kMaxLinks; ++links) {
    const std::filesystem::path next = std::filesystem::read_symlink(path, failed);
    if (failed) break;
    path = path.parent_path() / next;
  }
  return path;
}

WholeFile::WholeFile(std::string name, bool is_private)
    : name_(std::move(name)), target_(link_target(name_)), is_private_(is_private) {}

WholeFile::~WholeFile() {
  if (file_ != nullptr && file_ != stdout) std::fclose(file_);
  if (unfinished_file == hidden_name_.c_str()) remove_unfinished_file();
}

Error WholeFile::failure() const {
  return {ErrorCode::Internal, "cannot write " + name_ + ": " + std::strerror(errno)};
}

int WholeFile::take_hidden_name(const std::function<int(const char* path)>& create) {
  remove_on_signals();
  const std::string stem = ".parley-export-" + std::to_string(getpid()) + "-";
  for (int number = 0; number < kMaxHiddenNames; ++number) {
    hidden_name_ = target_.parent_path() / (stem + std::to_string(number));
    const int result = create(hidden_name_.c_str());
    if (result >= 0) unfinished_file = hidden_name_.c_str();
    if (result >= 0 || errno != EEXIST) return result;
  }
  return -1;
}

Status WholeFile::open(bool unnamed) {
  if (name_ == "-") {
    file_ = stdout;
    return Done{};
  }
  struct stat about {};
  const bool exists = stat(name_.c_str(), &about) == 0;
  if (!exists && (errno != ENOENT || name_.empty())) return failure();
  // Such a link may lead to a file that the shell appends to.
  const bool is_stream = name_.starts_with("/dev/std") || name_.starts_with("/dev/fd/") ||
                         name_.starts_with(kOwnDescriptors);
  if (exists && (!S_ISREG(about.st_mode) || is_stream))
    return invalid(name_ + " is no ordinary file; - prints");
  int descriptor = -1;
  if (unnamed && access(kOwnDescriptors, X_OK) == 0) {
    descriptor = ::open(target_.parent_path().c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  }
  if (descriptor < 0) {
    descriptor = take_hidden_name([](const char* path) {
      return ::open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    });
  }
  if (descriptor < 0) return failure();
  file_ = fdopen(descriptor, "wb");
  if (file_ != nullptr) return Done{};
  close(descriptor);
  return failure();
}

Status WholeFile::write(ByteView bytes) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_) != bytes.size()) return failure();
  return Done{};
}

Status WholeFile::keep() {
  if (std::fflush(file_) != 0) return failure();
  if (file_ == stdout) return Done{};
  const int descriptor = fileno(file_);
  copy_permissions(target_.c_str(), descriptor, is_private_ ? 0700 : 0777);
  const auto give_name = [own = kOwnDescriptors + std::to_string(descriptor)](const char* path) {
    return linkat(AT_FDCWD, own.c_str(), AT_FDCWD, path, AT_SYMLINK_FOLLOW);
  };
  // An unnamed file is synced before it gets a name, and again for its count of links.
  if (hidden_name_.empty() && (fsync(descriptor) != 0 || take_hidden_name(give_name) < 0))
    return failure();
  if (!sync_and_rename(descriptor, hidden_name_, target_)) return failure();
  unfinished_file = nullptr;
  if (sync_folder_of(descriptor, target_)) return Done{};
  return Error{ErrorCode::Internal,
               name_ + " is written, but may not survive a power cut: " + std::strerror(errno)};
}

}  // namespace parley::cli
