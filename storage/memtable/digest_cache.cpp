#include "storage/memtable/digest_cache.h"

#include <algorithm>
#include <bit>

#include "base/hash.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kListBytes = 8_KiB;  // a full cache has lists of up to this size
constexpr int kMaxDigestListBits = 24;
constexpr std::size_t kMaxBucketSize = 15;  // the mean is under 3

std::size_t sum_of_nibbles(std::uint64_t word) {
  constexpr std::uint64_t kOnes = 0x0101010101010101, kLow = 15 * kOnes;
  return ((word & kLow) + (word >> 4 & kLow)) * kOnes >> 56;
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

std::size_t DigestCache::List::size_of(std::size_t bucket) const {
  return sizes[bucket / 16] >> (bucket % 16 * 4) & kMaxBucketSize;
}

void DigestCache::List::resize(std::size_t bucket, int by) {
  sizes[bucket / 16] += static_cast<std::uint64_t>(by) << (bucket % 16 * 4);
}

std::pair<std::deque<DigestCache::Entry>::iterator, bool> DigestCache::List::find(
    std::size_t bucket, std::uint8_t tag) {
  std::size_t before = sum_of_nibbles(sizes[bucket / 16] & ~(UINT64_MAX << (bucket % 16 * 4)));
  for (std::size_t i = 0; i < bucket / 16; ++i) before += sum_of_nibbles(sizes[i]);
  auto at = entries.begin() + static_cast<std::ptrdiff_t>(before);
  for (std::size_t left = size_of(bucket); left > 0; --left, ++at) {
    if (at->tag == tag) return {at, true};
  }
  return {at, false};
}

DigestCache::Address DigestCache::address_of(const KeyView& key) const {
  const std::uint64_t bits = hash64(key.key, key.token + key.keyspace) >> (48 - bits_);
  return {bits >> 16, static_cast<std::uint8_t>(bits >> 8), static_cast<std::uint8_t>(bits)};
}

Stored DigestCache::find(const KeyView& key) const {
  const auto [number, bucket, tag] = address_of(key);
  if (!lists_[number]) return {};
  const auto [at, is_there] = lists_[number]->find(bucket, tag);
  if (!is_there) return {};
  return {at->digest - key.keyspace, middle_of_class(at->size_class)};
}

void DigestCache::add(const KeyView& key, Stored stored) {
  if (max_bytes_ < kEntryBytes) return;
  const auto [number, bucket, tag] = address_of(key);
  std::unique_ptr<List>& list = lists_[number];
  if (!list) list = std::make_unique<List>();
  const Entry entry{tag, size_class_of(stored.bytes), stored.digest + key.keyspace};
  const auto [at, is_there] = list->find(bucket, tag);
  if (is_there) *at = entry;
  if (is_there || list->size_of(bucket) == kMaxBucketSize) return;
  list->entries.insert(at, entry);
  list->resize(bucket, 1);
  ++size_;
  while (bytes() > max_bytes_) thin_out(lists_[next_thinned_++ % lists_.size()]);
}

void DigestCache::erase(const KeyView& key) {
  if (is_empty()) return;
  const auto [number, bucket, tag] = address_of(key);
  std::unique_ptr<List>& list = lists_[number];
  if (!list) return;
  const auto [at, is_there] = list->find(bucket, tag);
  if (!is_there) return;
  list->entries.erase(at);
  list->resize(bucket, -1);
  --size_;
  if (list->entries.empty()) list.reset();
}

// Every eighth entry goes. A digest serves as the random number that says which.
void DigestCache::thin_out(std::unique_ptr<List>& list) {
  if (!list) return;
  std::deque<Entry>& entries = list->entries;
  const std::size_t step = std::min<std::size_t>(8, entries.size());
  std::size_t count = entries[entries.size() / 2].digest % step;
  auto from = entries.begin(), to = from;
  for (std::size_t bucket = 0; from != entries.end(); ++bucket) {
    for (std::size_t left = list->size_of(bucket); left > 0; --left, ++from) {
      if (count++ % step != 0) {
        *to++ = *from;
      } else {
        list->resize(bucket, -1);
        --size_;
      }
    }
  }
  entries.erase(to, from);
  if (entries.empty()) list.reset();
}

}  // namespace parley::storage
