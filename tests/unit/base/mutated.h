// Inputs that are almost right, for seeded fuzzing.
#pragma once

#include <cstdlib>

#include "base/bytes.h"
#include "base/random.h"

namespace parley::fake {

// For a cheap parser; a test whose runs cost more takes a fraction.
inline std::uint64_t fuzz_runs() {
  const char* many = std::getenv("PARLEY_FUZZ_RUNS");
  return many == nullptr ? 20'000 : std::strtoull(many, nullptr, 10);
}

// With one or more changes, most of which keep the length. It is neither `sound` nor empty.
inline Bytes mutated(const Bytes& sound, Random& random) {
  constexpr ByteView kTelling{"\0\1\x7f\xff\r\n :*$%-9", 13};
  Bytes out = sound;
  while (out == sound || random.below(2) == 0) {
    const auto at = random.below(out.size()), length = 1 + random.below(16);
    switch (random.below(8)) {
      case 0: out.erase(at + 1, length); break;
      case 1: out.insert(at, sound, random.below(sound.size()), length); break;
      case 2: out[at] = static_cast<char>(random.below(256)); break;
      case 3:
      case 4: out[at] = kTelling[random.below(kTelling.size())]; break;
      default: out[at] = static_cast<char>(out[at] ^ (1 << random.below(8)));
    }
  }
  return out;
}

}  // namespace parley::fake
