#include "tools/cli/backup/intervals.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/text.h"

namespace parley::cli::backup {
namespace {

// A slot with fewer is read about as fast as it is compared.
constexpr std::size_t kMinIntervals = 4;
constexpr std::uint8_t kHasSum = 1, kHasKey = 2;
static_assert(IntervalCutter::kRecords * 3 / 2 <= UINT8_MAX, "counts are stored in one byte");

}  // namespace

SavedSlot& SavedSlot::operator+=(const SavedSlot& other) {
  has_sum = has_sum && other.has_sum;
  sum = has_sum ? sum + other.sum : 0;
  keys += other.keys;
  fences += other.fences;
  return *this;
}

SavedSlot total_of(IntervalSpan intervals) {
  SavedSlot total;
  for (const SavedInterval& one : intervals) total += one.saved;
  return total;
}

client::KeyInterval keys_of(const Intervals& all, std::size_t first, std::size_t end) {
  return {all[first].after,
          end < all.size() ? all[end].after : start_of_slot(all.back().slot() + 1U)};
}

std::size_t end_of_slot(const Intervals& all, std::size_t first) {
  std::size_t end = first;
  while (end < all.size() && all[end].slot() == all[first].slot()) ++end;
  return end;
}

// In base64url, for each: flags u8, token u64, the sized key if any, sum u64, keys u8, fences u8.
Bytes encode_intervals(IntervalSpan slot) {
  if (slot.size() < kMinIntervals ||
      std::ranges::none_of(slot, &SavedSlot::has_sum, &SavedInterval::saved))
    return {};
  ByteWriter out;
  for (const SavedInterval& one : slot) {
    // An empty interval joins the one before it.
    if (one.saved == SavedSlot{} && &one != slot.data()) continue;
    const bool has_key = !one.after.key.empty();
    out.number(
        static_cast<std::uint8_t>((one.saved.has_sum ? kHasSum : 0) | (has_key ? kHasKey : 0)));
    out.number(one.after.token);
    if (has_key) out.sized(one.after.key);
    out.number(one.saved.sum);
    out.number(static_cast<std::uint8_t>(one.saved.keys));
    out.number(static_cast<std::uint8_t>(one.saved.fences));
  }
  return to_base64url(out.bytes()) + "\n";
}

Intervals decode_intervals(ByteView line) {
  const auto bytes = from_base64url(line.substr(0, line.size() - 1));
  if (!bytes) return {};
  Intervals out;
  for (ByteReader in(*bytes); in.left() > 0;) {
    const auto flags = in.number<std::uint8_t>();
    client::KeyBound after{in.number<Token>(),
                           (flags & kHasKey) != 0 ? Bytes(in.sized()) : Bytes()};
    const SavedSlot saved{in.number<std::uint64_t>(), in.number<std::uint8_t>(),
                          (flags & kHasSum) != 0, in.number<std::uint8_t>()};
    if (!in.ok() || (!out.empty() && after <= out.back().after)) return {};
    out.push_back({std::move(after), saved, false, true});
  }
  return out;
}

IntervalCutter::IntervalCutter(const client::KeyInterval& keys, Intervals& out)
    : out_(out), last_slot_(slot_of(keys.last_token())) {
  begin(keys.after);
}

void IntervalCutter::begin(client::KeyBound after) {
  out_.push_back({std::move(after)});
  records_ = bytes_ = 0;
}

void IntervalCutter::add(const client::KeyBound& key, const SavedSlot& record, std::size_t bytes) {
  if (slot_of(key.token) != out_.back().slot()) advance_to(slot_of(key.token));
  if (records_ >= kRecords || bytes_ >= kBytes) {
    begin(key.token == last_key_.token ? last_key_ : client::KeyBound{key.token});
    follows_cut_ = true;
  }
  out_.back().saved += record;
  ++records_;
  bytes_ += bytes;
  last_key_ = key;
}

// A short rest joins the interval before it, or each new key would split one off.
void IntervalCutter::advance_to(Slot slot) {
  if (std::exchange(follows_cut_, false) && records_ < kRecords / 2 && bytes_ < kBytes / 2) {
    out_[out_.size() - 2].saved += out_.back().saved;
    out_.pop_back();
  }
  while (out_.back().slot() < slot) begin(start_of_slot(out_.back().slot() + 1U));
}

void IntervalCutter::finish() { advance_to(last_slot_); }

}  // namespace parley::cli::backup
