#include "runtime/shared_cache.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>

#include "base/hash.h"

namespace parley::runtime {

// The file begins with this, and zeros are an empty index. The values follow.
struct SharedCache::Index {
  using Word = std::atomic<std::uint64_t>;
  static_assert(Word::is_always_lock_free);
  struct Entry {
    Word key_hash, offset, size, checksum;
  };
  Word generation, entries_written, bytes_written;
  std::array<Entry, kMaxEntries> entries;
};

Result<Descriptor> SharedCache::create_file() {
  Descriptor file(::memfd_create("parleyd-cache", 0));
  if (!file || ::ftruncate(file.get(), sizeof(Index)) != 0)
    return Error{ErrorCode::Internal, std::string("cannot share memory: ") + std::strerror(errno)};
  return file;
}

std::unique_ptr<SharedCache> SharedCache::open(int file) {
  void* index = ::mmap(nullptr, sizeof(Index), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (index == MAP_FAILED) return nullptr;
  return std::unique_ptr<SharedCache>(new SharedCache(file, *static_cast<Index*>(index)));
}

SharedCache::~SharedCache() { ::munmap(&index_, sizeof(Index)); }

// A value at the end of the ring reaches beyond it, and so stays in one piece.
void SharedCache::put(ByteView key, ByteView value) {
  if (value.size() > kMaxValueBytes) return;
  const auto offset = sizeof(Index) + index_.bytes_written.fetch_add(value.size()) % kMaxBytes;
  if (::pwrite(file_, value.data(), value.size(), static_cast<off_t>(offset)) < 0) return;
  const std::uint64_t key_hash = hash64(key, generation());
  Index::Entry& entry = index_.entries[index_.entries_written++ % kMaxEntries];
  entry.offset = offset;
  entry.size = value.size();
  entry.checksum = hash64(Bytes(key).append(value));
  entry.key_hash = key_hash;
}

std::optional<Bytes> SharedCache::get(ByteView key) const {
  const std::uint64_t key_hash = hash64(key, generation()), end = index_.entries_written;
  for (std::uint64_t age = 1; age <= std::min<std::uint64_t>(end, kMaxEntries); ++age) {
    const Index::Entry& entry = index_.entries[(end - age) % kMaxEntries];
    if (entry.key_hash != key_hash) continue;
    Bytes value(entry.size, '\0');
    if (::pread(file_, value.data(), value.size(), static_cast<off_t>(entry.offset)) < 0) break;
    if (hash64(Bytes(key).append(value)) == entry.checksum) return value;
    break;  // it was overwritten, and so were older ones
  }
  return std::nullopt;
}

void SharedCache::clear() { ++index_.generation; }

std::uint64_t SharedCache::generation() const { return index_.generation; }

}  // namespace parley::runtime
