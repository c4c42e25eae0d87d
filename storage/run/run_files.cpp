#include "storage/run/run_files.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <system_error>
#include <thread>

#include "storage/disk/data_directory.h"
#include "storage/disk/memory_limit.h"
#include "storage/run/run.h"
#include "storage/run/run_stream.h"
#include "storage/salvage/data_files.h"
#include "storage/sqlite/sqlite_raw_file.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

[[noreturn]] void throw_errno(const std::string& what, int code, int number) {
  const bool is_full = number == ENOSPC || number == EDQUOT || number == EFBIG;
  throw SqliteError{is_full ? SQLITE_FULL : code,
                    what + ": " + std::generic_category().message(number)};
}

// Reads under way may hold more files than the cache does, and connections may have all the rest.
// That passes, and must not end the node.
int open_with_retries(const std::string& path, int flags, ClockCache<RunFile>& cache) {
  for (int retries = 10'000;; --retries) {
    const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
    if (descriptor >= 0 || (errno != EMFILE && errno != ENFILE) || retries == 0) return descriptor;
    if (cache.weight() == 0) std::this_thread::sleep_for(2ms);
    cache.evict_one();
  }
}

void sync_real_folder(const std::string& path, ClockCache<RunFile>& cache) {
  const int folder = open_with_retries(path, O_RDONLY | O_DIRECTORY, cache);
  const int error = folder >= 0 && ::fsync(folder) == 0 ? 0 : errno;
  if (folder >= 0) ::close(folder);
  // EINVAL: this file system has no such call.
  if (error != 0 && error != EINVAL)
    throw_errno(path + " cannot be synced", SQLITE_IOERR_DIR_FSYNC, error);
}

// After a read has met a bad sector: the other pages are still of use.
bool read_page_by_page(const RunFile& file, std::uint64_t at, std::span<char> into) {
  const std::size_t all = into.size();
  while (!into.empty()) {
    const std::size_t count =
        std::min<std::size_t>(into.size(), kRunPageBytes - at % kRunPageBytes);
    if (count == all) {
      std::ranges::fill(into, '\0');
    } else {
      file.read(at, into.first(count), Wait::Yes);
    }
    at += count;
    into = into.subspan(count);
  }
  return true;
}

// To a VFS a run is neither a main database, which it would lock, nor a journal.
class VfsRunFile final : public RunFile {
  template <typename Call>
  auto named(const Call& call) const {
    try {
      return call();
    } catch (const SqliteError& error) {
      if (error.code == SQLITE_IOERR_SHORT_READ) name_.damaged("is cut short");
      name_.fail(error.code, error.text);
    }
  }

 public:
  VfsRunFile(const RunName& name, const std::string& path, const std::string& vfs, int flags)
      : name_(name),
        file_(named([&] { return RawFile::open(path, vfs, flags | SQLITE_OPEN_TRANSIENT_DB); })) {
    if (!file_) name.damaged("is missing");
  }

  std::uint64_t size() const override {
    return named([&] { return file_->size(); });
  }
  bool read(std::uint64_t at, std::span<char> into, Wait /*wait*/) const override {
    return named([&] { return file_->try_read(at, into); }) || read_page_by_page(*this, at, into);
  }
  void write(std::uint64_t at, ByteView bytes) override {
    constexpr std::size_t kMaxWrite = 64_KiB;  // the unix VFS takes only 17 bits of a size
    for (std::size_t done = 0; done < bytes.size(); done += kMaxWrite)
      named([&] { file_->write(at + done, bytes.substr(done, kMaxWrite)); });
  }
  void sync() override {
    named([&] { file_->sync(); });
  }

 private:
  const RunName name_;
  mutable std::optional<RawFile> file_;
};

std::size_t open_run_limit(const SqliteSettings& settings) {
  if (settings.run_sizes.open_files > 0) return settings.run_sizes.open_files;
  rlimit limit{};
  if (!settings.real_directory || getrlimit(RLIMIT_NOFILE, &limit) != 0)
    limit.rlim_cur = RLIM_INFINITY;
  return max_open_runs(limit.rlim_cur);
}

bool has_other_head(RunFiles& files, const RunName& name, std::uint64_t checksum) {
  try {
    // The head's checksum usually ends the file, which spares reading the head.
    const auto file = files.open(name);
    Bytes end(kChunkHeaderBytes, '\0');
    if (const std::uint64_t size = file->size(); size >= end.size())
      file->read(size - end.size(), end, Wait::Yes);
    return ChunkHeader::from(end).checksum != checksum &&
           Run::open(files, name)->info().checksum != checksum;
  } catch (const SqliteError&) {
    return false;
  }
}

bool delete_run_file(const std::string& vfs_name, const std::string& path) {
  if (vfs_name.empty()) return ::unlink(path.c_str()) == 0 || errno == ENOENT;
  sqlite3_vfs* const vfs = sqlite3_vfs_find(vfs_name.c_str());
  const int code = vfs == nullptr ? SQLITE_ERROR : vfs->xDelete(vfs, path.c_str(), 0);
  return code == SQLITE_OK || code == SQLITE_IOERR_DELETE_NOENT;
}

std::size_t default_index_bytes() {
  static const std::size_t bytes = memory_limit() / 3;
  return bytes;
}

}  // namespace

class RunFiles::SystemFile final : public RunFile {
 public:
  SystemFile(RunFiles& files, const RunName& name, int flags)
      : files_(files),
        name_(name),
        descriptor_(open_with_retries(files.path_of(name), flags, files.open_files_)) {
    if (descriptor_ < 0 && errno == ENOENT) name.damaged("is missing");
    if (descriptor_ < 0) fail("cannot be opened", SQLITE_CANTOPEN);
    ::posix_fadvise(descriptor_, 0, 0, POSIX_FADV_RANDOM);  // cursors read ahead by themselves
  }
  ~SystemFile() override { ::close(descriptor_); }

  std::uint64_t size() const override {
    struct stat status {};
    if (::fstat(descriptor_, &status) != 0) fail("has no size", SQLITE_IOERR_FSTAT);
    return static_cast<std::uint64_t>(status.st_size);
  }

  bool read(std::uint64_t at, std::span<char> into, Wait wait) const override {
    if (wait == Wait::No) return read_cached(at, into);
    while (!into.empty()) {
      const ssize_t got = ::pread(descriptor_, into.data(), into.size(), static_cast<off_t>(at));
      if (got == 0) name_.damaged("is cut short");
      if (got < 0 && errno == EINTR) continue;
      if (got < 0 && errno == EIO) return read_page_by_page(*this, at, into);
      if (got < 0) fail("cannot be read", SQLITE_IOERR_READ);
      at += static_cast<std::size_t>(got);
      into = into.subspan(static_cast<std::size_t>(got));
    }
    return true;
  }

  // A file system that cannot tell what it has cached may ignore the advice too.
  bool prefetch(std::uint64_t at, std::size_t bytes) const override {
    return files_.can_tell_waits_ &&
           ::posix_fadvise(descriptor_, static_cast<off_t>(at), static_cast<off_t>(bytes),
                           POSIX_FADV_WILLNEED) == 0;
  }

  void write(std::uint64_t at, ByteView bytes) override {
    while (!bytes.empty()) {
      const ssize_t put = ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(at));
      if (put < 0 && errno == EINTR) continue;
      if (put <= 0) fail("cannot be written", SQLITE_IOERR_WRITE);
      at += static_cast<std::size_t>(put);
      bytes.remove_prefix(static_cast<std::size_t>(put));
    }
    write_behind(static_cast<off_t>(at));
  }

  void sync() override {
    if (files_.settings_.synchronous == Synchronous::Normal) return;
    if (::fdatasync(descriptor_) != 0) fail("cannot be synced", SQLITE_IOERR_FSYNC);
  }

 private:
  [[noreturn]] void fail(const char* what, int code) const {
    const int number = errno;
    throw_errno(name_.path() + " " + what, code, number);
  }

  bool read_cached(std::uint64_t at, std::span<char> into) const {
    if (!files_.can_tell_waits_) return false;
    const iovec piece{into.data(), into.size()};
    const ssize_t got = ::preadv2(descriptor_, &piece, 1, static_cast<off_t>(at), RWF_NOWAIT);
    if (got < 0 && errno != EAGAIN && errno != EINTR && errno != EIO)
      files_.can_tell_waits_ = false;
    return got == std::ssize(into);
  }

  // A portion leaves when the one before it has arrived, so a commit's fsync waits for one at most.
  void write_behind(off_t end) {
    constexpr off_t kPortion = 1_MiB;
    if (end < sent_ + kPortion) return;
    const off_t from = std::exchange(sent_, end);
    const bool is_sent =
        ::sync_file_range(descriptor_, 0, from, SYNC_FILE_RANGE_WAIT_BEFORE) == 0 &&
        ::sync_file_range(descriptor_, from, end - from, SYNC_FILE_RANGE_WRITE) == 0;
    // The sync would not tell these again. Other errors mean that the call is not available.
    if (!is_sent && (errno == EIO || errno == ENOSPC || errno == EDQUOT))
      fail("cannot be written", SQLITE_IOERR_WRITE);
  }

  RunFiles& files_;
  const RunName name_;
  const int descriptor_;
  off_t sent_ = 0;
};

std::string RunName::path() const {
  return std::string(kRunFolder) + (range < 10 ? "/0" : "/") + std::to_string(range) + "-" +
         std::to_string(id) + (is_key_file ? ".keys" : ".db");
}

std::optional<RunName> RunName::parse(std::string_view file_name) {
  if (file_name.size() < 4) return std::nullopt;
  RunName name{.is_key_file = file_name.ends_with(".keys")};
  std::from_chars(file_name.data(), file_name.data() + 2, name.range);
  std::from_chars(file_name.data() + 3, file_name.data() + file_name.size(), name.id);
  const bool is_exact = name.path() == std::string(kRunFolder) + "/" + std::string(file_name);
  return is_exact && name.range < kRanges ? std::optional(name) : std::nullopt;
}

void RunName::fail(int sqlite_code, const std::string& what) const {
  throw SqliteError{sqlite_code, path() + " " + what};
}

void RunName::damaged(const std::string& what) const { fail(SQLITE_CORRUPT, what); }

RunFiles::RunFiles(SqliteSettings settings, std::string directory, std::size_t index_bytes)
    : settings_(std::move(settings)),
      directory_(std::move(directory)),
      open_files_(open_run_limit(settings_)),
      indexes_(index_bytes > 0 ? index_bytes : default_index_bytes()) {}

std::vector<RunName> RunFiles::list() const {
  std::vector<RunName> names = list_all();
  std::erase_if(names, [](const RunName& name) { return name.is_key_file; });
  return names;
}

std::vector<RunName> RunFiles::list_all() const {
  std::vector<std::string> file_names;
  if (settings_.real_directory) {
    std::error_code error;
    for (std::filesystem::directory_iterator at(folder(), error), end; !error && at != end;
         at.increment(error))
      file_names.push_back(at->path().filename());
    if (error && error.value() != ENOENT)
      throw_errno(folder() + " cannot be listed", SQLITE_CANTOPEN, error.value());
  } else if (settings_.list_folder) {
    file_names = settings_.list_folder(folder());
  }
  std::vector<RunName> names;
  for (const std::string& file_name : file_names) {
    if (const auto name = RunName::parse(file_name)) names.push_back(*name);
  }
  std::ranges::sort(names);
  return names;
}

void RunFiles::claim(const RunName& name, std::uint64_t checksum) {
  const std::lock_guard lock(claims_mutex_);
  claims_[name] = checksum;
}

void RunFiles::set_aside_unless_claimed(const RunName& name) {
  if (claims_.contains(name)) return;
  const DataFiles files(settings_, directory_);
  if (files.exists(name.path())) files.set_stray_aside(name.path());
}

std::vector<RunName> RunFiles::set_strays_aside() {
  const std::vector<RunName> names = list_all();
  std::vector<RunName> amiss;
  for (const RunName& name : names) {
    try {
      const std::lock_guard lock(claims_mutex_);
      set_aside_unless_claimed(name);
    } catch (const SqliteError&) {
      amiss.push_back(name);
    }
  }
  const std::lock_guard lock(claims_mutex_);
  for (const auto& [name, checksum] : claims_) {
    if (!std::ranges::binary_search(names, name)) amiss.push_back(name);
  }
  return amiss;
}

bool RunFiles::is_claimed(const RunName& run) {
  const std::lock_guard lock(claims_mutex_);
  return claims_.contains(run) || claims_.contains(run.key_file());
}

bool RunFiles::has_runs() {
  const std::lock_guard lock(claims_mutex_);
  return std::ranges::any_of(claims_, [](const auto& one) { return one.second != 0; });
}

bool RunFiles::is_missing(const RunName& name) {
  const std::lock_guard lock(claims_mutex_);
  const auto claimed = claims_.find(name);
  return claimed != claims_.end() && claimed->second != 0 &&
         ::access(path_of(name).c_str(), F_OK) != 0 && errno == ENOENT;
}

void RunFiles::remove(const RunName& name) {
  if (!name.is_key_file) remove_file(name.key_file());
  remove_file(name);
}

// Somebody may have copied another file over it. A deletion may take long, so it holds no lock.
void RunFiles::remove_file(const RunName& name) {
  std::unique_lock lock(claims_mutex_);
  if (!claims_.contains(name)) return;
  const std::uint64_t checksum = std::exchange(claims_[name], 0);
  lock.unlock();
  const bool is_own = checksum == 0 || !has_other_head(*this, name, checksum);
  if (is_own && !delete_run_file(settings_.vfs, path_of(name))) return;
  lock.lock();
  claims_.erase(name);
}

void RunFiles::sync_folder() const {
  if (settings_.real_directory && settings_.synchronous == Synchronous::Normal) return;
  if (settings_.real_directory) return sync_real_folder(folder(), open_files_);
  if (settings_.sync_folder && !settings_.sync_folder(folder()))
    throw SqliteError{SQLITE_IOERR_DIR_FSYNC, folder() + " cannot be synced"};
}

void RunFiles::on_unused(std::function<void(const RunName&, std::uint64_t)> unused) {
  const std::lock_guard lock(mutex_);
  unused_ = std::move(unused);
}

void RunFiles::release(const RunName& name, std::uint64_t file_bytes) {
  const std::lock_guard lock(mutex_);
  unused_ ? unused_(name, file_bytes) : remove(name);
}

std::unique_ptr<RunFile> RunFiles::open(const RunName& name) {
  if (settings_.vfs.empty()) return std::make_unique<SystemFile>(*this, name, O_RDONLY);
  return std::make_unique<VfsRunFile>(name, path_of(name), settings_.vfs, SQLITE_OPEN_READONLY);
}

// The directory is synced also if the folder is there: its maker may have died before it did that.
void RunFiles::make_folder() {
  if (has_folder_) return;
  if (const int error = ::mkdir(folder().c_str(), 0700) == 0 ? EEXIST : errno; error != EEXIST)
    throw_errno(folder() + " cannot be made", SQLITE_CANTOPEN, error);
  give_to_owner(folder());
  sync_real_folder(directory_, open_files_);
  has_folder_ = true;
}

std::unique_ptr<RunFile> RunFiles::create(const RunName& name) {
  remove_file(name);
  {
    const std::lock_guard lock(claims_mutex_);
    set_aside_unless_claimed(name);
    claims_[name] = 0;
  }
  if (settings_.real_directory) {
    make_folder();
    // Also for a VFS, which would give the file a wider mode.
    auto file = std::make_unique<SystemFile>(*this, name, O_RDWR | O_CREAT | O_EXCL);
    give_to_owner(path_of(name));
    if (settings_.vfs.empty()) return file;
  }
  return std::make_unique<VfsRunFile>(name, path_of(name), settings_.vfs,
                                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
}

}  // namespace parley::storage
