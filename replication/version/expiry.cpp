#include "replication/version/expiry.h"

#include <algorithm>
#include <map>

#include "base/codec.h"
#include "replication/version/crdt.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/purgeable.h"
#include "replication/version/retry_log.h"
#include "replication/version/sent_write.h"

namespace parley::replication {
namespace {

constexpr ByteView kExpiryHeader{"\x01\x10\x00", 3};  // the tag, and the length of 16 bytes
constexpr std::size_t kExpiryItemBytes = kExpiryHeader.size() + 16;

}  // namespace

ExpiryItem expiry_item(const Sibling& sibling) {
  if (!sibling.items.starts_with(kExpiryHeader)) return {};
  ByteReader in(ByteView(sibling.items).substr(kExpiryHeader.size()));
  return {in.number<Stamp>(), {static_cast<std::int64_t>(in.number<std::uint64_t>())}};
}

ByteView items_after_expiry(const Sibling& sibling) {
  const ByteView items = sibling.items;
  return items.starts_with(kExpiryHeader) ? items.substr(kExpiryItemBytes) : items;
}

void set_expiry_item(Sibling& sibling, const ExpiryItem& item) {
  ByteWriter out(kExpiryItemBytes);
  out.raw(kExpiryHeader);
  out.number(item.touched);
  out.number(static_cast<std::uint64_t>(item.expires.millis));
  out.raw(items_after_expiry(sibling));
  sibling.items = out.take();
}

WallTime expiry_time(const Expiry& expiry, WallTime now) {
  if (expiry.is_never()) return kNoExpiry;
  const WallTime time{expiry.millis + (expiry.kind == Expiry::Kind::After ? now.millis : 0)};
  return time <= now ? WallTime{1} : time;
}

bool is_live(const Sibling& sibling, WallTime now) {
  if (sibling.tombstone || sibling.items.empty()) return !sibling.tombstone;
  return !has_passed(expiry_item(sibling).expires, now) && !is_swept(sibling);
}

bool has_expiry(const VersionSet& set) {
  return std::ranges::any_of(
      set.siblings(), [](const Sibling& one) { return expiry_item(one).expires != kNoExpiry; });
}

WallTime first_expiry(const VersionSet& set) {
  WallTime first = kNoExpiry;
  for (const Sibling& sibling : set.siblings()) {
    if (sibling.items.empty() || sibling.tombstone || is_swept(sibling)) continue;
    const WallTime expires = expiry_item(sibling).expires;
    if (first == kNoExpiry || has_passed(expires, first)) first = expires;
  }
  return first;
}

WallTime last_expiry(const VersionSet& set) {
  WallTime last = kNoExpiry;
  for (const Sibling& sibling : set.siblings()) {
    if (sibling.tombstone || is_swept(sibling)) continue;
    const WallTime expires = expiry_item(sibling).expires;
    if (expires == kNoExpiry) return kNoExpiry;
    last = std::max(last, expires);
  }
  return last;
}

std::vector<Sibling> live_siblings(const VersionSet& set, WallTime now) {
  std::vector<Sibling> out;
  std::map<ShownWrite, std::size_t> places;
  for (const Sibling& sibling : set.siblings()) {
    if (!is_live(sibling, now)) continue;
    const auto [place, is_first] = places.emplace(shown_write(sibling), out.size());
    if (is_first || sibling.op.is_nil()) {
      out.push_back(sibling);
      continue;
    }
    Sibling& shown = out[place->second];
    const WallTime expires = expiry_item(shown).expires;
    if (expires != kNoExpiry && is_live(sibling, expires)) shown.items = sibling.items;
  }
  join_crdts(out, set);
  return out;
}

void touch_values(VersionSet& set, WallTime expires, WallTime now, WallTime mark) {
  for (Sibling& sibling : set.siblings_to_edit()) {
    if (!is_live(sibling, now)) continue;
    // Whatever the clock says, the stamp is above the one that lengthen_values() gives.
    const Stamp stamp = next_stamp(after_mark(now, mark), expiry_item(sibling).touched | 1U);
    set_expiry_item(sibling, {stamp | 1U, expires});
  }
}

bool would_shorten(const VersionSet& set, WallTime expires, WallTime now) {
  constexpr std::int64_t kMaxClockLagMs = 5000;
  if (expires == kNoExpiry) return false;
  if (expires <= now) return true;
  const WallTime limit{expires.millis +
                       std::min(kMaxClockLagMs, (expires.millis - now.millis) / 2)};
  return std::ranges::any_of(set.siblings(),
                             [limit](const Sibling& one) { return is_live(one, limit); });
}

void lengthen_values(VersionSet& set, WallTime expires, WallTime now) {
  const RetryLog* log = set.context().retries();
  for (Sibling& sibling : set.siblings_to_edit()) {
    const ExpiryItem held = expiry_item(sibling);
    if (!is_live(sibling, now) || held.expires == kNoExpiry || has_passed(expires, held.expires))
      continue;
    // With a stamp, the generation would give its time to untouched ones that may live longer.
    const bool stays_untouched =
        is_crdt(sibling.type()) && held.touched == 0 && expires != kNoExpiry;
    // A late retry has a late stamp, which would outrank a touch of another attempt if it were odd.
    const bool is_retried = held.touched != 0 && log != nullptr &&
                            std::ranges::any_of(log->of(sibling), &LoggedAttempt::is_confirmed);
    set_expiry_item(sibling,
                    {stays_untouched || is_retried ? held.touched : held.touched | 1U, expires});
  }
}

bool outlives(const Sibling& sibling, DropTime time) {
  return is_live(sibling, time.until()) && purge_time(sibling) > time.mark();
}

std::size_t drop_expired_values(VersionSet& set, DropTime time) {
  std::size_t dropped = 0;
  if (set.serial() != nullptr) {
    SerialRecord record = *set.serial();
    dropped =
        drop_expired_values(record.proposal.set, time) + drop_expired_values(record.plain, time);
    record.drop_absorbed();
    set = VersionSet(std::move(record));
    return dropped;
  }
  for (Sibling& sibling : set.siblings_to_edit()) {
    if (sibling.tombstone || outlives(sibling, time) || is_swept(sibling)) continue;
    sweep_value(sibling);
    ++dropped;
  }
  return dropped;
}

}  // namespace parley::replication
