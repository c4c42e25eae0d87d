#include "tests/fake/fault_vfs.h"

#include "storage/disk/linux_file_system.h"

namespace parley::fake {
namespace {

class FaultFileSystem final : public storage::LinuxFileSystem {
 public:
  explicit FaultFileSystem(FaultVfs& vfs) : vfs_(vfs) {}

  ssize_t read(int file, off_t at, std::span<char> into, storage::Wait wait) override {
    if (wait == storage::Wait::No) return -EOPNOTSUPP;
    const int error = ask(file, storage::VfsCall::Read);
    return error != 0 ? -error : LinuxFileSystem::read(file, at, into, wait);
  }
  ssize_t write(int file, off_t at, ByteView bytes) override {
    const int error = ask(file, storage::VfsCall::Write);
    return error != 0 ? -error : LinuxFileSystem::write(file, at, bytes);
  }
  int fdatasync(int file) override {
    const int error = ask(file, storage::VfsCall::Sync);
    return error != 0 ? error : LinuxFileSystem::fdatasync(file);
  }

 private:
  // EIO would mean a bad sector.
  int ask(int file, storage::VfsCall call) {
    using storage::VfsFile, storage::VfsVerdict;
    const auto name =
        std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file)).filename();
    const VfsFile kind = name == "parley.db"       ? VfsFile::Database
                         : name == "parley.db-wal" ? VfsFile::Wal
                                                   : VfsFile::Other;
    const VfsVerdict verdict = vfs_.before({kind, call, {}});
    return verdict == VfsVerdict::Proceed ? 0 : verdict == VfsVerdict::NoSpace ? ENOSPC : ENODEV;
  }

  FaultVfs& vfs_;
};

}  // namespace

FaultVfs::FaultVfs() : storage::VfsShim(""), files_(std::make_unique<FaultFileSystem>(*this)) {}

void FaultVfs::attach(storage::SqliteSettings& settings) const {
  settings.vfs = name();
  settings.file_system = files_.get();
}

void FaultVfs::inject(const Fault& fault) {
  const std::lock_guard lock(mutex_);
  fault_ = fault;
  seen_ = 0;
}

void FaultVfs::heal() {
  const std::lock_guard lock(mutex_);
  fault_.reset();
}

std::uint64_t FaultVfs::faults() const {
  const std::lock_guard lock(mutex_);
  return faults_;
}

void FaultVfs::start_trace() {
  const std::lock_guard lock(mutex_);
  tracing_ = true;
  trace_.clear();
}

std::vector<Trace> FaultVfs::trace() const {
  const std::lock_guard lock(mutex_);
  return trace_;
}

storage::VfsVerdict FaultVfs::before(const storage::VfsEvent& event) {
  const std::lock_guard lock(mutex_);
  if (tracing_ && event.call != storage::VfsCall::Read) {
    trace_.push_back({event.file, event.call, stamp(), 0, event.offset, Bytes(event.data)});
  }
  if (!fault_ || fault_->file != event.file || fault_->call != event.call) {
    return storage::VfsVerdict::Proceed;
  }
  ++seen_;
  if (seen_ < fault_->first || seen_ - fault_->first >= fault_->times)
    return storage::VfsVerdict::Proceed;
  ++faults_;
  return fault_->verdict;
}

void FaultVfs::after(const storage::VfsEvent& event, Duration) {
  const std::lock_guard lock(mutex_);
  if (!tracing_ || event.call == storage::VfsCall::Read) return;
  for (auto one = trace_.rbegin(); one != trace_.rend(); ++one) {
    if (one->ended == 0 && one->call == event.call && one->file == event.file) {
      one->ended = stamp();
      return;
    }
  }
}

bool synced_before(const std::vector<Trace>& trace, ByteView marker, std::uint64_t acked) {
  constexpr std::size_t kFrameBytes = 24 + 4096;
  bool written = false;
  std::uint64_t committed = 0;  // when the commit frame's page had been handed over
  for (const Trace& event : trace) {
    if (event.file != storage::VfsFile::Wal) continue;
    if (event.call == storage::VfsCall::Write && committed == 0) {
      // Whole frames, unless it is the header of the log.
      for (ByteView rest = event.data; rest.size() >= kFrameBytes;
           rest.remove_prefix(kFrameBytes)) {
        written = written || rest.substr(0, kFrameBytes).find(marker) != Bytes::npos;
        if (written && rest.substr(4, 4) != Bytes(4, '\0')) committed = event.ended;
      }
    } else if (event.call == storage::VfsCall::Sync && committed != 0) {
      if (event.begun > committed && event.ended != 0 && event.ended < acked) return true;
    }
  }
  return false;
}

}  // namespace parley::fake
