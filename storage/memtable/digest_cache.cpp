#include "storage/memtable/digest_cache.h"

#include <algorithm>
#include <bit>

#include "base/hash.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kListBytes = 8_KiB;  // a full cache has lists of up to this size
constexpr int kMaxDigestListBits = 24;

// The first entry whose tag is not less. Tags are hashes, so a guess is about ten entries off.
auto place_of(auto& list, std::uint16_t tag) {
  auto at = list.begin() + static_cast<std::ptrdiff_t>(list.size() * tag >> 16);
  while (at != list.begin() && std::prev(at)->tag >= tag) --at;
  while (at != list.end() && at->tag < tag) ++at;
  return at;
}

std::uint64_t digest_cache_hash(const KeyView& key) {
  return hash64(key.key, key.token + key.keyspace);
}

// A floating-point number with three bits behind the point.
std::uint8_t size_class_of(std::uint32_t bytes) {
  const auto shift = static_cast<std::uint32_t>(std::bit_width(bytes >> 4U));
  return static_cast<std::uint8_t>(8 * shift + (bytes >> shift));
}

std::uint32_t middle_of_class(std::uint32_t size_class) {
  const std::uint32_t shift = std::max(size_class / 8, 1U) - 1;
  return ((size_class - 8 * shift) << shift) + (1U << shift) / 2;
}

}  // namespace

std::uint32_t DigestCache::rounded(std::uint32_t bytes) {
  return middle_of_class(size_class_of(bytes));
}

DigestCache::DigestCache(std::uint64_t max_bytes) : max_bytes_(max_bytes) {
  while (kListBytes << bits_ < max_bytes && bits_ < kMaxDigestListBits) ++bits_;
  lists_.resize(std::size_t{1} << bits_);
}

Stored DigestCache::find(const KeyView& key) const {
  const std::uint64_t hash = digest_cache_hash(key);
  const std::optional<List>& list = lists_[list_of(hash)];
  if (!list) return {};
  const std::uint16_t tag = tag_of(hash);
  const auto at = place_of(*list, tag);
  if (at == list->end() || at->tag != tag) return {};
  return {at->digest - key.keyspace, middle_of_class(at->size_class)};
}

void DigestCache::add(const KeyView& key, Stored stored) {
  if (max_bytes_ < kEntryBytes) return;
  const std::uint64_t hash = digest_cache_hash(key);
  std::optional<List>& list = lists_[list_of(hash)];
  if (!list) list.emplace();
  const Entry entry{tag_of(hash), stored.digest + key.keyspace, size_class_of(stored.bytes)};
  const auto at = place_of(*list, entry.tag);
  if (at != list->end() && at->tag == entry.tag) {
    *at = entry;
    return;
  }
  list->insert(at, entry);
  ++size_;
  while (bytes() > max_bytes_) thin_out(lists_[next_thinned_++ % lists_.size()]);
}

void DigestCache::erase(const KeyView& key) {
  if (is_empty()) return;
  const std::uint64_t hash = digest_cache_hash(key);
  std::optional<List>& list = lists_[list_of(hash)];
  if (!list) return;
  const auto at = place_of(*list, tag_of(hash));
  if (at == list->end() || at->tag != tag_of(hash)) return;
  list->erase(at);
  --size_;
  if (list->empty()) list.reset();
}

// Every eighth entry goes. A digest serves as the random number that says which.
void DigestCache::thin_out(std::optional<List>& list) {
  if (!list) return;
  const std::size_t step = std::min<std::size_t>(8, list->size());
  std::size_t at = (*list)[list->size() / 2].digest % step;
  size_ -= std::erase_if(*list, [&](const Entry&) { return at++ % step == 0; });
  if (list->empty()) list.reset();
}

}  // namespace parley::storage
