// `new` takes a block from tcmalloc, and prefetches the block of this size that it will take next.
// Without that, waiting for blocks that the processor's caches have lost is up to a tenth of a
// request's time. Linked into parleyd only, and only together with tcmalloc.
#include <gperftools/tcmalloc.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>

#include "base/prefetch.h"

void* operator new(std::size_t bytes) {
  constexpr std::size_t kSmall = 2 * parley::kCacheLineBytes;
  void* const block = tc_new(bytes);
  if (bytes < sizeof(std::uintptr_t)) return block;
  // Free blocks are linked by their first word, which tcmalloc leaves as it is. If another version
  // does not, the prefetch is in vain.
  const std::uintptr_t next = parley::possible_address(block);
  const std::size_t last = std::min(bytes, kSmall) - 1;
  // The same steps for every size, since a loop's end could not be predicted.
  parley::prefetch(next);
  parley::prefetch(next + last / 2);
  parley::prefetch(next + last);
  return block;
}

// The matching forms must use tcmalloc too. Otherwise an allocator in LD_PRELOAD would provide
// them, and be handed blocks that are not its own.
void* operator new(std::size_t bytes, const std::nothrow_t& tag) noexcept {
  return tc_new_nothrow(bytes, tag);
}
void operator delete(void* block) noexcept { tc_delete(block); }
void operator delete(void* block, std::size_t bytes) noexcept { tc_delete_sized(block, bytes); }
void operator delete(void* block, const std::nothrow_t& /*tag*/) noexcept { tc_delete(block); }
