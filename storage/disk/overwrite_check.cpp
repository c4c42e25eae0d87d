#include "storage/disk/overwrite_check.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/units.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

void OverwriteCheck::start(std::function<void()> found) {
  found_ = std::move(found);
  synced();
}

bool OverwriteCheck::is_overwritten() {
  const std::lock_guard lock(mutex_);
  return compare();
}

bool OverwriteCheck::begin_change() {
  const std::lock_guard lock(mutex_);
  if (compare()) return false;
  checksum_.reset();
  return true;
}

void OverwriteCheck::synced() {
  const std::lock_guard lock(mutex_);
  if (found_) checksum_ = read_checksum();
}

// A read that fails proves nothing, and is left for SQLite to meet.
std::optional<std::uint64_t> OverwriteCheck::read_checksum() const {
  try {
    Bytes head(std::min<std::uint64_t>(database_.size(), 64_KiB), '\0');
    database_.read(0, head);
    return hash64(head);
  } catch (const SqliteError&) {
    return std::nullopt;
  }
}

bool OverwriteCheck::compare() {
  if (is_overwritten_ || !checksum_) return is_overwritten_;
  is_overwritten_ = read_checksum().value_or(*checksum_) != *checksum_;
  if (is_overwritten_) found_();
  return is_overwritten_;
}

}  // namespace parley::storage
