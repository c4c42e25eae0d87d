#include "api/rows/repeated_keys.h"

#include <utility>

#include "base/hash.h"

namespace parley::api {

std::size_t RepeatedKeys::add(std::size_t line, ByteView key, const std::vector<Bytes>& values) {
  std::uint64_t values_hash = 0;
  for (const Bytes& value : values) values_hash += hash64(value);  // in any order
  if (newer_.size() == kRemembered) older_ = std::exchange(newer_, {});
  const std::uint64_t key_hash = hash64(key);
  newer_.insert(older_.extract(key_hash));
  Seen& seen = newer_[key_hash];
  if (seen.line == 0 || seen.values_hash != values_hash) seen = {values_hash, line, seen.line};
  return seen.other_line;
}

}  // namespace parley::api
