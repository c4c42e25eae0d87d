#include "storage/run/segment_index.h"

#include "base/hash.h"
#include "storage/run/varint.h"

namespace parley::storage {
namespace {

// All bits of a key lie in one line. These numbers give 0.3 % false hits.
constexpr std::size_t kFilterLineBytes = 64, kFilterBitsPerKey = 13, kFilterProbes = 8;
constexpr std::size_t kFrontBytes = sizeof(SoughtKey::front);

template <typename Visit>
bool all_filter_bits(std::uint64_t hash, std::size_t filter_bytes, const Visit& visit) {
  const std::size_t line =
      ((hash >> 32) * (filter_bytes / kFilterLineBytes) >> 32) * kFilterLineBytes;
  auto bits = static_cast<std::uint32_t>(hash);
  for (std::size_t i = 0; i < kFilterProbes; ++i, bits *= 0x9e3779b9U) {
    if (!visit(line + (bits >> 26), static_cast<char>(1U << (bits >> 23 & 7)))) return false;
  }
  return true;
}

std::array<char, kFrontBytes> front_of(const KeyView& key) {
  std::array<char, kFrontBytes> front{};
  const std::uint32_t keyspace = __builtin_bswap32(key.keyspace);
  const std::uint64_t token = __builtin_bswap64(key.token);
  std::memcpy(front.data(), &keyspace, sizeof keyspace);
  std::memcpy(front.data() + sizeof keyspace, &token, sizeof token);
  return front;
}

// -1 behind the end.
int sort_key_byte(const SoughtKey& key, std::size_t at) {
  if (at >= kFrontBytes + key.key.key.size()) return -1;
  return static_cast<std::uint8_t>(at < kFrontBytes ? key.front[at]
                                                    : key.key.key[at - kFrontBytes]);
}

// Compares the sort key from `matched` on with `rest`, and adds the bytes that they share.
bool is_below_from(const SoughtKey& key, std::size_t& matched, ByteView rest) {
  for (const char byte : rest) {
    const int order = sort_key_byte(key, matched) - static_cast<std::uint8_t>(byte);
    if (order != 0) return order < 0;
    ++matched;
  }
  return false;
}

BlockPlace place_after(const BlockPlace& previous, VarintReader& in) {
  const std::uint64_t step = in.varint();
  BlockPlace place{previous.at + step / 2, step % 2 != 0};
  if (place.crosses_row) place.spill = in.number<std::uint8_t>();
  return place;
}

}  // namespace

SoughtKey::SoughtKey(const KeyView& its_key)
    : key(its_key), hash(filter_hash(key)), front(front_of(key)) {}

std::uint64_t filter_hash(const KeyView& key) { return hash64(key.key, key.token ^ key.keyspace); }

void assign_sort_key(Bytes& to, const KeyView& key) {
  to.assign(front_of(key).data(), kFrontBytes);
  to += key.key;
}

bool is_below(const SoughtKey& key, ByteView separator) {
  std::size_t matched = 0;
  return is_below_from(key, matched, separator);
}

RecordKey key_of_separator(ByteView separator) {
  Bytes whole(separator);
  whole.resize(std::max(whole.size(), kFrontBytes));
  ByteReader in(whole);
  return {__builtin_bswap32(in.number<std::uint32_t>()),
          __builtin_bswap64(in.number<std::uint64_t>()), whole.substr(kFrontBytes)};
}

SegmentIndex::SegmentIndex(ByteView stored) {
  VarintReader in(stored);
  filter_bytes_ = in.varint();
  bytes_ = in.raw(in.left());
  PARLEY_CHECK(filter_bytes_ >= kFilterLineBytes && filter_bytes_ < bytes_.size());
}

bool SegmentIndex::may_contain(std::uint64_t hash) const {
  return all_filter_bits(hash, filter_bytes_,
                         [this](std::size_t at, char bit) { return (bytes_[at] & bit) != 0; });
}

// A separator that shares more with the one before it than the key does is below the key too, and
// one that shares less is above it. So few are compared, and none is put together.
std::pair<BlockPlace, std::size_t> SegmentIndex::find(const SoughtKey& key) const {
  BlockPlace place;
  std::size_t passed = 0, matched = 0;
  for (VarintReader in(block_list()); in.has_more(); ++passed) {
    const std::size_t shared = in.varint();
    const ByteView rest = in.text();
    if (shared < matched || (shared == matched && is_below_from(key, matched, rest))) break;
    place = place_after(place, in);
  }
  PARLEY_CHECK(passed > 0);
  place.skips_spill = place.spill != 0 && place.spill != spill_tag(key.hash);
  return {place, passed - 1};
}

std::vector<BlockPlace> SegmentIndex::blocks() const {
  std::vector<BlockPlace> places;
  for (VarintReader in(block_list()); in.has_more();) {
    in.varint();
    in.text();
    places.push_back(place_after(places.empty() ? BlockPlace() : places.back(), in));
  }
  return places;
}

std::vector<Bytes> SegmentIndex::separators() const {
  std::vector<Bytes> all;
  Bytes separator;
  for (VarintReader in(block_list()); in.has_more(); place_after({}, in)) {
    in.front_coded(separator);
    all.push_back(separator);
  }
  return all;
}

void SegmentIndexBuilder::add_block(ByteView separator, const BlockPlace& place) {
  put_front_coded(blocks_, separator_, separator);
  separator_ = separator;
  put_varint(blocks_, (place.at - std::exchange(at_, place.at)) * 2 + place.crosses_row);
  if (place.crosses_row) put_fixed(blocks_, place.spill);
}

Bytes SegmentIndexBuilder::take() {
  Bytes filter((hashes_.size() * kFilterBitsPerKey / 8 / kFilterLineBytes + 1) * kFilterLineBytes,
               '\0');
  for (const std::uint64_t hash : hashes_) {
    all_filter_bits(hash, filter.size(), [bytes = filter.data()](std::size_t at, char bit) {
      bytes[at] = static_cast<char>(bytes[at] | bit);
      return true;
    });
  }
  Bytes out;
  put_text(out, filter);
  out += blocks_;
  *this = {};
  return out;
}

}  // namespace parley::storage
