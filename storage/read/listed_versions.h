// ListedVersions: versions of the memtable, as the newest source of a merge. It borrows them.
#pragma once

#include <span>

#include "storage/run/entry.h"

namespace parley::storage {

class ListedVersions final : public EntrySource {
 public:
  explicit ListedVersions(std::span<const Version> versions) : versions_(versions) {}

  const RunEntry* next() override {
    if (next_ == versions_.size()) return nullptr;
    const Version& version = versions_[next_++];
    value_ = version.value();
    entry_ = {version.key(), version.condition(), version.digest(),
              static_cast<std::uint32_t>(value_.size())};
    return &entry_;
  }
  std::optional<ByteView> value(Detail /*detail*/) override { return value_; }

 private:
  const std::span<const Version> versions_;
  std::size_t next_ = 0;
  RunEntry entry_;
  ByteView value_;
};

}  // namespace parley::storage
