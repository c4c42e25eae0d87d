#include "replication/version/cleared.h"

#include <algorithm>
#include <iterator>

#include "base/codec.h"
#include "base/hash.h"
#include "base/items.h"

namespace parley::replication {
namespace {

// An item holds 64 KiB, so a full one is continued under the next tag. The tags up to 255 hold more
// than the largest token, and than an update takes.
constexpr unsigned kClearedTag = 161, kLastTag = 255;
constexpr std::size_t kMaxItemBytes = UINT16_MAX;
constexpr std::size_t kClearedEntryBytes = 32;

template <typename Visit>
void for_each_cleared_part(ByteView items, const Visit& visit) {
  for (unsigned tag = kClearedTag; tag <= kLastTag; ++tag) {
    const ByteView part = find_item(items, static_cast<std::uint8_t>(tag));
    if (!part.empty()) visit(static_cast<std::uint8_t>(tag), part);
    if (part.size() < kMaxItemBytes) return;
  }
}

}  // namespace

std::uint64_t Cleared::name_of(const Actor& actor) {
  return hash64(actor.storage.view(), actor.epoch);
}

std::uint64_t Cleared::name_of(const Actor& actor, ByteView field) {
  return hash64(field, name_of(actor));
}

std::uint64_t Cleared::name_of(const Dot& put) {
  return hash64(put.actor.storage.view(), name_of(put.actor) + put.counter);
}

Cleared::Cleared(std::vector<Entry> entries) : entries_(std::move(entries)) {
  std::ranges::sort(entries_);
  keep_greatest();
}

Cleared::Cleared(const Sibling& sibling) {
  Bytes bytes;
  for_each_cleared_part(sibling.items, [&bytes](std::uint8_t, ByteView part) { bytes += part; });
  if (auto item = decode(bytes)) *this = std::move(*item);
}

Cleared::Cleared(const VersionSet& set) {
  std::vector<Entry> all;
  for (const Sibling& one : set.siblings()) {
    if (has_cleared_item(one)) std::ranges::copy(Cleared(one).entries_, std::back_inserter(all));
  }
  *this = Cleared(std::move(all));
}

void Cleared::keep_greatest() {
  const auto kept = std::unique(entries_.rbegin(), entries_.rend(),
                                [](const Entry& a, const Entry& b) { return a.name == b.name; });
  entries_.erase(entries_.begin(), kept.base());
}

const Cleared::Entry* Cleared::find(std::uint64_t name) const {
  const auto at = std::ranges::lower_bound(entries_, name, {}, &Entry::name);
  return at != entries_.end() && at->name == name ? &*at : nullptr;
}

bool Cleared::covers(const Cleared& other, WallTime from, WallTime to) const {
  return std::ranges::all_of(other.entries_, [&](const Entry& one) {
    const Entry* own = find(one.name);
    return one.date <= from || one.date > to || (own != nullptr && own->counter >= one.counter);
  });
}

void Cleared::merge(const Cleared& other) {
  std::vector<Entry> both;
  std::ranges::merge(entries_, other.entries_, std::back_inserter(both));
  entries_ = std::move(both);
  keep_greatest();
}

void Cleared::drop_until(WallTime horizon, std::vector<std::uint64_t> needed) {
  std::ranges::sort(needed);
  std::erase_if(entries_, [&](const Entry& one) {
    return one.date <= horizon && !std::ranges::binary_search(needed, one.name);
  });
}

void Cleared::store_in(Sibling& sibling, WallTime date) const {
  Cleared dated = *this;
  for (Entry& one : dated.entries_) {
    if (one.date == kUndated) one.date = date;
  }
  const Bytes bytes = dated.encode();
  sibling.items = without_cleared_item(sibling.items);
  ByteView rest = bytes;
  for (unsigned tag = kClearedTag; tag <= kLastTag && !rest.empty(); ++tag) {
    const ByteView part = rest.substr(0, kMaxItemBytes);
    sibling.items = with_item(sibling.items, static_cast<std::uint8_t>(tag), part);
    rest.remove_prefix(part.size());
  }
}

Bytes Cleared::encode() const {
  ByteWriter out(entries_.size() * kClearedEntryBytes);
  for (const Entry& one : entries_) {
    out.number(one.name);
    out.number(one.counter);
    out.number(static_cast<std::uint64_t>(one.sum));
    out.number(static_cast<std::uint64_t>(one.date.millis));
  }
  return out.take();
}

std::optional<Cleared> Cleared::decode(ByteView bytes) {
  if (bytes.size() % kClearedEntryBytes != 0) return std::nullopt;
  std::vector<Entry> entries(bytes.size() / kClearedEntryBytes);
  ByteReader in(bytes);
  const auto next = [&in] { return in.number<std::uint64_t>(); };
  for (Entry& one : entries)
    one = {next(), next(), static_cast<std::int64_t>(next()), {static_cast<std::int64_t>(next())}};
  return Cleared(std::move(entries));
}

ClearedPtr to_pointer(Cleared cleared) {
  return cleared.empty() ? nullptr : std::make_shared<const Cleared>(std::move(cleared));
}

bool has_cleared_item(const Sibling& sibling) {
  return sibling.items.size() > kClearedEntryBytes &&
         !find_item(sibling.items, kClearedTag).empty();
}

Bytes without_cleared_item(ByteView items) {
  Bytes rest(items);
  for_each_cleared_part(items,
                        [&rest](std::uint8_t tag, ByteView) { rest = with_item(rest, tag, {}); });
  return rest;
}

}  // namespace parley::replication
