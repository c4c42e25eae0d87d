// Keys with chosen tokens, so that a test can fill one slot as a billion keys would.
#pragma once

#include <bit>

#include "base/check.h"
#include "base/codec.h"
#include "ring/ring.h"

namespace parley::fake {

// XXH3 permutes the inputs of 8 bytes, and this undoes its steps.
inline Bytes key_of_token(Token token) {
  constexpr std::uint64_t kFactor = 0x9fb21c651e98df25,
                          kSecret = 0x1cad21f72c81017c ^ 0xdb979083e96dd4de;
  std::uint64_t inverse = kFactor;
  for (int i = 0; i < 5; ++i) inverse *= 2 - kFactor * inverse;
  std::uint64_t bits = (token ^ token >> 28 ^ token >> 56) * inverse;
  bits = (bits ^ ((bits >> 35) + 8)) * inverse;
  for (int i = 0; i < 6; ++i) bits ^= std::rotl(bits, 49 << i) ^ std::rotl(bits, 24 << i);
  ByteWriter key;
  key.number(std::rotl(bits ^ kSecret, 32));
  PARLEY_CHECK(kWholeKeys.token_of(key.bytes()) == token);
  return key.take();
}

// The keys of a slot are in the order of their numbers, which are below 65,536.
inline Bytes key_in_slot(std::uint64_t slot, std::uint64_t number) {
  return key_of_token(slot << 48 | number << 32);
}

}  // namespace parley::fake
