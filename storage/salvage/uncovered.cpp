#include "storage/salvage/uncovered.h"

#include <utility>

#include "base/codec.h"

namespace parley::storage {

void Uncovered::add(Token token) {
  prefixes_.insert(token >> shift_);
  while (prefixes_.size() > kMaxPrefixes) widen();
}

void Uncovered::add(const Uncovered& other) {
  ranges_ |= other.ranges_;
  while (shift_ < other.shift_) widen();
  for (const Token prefix : other.prefixes_) add(prefix << other.shift_);
}

void Uncovered::widen() {
  ++shift_;
  for (const Token prefix : std::exchange(prefixes_, {})) {
    prefixes_.insert(prefixes_.end(), prefix >> 1);
  }
}

bool Uncovered::touches(RangeNumber range) const {
  const auto first = prefixes_.lower_bound(first_token_of(range) >> shift_);
  return ranges_[range] || (first != prefixes_.end() && range_of(*first << shift_) == range);
}

Bytes Uncovered::encode() const {
  ByteWriter out;
  out.number(std::uint64_t{ranges_.to_ullong()});
  out.number(shift_);
  for (const Token prefix : prefixes_) out.number(prefix);
  return out.take();
}

std::optional<Uncovered> Uncovered::decode(ByteView bytes) {
  ByteReader in(bytes);
  Uncovered out;
  out.ranges_ = in.number<std::uint64_t>();
  out.shift_ = in.number<std::uint8_t>();
  while (in.ok() && in.left() > 0) out.prefixes_.insert(in.number<Token>());
  if (!in.complete() || out.shift_ > kRangeShift) return std::nullopt;
  return out;
}

}  // namespace parley::storage
