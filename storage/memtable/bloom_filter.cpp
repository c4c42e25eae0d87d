#include "storage/memtable/bloom_filter.h"

#include <algorithm>

namespace parley::storage {
namespace {

constexpr std::size_t kLineKeys = 42;  // 12 bits each
constexpr std::size_t kFirstLines = 16;
constexpr std::size_t kClearedLines = 2048;  // at a time
constexpr int kBits = 6;

// Tokens may be alike in their upper bits, as far as this node owns them.
std::uint64_t mixed(Token token) {
  token = (token ^ token >> 32) * 0x9e3779b97f4a7c15ULL;
  return token ^ token >> 29;
}

std::size_t line_of(std::uint64_t hash, std::size_t lines) {
  return static_cast<std::size_t>((hash >> 32) * lines >> 32);
}

// Calls `see(word, mask)` for each bit of the key, nine bits of the hash at a time.
template <typename See>
bool all_bits(std::uint64_t hash, const See& see) {
  std::uint64_t rest = hash * 0xd6e8feb86659fd93ULL;
  for (int i = 0; i < kBits; ++i, rest >>= 9) {
    if (!see(rest >> 6 & 7, std::uint64_t{1} << (rest & 63))) return false;
  }
  return true;
}

}  // namespace

bool BloomFilter::reserve_some(std::uint64_t keys) {
  if (layers_.empty()) {
    lines_ = kFirstLines + keys / kLineKeys;
    layers_.push_back({{}, lines_ * kLineKeys});
    layers_.back().lines.reserve(lines_);
  }
  auto& lines = layers_.back().lines;
  lines.resize(std::min(lines_, lines.size() + kClearedLines));
  return lines.size() == lines_;
}

void BloomFilter::add(Token token) {
  ++size_;
  if (newest_) set_bits(*newest_);
  newest_ = token;
  if (layers_.empty()) return;
  const auto& lines = layers_.back().lines;
  __builtin_prefetch(&lines[line_of(mixed(token), lines.size())]);
}

void BloomFilter::set_bits(Token token) {
  if (layers_.empty() || layers_.back().left == 0) {
    const std::size_t lines = kFirstLines + lines_;
    lines_ += lines;
    layers_.push_back({std::vector<Line>(lines), lines * kLineKeys});
  }
  Layer& layer = layers_.back();
  --layer.left;
  const std::uint64_t hash = mixed(token);
  Line& line = layer.lines[line_of(hash, layer.lines.size())];
  all_bits(hash, [&](std::uint64_t word, std::uint64_t mask) {
    line[word] |= mask;
    return true;
  });
}

bool BloomFilter::may_hold(Token token) const {
  if (newest_ == token) return true;
  const std::uint64_t hash = mixed(token);
  return std::any_of(layers_.rbegin(), layers_.rend(), [&](const Layer& layer) {
    const Line& line = layer.lines[line_of(hash, layer.lines.size())];
    return all_bits(
        hash, [&](std::uint64_t word, std::uint64_t mask) { return (line[word] & mask) != 0; });
  });
}

}  // namespace parley::storage
