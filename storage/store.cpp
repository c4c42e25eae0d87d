#include "storage/store.h"

#include <array>

#include "base/hash.h"

namespace parley::storage {

std::uint64_t record_digest(ByteView key, ByteView value) {
  const std::uint64_t digest = hash64(value, hash64(key));
  return digest == 0 ? 1 : digest;
}

std::uint64_t slot_term(Token token, ByteView key, std::uint64_t digest) {
  // Observers cannot tell a missing record from a damaged one (both are 0), so both must add
  // nothing; a damaged record then differs from the sound one that peers have.
  if (digest == 0) return 0;
  const std::array<std::uint64_t, 2> seed{token, digest};
  return hash64({reinterpret_cast<const char*>(seed.data()), sizeof seed}, hash64(key));
}

KeyInterval KeyInterval::of_tokens(KeyspaceNumber keyspace, Token first, Token last) {
  if (last == UINT64_MAX) return {{keyspace, first, {}}, std::nullopt};
  return {{keyspace, first, {}}, RecordKey{keyspace, last + 1, {}}};
}

KeyInterval KeyInterval::of_slot(KeyspaceNumber keyspace, Slot slot) {
  const Token first = static_cast<Token>(slot) << 48;
  return of_tokens(keyspace, first, first | UINT64_MAX >> 16);
}

}  // namespace parley::storage
