#include "storage/digest_cache.h"

#include <algorithm>

namespace parley::storage {
namespace {

constexpr std::uint64_t kListBytes = 2_KiB;  // a full cache has lists of up to this size
constexpr int kBitsMost = 24;
constexpr std::uint64_t kAllocationBytes = 16;
constexpr std::uint64_t kBytesLeast = 256;  // in less than that, nothing is kept

// What a list gets for so many entries. One that doubled would waste a quarter of the memory.
std::size_t room_for(std::size_t entries) { return entries + 2 + entries / 16; }

}  // namespace

DigestCache::DigestCache(std::uint64_t bytes_most) : bytes_most_(bytes_most) {
  while (kListBytes << bits_ < bytes_most && bits_ < kBitsMost) ++bits_;
  lists_.resize(std::size_t{1} << bits_);
}

// Of the first entry whose tag is not less. Tags are hashes, so a guess is only a few entries off.
std::size_t DigestCache::place_of(const List& list, std::uint16_t tag) {
  std::size_t at = list.size() * tag >> 16;
  while (at > 0 && list[at - 1].tag >= tag) --at;
  while (at < list.size() && list[at].tag < tag) ++at;
  return at;
}

std::uint64_t DigestCache::find(const KeyView& key) const {
  if (is_empty()) return 0;
  const List& list = lists_[list_of(key.token)];
  const std::uint16_t tag = tag_of(key.token);
  const std::size_t at = place_of(list, tag);
  return at < list.size() && list[at].tag == tag ? list[at].digest - key.keyspace : 0;
}

void DigestCache::add(const KeyView& key, std::uint64_t digest) {
  if (bytes_most_ < kBytesLeast) return;
  List& list = lists_[list_of(key.token)];
  const Entry entry{tag_of(key.token), digest + key.keyspace};
  const bool is_last = list.empty() || list.back().tag < entry.tag;  // as each is during a start
  const std::size_t at = is_last ? list.size() : place_of(list, entry.tag);
  if (!is_last && list[at].tag == entry.tag) {
    list[at] = entry;
    return;
  }
  if (list.size() == list.capacity()) resize(list, room_for(list.size()));
  list.insert(list.begin() + static_cast<std::ptrdiff_t>(at), entry);
  ++size_;
  while (bytes_ > bytes_most_) thin_out(lists_[next_thinned_++ % lists_.size()]);
}

void DigestCache::erase(Token token) {
  if (is_empty()) return;
  List& list = lists_[list_of(token)];
  const std::size_t at = place_of(list, tag_of(token));
  if (at == list.size() || list[at].tag != tag_of(token)) return;
  list.erase(list.begin() + static_cast<std::ptrdiff_t>(at));
  --size_;
  if (list.empty() || list.capacity() > room_for(room_for(list.size()))) resize(list, list.size());
}

// Every eighth entry goes. A digest serves as the random number that says which.
void DigestCache::thin_out(List& list) {
  if (list.empty()) return;
  const std::size_t step = std::min<std::size_t>(8, list.size());
  std::size_t at = list[list.size() / 2].digest % step;
  size_ -= std::erase_if(list, [&](const Entry&) { return at++ % step == 0; });
  resize(list, list.size());
}

std::uint64_t DigestCache::bytes_of(const List& list) {
  return list.capacity() == 0 ? 0 : kAllocationBytes + list.capacity() * sizeof(Entry);
}

void DigestCache::resize(List& list, std::size_t capacity) {
  List fitted;
  fitted.reserve(capacity);
  fitted.assign(list.begin(), list.end());
  bytes_ += bytes_of(fitted) - bytes_of(list);
  list = std::move(fitted);
}

}  // namespace parley::storage
