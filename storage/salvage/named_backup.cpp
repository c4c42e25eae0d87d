#include "storage/salvage/named_backup.h"

#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr const char* kBackupFile = "parley.db.named";
constexpr const char* kNewBackupFile = "parley.db.named.new";
constexpr std::size_t kMaxBackupBytes = 64_MiB;

Bytes encode_backup(const NamedValues& named) {
  ByteWriter body, out;
  body.number(static_cast<std::uint32_t>(kSchemaVersion));
  for (const auto& [name, value] : named) {
    body.sized(name);
    body.sized(value);
  }
  out.number(hash64(body.bytes()));
  out.raw(body.bytes());
  return out.take();
}

}  // namespace

NamedBackup::Content NamedBackup::load(const DataFiles& files) {
  if (!files.exists(kBackupFile)) return {};
  const File file = files.open(kBackupFile);
  if (file.size() > kMaxBackupBytes) return {};
  Bytes bytes(file.size(), '\0');
  if (!file.try_read(0, bytes)) return {};
  ByteReader in(bytes);
  const auto check = in.number<std::uint64_t>();
  if (!in.ok() || check != hash64(ByteView(bytes).substr(sizeof check))) return {};
  Content out{in.number<std::uint32_t>(), {}};
  while (in.ok() && in.left() > 0) {
    const ByteView name = in.sized();
    out.named.emplace(name, in.sized());
  }
  return out;
}

NamedBackup::NamedBackup(const DataFiles& files, Logger log) : files_(files), log_(log) {
  if (files_.settings().threads == StoreThreads::Inline) return;
  queue_ = std::make_unique<BatchQueue<Wake>>(
      QueueLimits{.count_most = 1, .batch_most = 1, .thread_name = "named"},
      [this](auto& queue) {
        queue.clear();
        write_newest();
      },
      std::function<void()>());
}

NamedBackup::~NamedBackup() {
  if (queue_) queue_->stop();
}

void NamedBackup::save(const NamedValues& named) {
  std::unique_lock lock(mutex_);
  if (!std::exchange(newest_, encode_backup(named)).empty()) return;
  lock.unlock();
  queue_ ? queue_->push_always({}, 0) : write_newest();
}

void NamedBackup::write_newest() {
  std::unique_lock lock(mutex_);
  const Bytes bytes = std::exchange(newest_, {});
  lock.unlock();
  if (bytes.empty()) return;
  try {
    const File file = files_.create(kNewBackupFile);
    file.write(0, bytes);
    file.sync();
    files_.rename(kNewBackupFile, kBackupFile);
    has_failed_ = false;
  } catch (const SqliteError& error) {
    if (std::exchange(has_failed_, true)) return;
    log_.warn("store.named_not_copied",
              {{"file", files_.path(kBackupFile)}, {"reason", sqlite3_errstr(error.code)}});
  }
}

}  // namespace parley::storage
