// Asking for memory before it is needed. While a request waits for a peer or a disk, its objects
// drop out of the processor's caches. Fetching them again one after the other takes about as long
// as the request's work, but waits that begin together overlap.
//
// A prefetch is only a hint. It changes nothing but speed, and prefetch() takes any address, even
// one that is freed or was never valid.
#pragma once

#include <cstddef>
#include <cstdint>

namespace parley {

inline constexpr std::size_t kCacheLineBytes = 64;

inline void prefetch(std::uintptr_t address) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): it is not read
  __builtin_prefetch(reinterpret_cast<const void*>(address));
  asm volatile("");  // or g++ may drop a call of a function that only prefetches
}

inline void prefetch(const void* begin, std::size_t bytes) {
  const auto first = reinterpret_cast<std::uintptr_t>(begin);
  for (std::size_t at = 0; at < bytes; at += kCacheLineBytes) prefetch(first + at);
  prefetch(first + bytes - 1);
}

}  // namespace parley
