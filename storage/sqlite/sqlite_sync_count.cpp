#include "storage/sqlite/sqlite_sync_count.h"

namespace parley::storage {
namespace {
constexpr const char* kName = "store_fsyncs_total";
constexpr const char* kDoc = "fsync calls of the store that succeeded, by kind of file.";
}  // namespace

SyncCountVfs::SyncCountVfs(const std::string& base, const File& database, MetricRegistry& metrics)
    : VfsShim(base),
      overwrites_(database),
      behind_(database),
      wal_(metrics, kName, kDoc, {{"file", "wal"}}),
      database_(metrics, kName, kDoc, {{"file", "database"}}),
      other_(metrics, kName, kDoc, {{"file", "other"}}),
      seconds_(metrics, "fsync_seconds", "How long one fsync of the store took.") {}

void SyncCountVfs::add_run_syncs(const std::atomic<std::uint64_t>& syncs, MetricRegistry& metrics) {
  const auto read = [&syncs] { return static_cast<double>(syncs); };
  runs_.emplace(metrics, kName, kDoc, read, MetricLabels{{"file", "run"}}, true);
}

VfsVerdict SyncCountVfs::before(const VfsEvent& event) {
  if (event.file != VfsFile::Database || event.call == VfsCall::Read) return VfsVerdict::Proceed;
  if (event.call == VfsCall::Sync && behind_.has_failed()) return VfsVerdict::Fail;
  return overwrites_.begin_change() ? VfsVerdict::Proceed : VfsVerdict::Fail;
}

void SyncCountVfs::after(const VfsEvent& event, Duration elapsed) {
  if (event.file == VfsFile::Database && event.call == VfsCall::Write) {
    behind_.wrote(event.offset, std::ssize(event.data));
  }
  if (event.call != VfsCall::Sync) return;
  if (event.file == VfsFile::Database) {
    behind_.synced();
    overwrites_.synced();
  }
  Counter& counter = event.file == VfsFile::Wal        ? wal_
                     : event.file == VfsFile::Database ? database_
                                                       : other_;
  counter.add();
  seconds_.record(elapsed);
}

}  // namespace parley::storage
