#include "storage/record_version.h"

#include <new>

#include "base/check.h"

namespace parley::storage {

Version::Version(const KeyView& key, const Found& found) {
  const std::size_t key_bytes = key.key.size(), value_bytes = found.value.size();
  PARLEY_CHECK(key_bytes <= UINT32_MAX && value_bytes <= UINT32_MAX);
  void* const memory = ::operator new(sizeof(Head) + key_bytes + value_bytes);
  head_ = new (memory) Head{1,
                            key.keyspace,
                            key.token,
                            found.digest,
                            static_cast<std::uint32_t>(key_bytes),
                            static_cast<std::uint32_t>(value_bytes),
                            found.condition};
  char* const behind = static_cast<char*>(memory) + sizeof(Head);
  key.key.copy(behind, key_bytes);
  found.value.copy(behind + key_bytes, value_bytes);
}

void Version::release() {
  if (head_->owners.fetch_sub(1, std::memory_order_acq_rel) == 1) ::operator delete(head_);
}

}  // namespace parley::storage
