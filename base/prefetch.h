// Asking for memory before it is needed. While a request waits for a peer or a disk, its objects
// drop out of the processor's caches. Fetching them again one after the other takes about as long
// as the request's work, but waits that begin together overlap.
//
// A prefetch is only a hint. It changes nothing but speed, and prefetch() takes any address, even
// one that is freed or was never valid.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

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

// The word in memory at `place`, which need not be initialised. It is good only for a prefetch.
inline std::uintptr_t possible_address(const void* place) {
  std::uintptr_t word = 0;
  std::memcpy(&word, place, sizeof word);
  asm("" : "+r"(word));  // hides from the optimiser that it may be uninitialised
  return word;
}

// Asks for the first bytes of whatever the strings, vectors, callbacks and pointers of an object
// lead to. A callback does not tell where it keeps its captures, so every word that is near the
// object's own address counts as a pointer. That suits objects on the heap.
//
// The object itself is read: it must be alive, and no other thread may be changing it.
template <typename T>
void prefetch_parts(const T& object) {
  constexpr std::uintptr_t kNear = std::uintptr_t{1} << (sizeof(void*) > 4 ? 34 : 30);
  const auto* const bytes = reinterpret_cast<const char*>(std::addressof(object));
  const auto own = reinterpret_cast<std::uintptr_t>(bytes);
  if constexpr (sizeof(T) > kCacheLineBytes) prefetch(bytes, sizeof(T));
  for (std::size_t at = 0; at + sizeof own <= sizeof(T); at += sizeof own) {
    const std::uintptr_t word = possible_address(bytes + at);
    // Other words are left out: an unmapped address costs a walk through the page tables.
    const std::uintptr_t wanted = word - own + kNear < 2 * kNear ? word : own;
    prefetch(wanted);
    prefetch(wanted + kCacheLineBytes);
  }
}

}  // namespace parley
