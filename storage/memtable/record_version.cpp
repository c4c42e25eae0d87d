#include "storage/memtable/record_version.h"

#include <memory>

#include "base/check.h"

namespace parley::storage {

Version::Version(const KeyView& key, Found found) {
  const std::size_t key_bytes = key.key.size(), value_bytes = found.value.size();
  PARLEY_CHECK(key_bytes <= UINT32_MAX && value_bytes <= UINT32_MAX);
  const std::size_t rest = value_bytes > kSmallBytesMost ? sizeof(Found) : value_bytes;
  void* const memory = ::operator new(sizeof(Head) + key_bytes + rest);
  head_ = new (memory) Head{1,
                            key.keyspace,
                            key.token,
                            found.digest,
                            static_cast<std::uint32_t>(key_bytes),
                            static_cast<std::uint32_t>(value_bytes),
                            static_cast<std::uint32_t>(value_bytes),
                            found.condition};
  if (is_large()) {
    new (behind()) Found(std::move(found));
    key.key.copy(behind() + sizeof(Found), key_bytes);
  } else {
    key.key.copy(behind(), key_bytes);
    found.value.copy(behind() + key_bytes, value_bytes);
  }
}

Version::Version(const KeyView& key, Condition condition, Stored stored)
    : Version(key, {condition, {}, stored.digest}) {
  head_->stored_bytes = stored.bytes;
}

const Found& Version::found(Found& buffer) const {
  if (is_large()) return *large();
  buffer.condition = condition();
  buffer.value = value();
  buffer.digest = digest();
  return buffer;
}

void Version::release() {
  if (head_->owners.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
  if (is_large()) std::destroy_at(large());
  ::operator delete(head_);
}

}  // namespace parley::storage
