#include "storage/memtable/digest_cache.h"

#include <algorithm>

namespace parley::storage {
namespace {

constexpr std::uint64_t kListBytes = 8_KiB;  // a full cache has lists of up to this size
constexpr int kBitsMost = 24;

// The first entry whose tag is not less. Tags are hashes, so a guess is about ten entries off.
auto place_of(auto& list, std::uint16_t tag) {
  auto at = list.begin() + static_cast<std::ptrdiff_t>(list.size() * tag >> 16);
  while (at != list.begin() && std::prev(at)->tag >= tag) --at;
  while (at != list.end() && at->tag < tag) ++at;
  return at;
}

}  // namespace

DigestCache::DigestCache(std::uint64_t bytes_most) : bytes_most_(bytes_most) {
  while (kListBytes << bits_ < bytes_most && bits_ < kBitsMost) ++bits_;
  lists_.resize(std::size_t{1} << bits_);
}

std::uint64_t DigestCache::find(const KeyView& key) const {
  const std::optional<List>& list = lists_[list_of(key.token)];
  if (!list) return 0;
  const std::uint16_t tag = tag_of(key.token);
  const auto at = place_of(*list, tag);
  return at != list->end() && at->tag == tag ? at->digest - key.keyspace : 0;
}

void DigestCache::add(const KeyView& key, std::uint64_t digest) {
  if (bytes_most_ < kEntryBytes) return;
  std::optional<List>& list = lists_[list_of(key.token)];
  if (!list) list.emplace();
  const Entry entry{tag_of(key.token), digest + key.keyspace};
  // During a start, nearly each one comes at one of the ends.
  if (list->empty() || list->back().tag < entry.tag) {
    list->push_back(entry);
  } else if (list->front().tag > entry.tag) {
    list->push_front(entry);
  } else if (const auto at = place_of(*list, entry.tag); at->tag != entry.tag) {
    list->insert(at, entry);
  } else {
    at->digest = entry.digest;
    return;
  }
  ++size_;
  while (bytes() > bytes_most_) thin_out(lists_[next_thinned_++ % lists_.size()]);
}

void DigestCache::erase(Token token) {
  if (is_empty()) return;
  std::optional<List>& list = lists_[list_of(token)];
  if (!list) return;
  const auto at = place_of(*list, tag_of(token));
  if (at == list->end() || at->tag != tag_of(token)) return;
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
