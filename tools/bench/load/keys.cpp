#include "tools/bench/load/keys.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <random>
#include <string>

#include "base/parse_number.h"

namespace parley::bench {
namespace {

constexpr std::size_t kPoolBytes = 64 * 1024;
constexpr double kHotShare = 0.9;
constexpr double kZipfUsual = 0.99;

// A one-to-one mapping (the last step of splitmix64): different numbers give different words.
std::uint64_t mix(std::uint64_t word) {
  word = (word ^ word >> 30) * 0xbf58476d1ce4e5b9ULL;
  word = (word ^ word >> 27) * 0x94d049bb133111ebULL;
  return word ^ word >> 31;
}

Bytes random_bytes(std::size_t size, Random& random) {
  Bytes out(size + 8, '\0');
  for (std::size_t at = 0; at < size; at += 8) {
    const std::uint64_t word = random.next();
    std::memcpy(out.data() + at, &word, sizeof word);
  }
  return out;
}

}  // namespace

Random fresh_random() {
  std::random_device chance;
  return Random(std::uint64_t{chance()} << 32 | chance());
}

KeyBook::KeyBook(std::uint64_t keys, std::size_t key_size, std::size_t value_size, Random random)
    : seed_(random.next()),
      known_(keys),
      fresh_(keys),
      pool_(random_bytes(kPoolBytes + value_size, random)),
      name_(key_size, '.'),
      value_(value_size, '\0') {}

std::uint64_t KeyBook::word_of(std::uint64_t key) const { return mix(seed_ + key); }

ByteView KeyBook::name(std::uint64_t key) {
  const std::uint64_t word = word_of(key);
  for (unsigned i = 0; i < 16; ++i) name_[i] = "0123456789abcdef"[word >> (60 - 4 * i) & 15];
  return name_;
}

ByteView KeyBook::filling(std::uint64_t write) const {
  return ByteView(pool_).substr(mix(write) % kPoolBytes, value_.size() - kValueSizeLeast);
}

ByteView KeyBook::value(std::uint64_t key, std::uint64_t write) {
  const std::uint64_t word = word_of(key);
  std::memcpy(value_.data(), &write, sizeof write);
  std::memcpy(value_.data() + sizeof write, &word, sizeof word);
  const ByteView rest = filling(write);
  std::memcpy(value_.data() + kValueSizeLeast, rest.data(), rest.size());
  return value_;
}

std::optional<std::uint64_t> KeyBook::write_of(std::uint64_t key, ByteView value) const {
  if (value.size() != value_.size()) return std::nullopt;
  std::uint64_t write = 0, word = 0;
  std::memcpy(&write, value.data(), sizeof write);
  std::memcpy(&word, value.data() + sizeof write, sizeof word);
  const bool ours = word == word_of(key) && write <= writes_;
  if (!ours || value.substr(kValueSizeLeast) != filling(write)) return std::nullopt;
  return write;
}

Result<Draw> Draw::parse(std::string_view text, std::uint64_t keys) {
  const auto colon = std::min(text.find(':'), text.size());
  const std::string_view kind = text.substr(0, colon), rest = text.substr(colon);
  Draw out(keys);
  if (kind == "uniform" && rest.empty()) return out;
  if (kind == "zipf") {
    const auto theta = rest.empty() ? kZipfUsual : parse_number<double>(rest.substr(1)).value_or(0);
    if (theta > 0 && theta < 1) {
      out.prepare_zipf(theta);
      return out;
    }
  }
  if (kind == "hot" && !rest.empty()) {
    out.hot_ = parse_number<std::uint64_t>(rest.substr(1)).value_or(0);
    if (out.hot_ > 0 && out.hot_ <= keys) return out;
  }
  return Error{
      ErrorCode::InvalidArgument,
      "keys are drawn as uniform, zipf, zipf:THETA (between 0 and 1) or hot:KEYS (at most " +
          std::to_string(keys) + "), not as '" + std::string(text) + "'"};
}

// Gray et al., "Quickly generating billion-record synthetic databases" (SIGMOD 1994).
void Draw::prepare_zipf(double theta) {
  theta_ = theta;
  for (std::uint64_t i = 1; i <= keys_; ++i) zeta_ += std::pow(static_cast<double>(i), -theta);
  const double of_two = 1 + std::pow(2.0, -theta);
  eta_ = (1 - std::pow(2 / static_cast<double>(keys_), 1 - theta)) / (1 - of_two / zeta_);
}

std::uint64_t Draw::next(Random& random) const {
  if (hot_ > 0) return random.below(random.unit() < kHotShare ? hot_ : keys_);
  if (theta_ == 0) return random.below(keys_);
  const double at = random.unit(), scaled = at * zeta_;
  if (scaled < 1 || keys_ < 3) return scaled < 1 ? 0 : keys_ - 1;
  if (scaled < 1 + std::pow(2.0, -theta_)) return 1;
  const double rank = static_cast<double>(keys_) * std::pow(eta_ * at - eta_ + 1, 1 / (1 - theta_));
  return std::min(static_cast<std::uint64_t>(rank), keys_ - 1);
}

}  // namespace parley::bench
