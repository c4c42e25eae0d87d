#include "replication/version/version.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/items.h"
#include "replication/version/batch_dot.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/expiry.h"
#include "replication/version/retry_log.h"
#include "replication/version/sent_write.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kTagIgnored = 128;  // from here on, for who does not know it

constexpr ByteView kTypeHeader{"\x02\x01\x00", 3};  // the tag, and the length of 1 byte

// One dot is one write, so equal dots differ only by touches and expiry (expiry.h). Damage that a
// checksum missed must still merge the same way everywhere, or replicas would differ for ever.
const Sibling& same_dot_winner(const Sibling& a, const Sibling& b) {
  const auto touch = [](const Sibling& s) {
    const ExpiryItem item = expiry_item(s);
    return std::tuple(item.touched, item.expires == kNoExpiry, item.expires);
  };
  if (touch(a) != touch(b)) return touch(a) < touch(b) ? b : a;
  const auto rank = [](const Sibling& s) { return std::tie(s.tombstone, s.op, s.value, s.items); };
  return rank(a) < rank(b) ? b : a;
}

Bytes digest_of(ByteView value) {
  ByteWriter out(sizeof(std::uint64_t));
  out.number(hash64(value));
  return out.take();
}

// A batch with a slow clock may replace a write that in turn has replaced an unfinished batch with
// a greater counter. Then each covers the other, and the slow one came last.
// Only wrong input makes other writes cover each other. One stays even then, since no decoder would
// take the set without it.
std::vector<Sibling> least_write(std::vector<Sibling> all, const std::vector<Sibling>& more) {
  all.insert(all.end(), more.begin(), more.end());
  if (all.empty()) return all;
  const auto rank = [](const Sibling& s) { return std::pair(s.dot.actor != batch_actor(), s.dot); };
  return {*std::ranges::min_element(all, {}, rank)};
}

const Sibling& last_writer(const Sibling& a, const Sibling& b, const RetryLog& log) {
  const auto when = [](const Sibling& s) { return std::tie(s.stamp, s.dot); };
  if (when(a) == when(b)) return same_dot_winner(a, b);
  const auto of_a = rank_of(log, a), of_b = rank_of(log, b);
  // Equal ranks are attempts of one write, and the lower one is the confirmed one, if either is.
  return (of_a == of_b ? when(b) < when(a) : of_a < of_b) ? b : a;
}

}  // namespace

bool Sibling::is_understood() const {
  if (items.empty()) return true;
  ByteView unknown = items_after_expiry(*this);
  if (type() != ValueType::String) unknown.remove_prefix(kTypeHeader.size() + 1);
  return unknown.empty() || first_tag(unknown) >= kTagIgnored;
}

ValueType Sibling::type() const {
  const ByteView rest = items_after_expiry(*this);
  if (!rest.starts_with(kTypeHeader)) return ValueType::String;
  const auto stored = static_cast<ValueType>(rest[kTypeHeader.size()]);
  return stored <= kMaxValueType ? stored : ValueType::String;
}

void Sibling::set_type(ValueType type) {
  if (type != ValueType::String) items.append(kTypeHeader).push_back(static_cast<char>(type));
}

Stamp next_stamp(WallTime wall, Stamp seen) {
  constexpr std::int64_t kMillisMost = static_cast<std::int64_t>(kStampMost >> 17);
  const auto millis = static_cast<Stamp>(std::clamp<std::int64_t>(wall.millis, 0, kMillisMost));
  return std::max(millis << 16, seen + 1);
}

std::string to_text(const Dot& dot) {
  constexpr std::size_t kNumberMost = 21;  // with its colon
  std::array<char, 32 + 2 * kNumberMost> text;
  char* end = write_hex(dot.actor.storage.view(), text.data());
  for (const std::uint64_t number : {dot.actor.epoch, dot.counter}) {
    *end++ = ':';
    end = std::to_chars(end, end + kNumberMost - 1, number).ptr;
  }
  return {text.data(), end};
}

VersionSet::VersionSet(SerialRecord record) : VersionSet(record.proposal.set) {
  if (!record.plain.empty()) merge(record.plain);
  serial_ = std::make_shared<const SerialRecord>(std::move(record));
}

bool VersionSet::operator==(const VersionSet& other) const {
  if (serial_ || other.serial_) return serial_ && other.serial_ && *serial_ == *other.serial_;
  return context_ == other.context_ && siblings_ == other.siblings_;
}

// These hold for all that decode() gives, and for whatever merges and writes make of that.
void VersionSet::check_invariants() const {
  const Dot* previous = nullptr;
  for (const Sibling& one : siblings_) {
    PARLEY_CHECK(one.dot.counter > 0 && context_.covers(one.dot));
    PARLEY_CHECK(previous == nullptr || *previous < one.dot);
    previous = &one.dot;
  }
}

// Live attempts collapse here, on the way to a reader, and never in merge(): a retry that was
// dropped in favour of a lesser dot would look superseded by everyone who has seen its dot,
// although nothing supersedes it once that lesser dot is itself replaced. Merge order would then
// decide what survives, so merge() would not be associative.
std::vector<Sibling> VersionSet::visible() const {
  if (siblings_.size() <= 1) return siblings_;
  std::vector<Sibling> out;
  std::set<ShownWrite> shown;
  for (const Sibling& sibling : siblings_) {  // by dot, so the first of a write has the least
    if (sibling.op.is_nil() || shown.insert(shown_write(sibling)).second) out.push_back(sibling);
  }
  return out;
}

std::size_t VersionSet::value_bytes() const {
  std::size_t sum = 0;
  for (const Sibling& sibling : siblings_) sum += sibling.value.size();
  return sum;
}

void VersionSet::write(const VersionVector& seen, Sibling sibling) {
  PARLEY_CHECK(sibling.dot.counter > 0 && !serial_);
  PARLEY_CHECK(!context_.covers(sibling.dot) && !seen.covers(sibling.dot));
  PARLEY_CHECK(sibling.stamp == 0 || sibling.stamp > stamp() ||
               (sibling.stamp == stamp() && sibling.dot > siblings_.front().dot));
  std::erase_if(siblings_,
                [&](const Sibling& held) { return sibling.stamp != 0 || seen.covers(held.dot); });
  context_.add(sibling.dot);
  const auto at =
      std::lower_bound(siblings_.begin(), siblings_.end(), sibling.dot,
                       [](const Sibling& held, const Dot& dot) { return held.dot < dot; });
  siblings_.insert(at, std::move(sibling));
  // Sound although `seen` may name writes that never came here: it is the context of whole sets,
  // so every write it covers was either shown to the client, who replaces it now, or had been
  // replaced before by a write that it covers too.
  merge_context(seen);
}

void VersionSet::remove(std::span<const Dot> dots) {
  for (const Dot& dot : dots)
    std::erase_if(siblings_, [&dot](const Sibling& held) { return held.dot == dot; });
}

void VersionSet::merge_context(const VersionVector& other) {
  context_.merge(other);
  if (other.retries() != nullptr) return merge_retries(*other.retries());
  if (context_.retries() != nullptr) merge_retries({});
}

void VersionSet::merge_retries(const RetryLog& more) {
  PARLEY_CHECK(!serial_);
  RetryLog log = more;
  if (context_.retries() != nullptr) log.merge(*context_.retries());
  if (stamp() == 0) drop_replaced_attempts(log, siblings_);
  share_expiry(log, siblings_);
  log.trim();
  context_.set_retries(std::move(log));
}

bool VersionSet::keep_latest(const VersionSet& other) {
  const auto unseen = [](const VersionSet& by, const VersionSet& of) {
    return !of.siblings_.empty() && !by.context_.covers(of.siblings_.front().dot);
  };
  const bool discards = unseen(*this, other) && unseen(other, *this);
  std::vector<Sibling> all = std::move(siblings_);
  all.insert(all.end(), other.siblings_.begin(), other.siblings_.end());
  RetryLog log;
  for (const RetryLog* one : {context_.retries(), other.context_.retries()}) {
    if (one != nullptr) log.merge(*one);
  }
  share_expiry(log, all);
  const Sibling* latest = &all.front();
  for (const Sibling& one : all) latest = &last_writer(*latest, one, log);
  siblings_ = {*latest};
  merge_context(other.context_);
  check_invariants();
  return discards;
}

bool VersionSet::merge(const VersionSet& other) {
  if (serial_ || other.serial_) {
    SerialRecord both = SerialRecord::of(*this);
    both.merge(SerialRecord::of(other));
    *this = VersionSet(std::move(both));
    return false;
  }
  if (stamp() != 0 || other.stamp() != 0) return keep_latest(other);
  GenerationTouches touches;
  touches.collect(siblings_);
  touches.collect(other.siblings_);
  std::vector<Sibling> out;
  auto mine = siblings_.begin();
  auto theirs = other.siblings_.begin();
  while (mine != siblings_.end() || theirs != other.siblings_.end()) {
    const bool mine_first =
        theirs == other.siblings_.end() || (mine != siblings_.end() && mine->dot < theirs->dot);
    if (mine_first) {
      // Seen there and not live there: something that they know has replaced it.
      if (!other.context_.covers(mine->dot)) out.push_back(std::move(*mine));
      ++mine;
    } else if (mine == siblings_.end() || theirs->dot < mine->dot) {
      if (!context_.covers(theirs->dot)) out.push_back(*theirs);
      ++theirs;
    } else {
      out.push_back(same_dot_winner(*mine, *theirs));
      ++mine;
      ++theirs;
    }
  }
  if (out.empty()) out = least_write(siblings_, other.siblings_);
  touches.apply_to(out);
  siblings_ = std::move(out);
  merge_context(other.context_);
  check_invariants();
  return false;
}

void VersionSet::put_back(std::vector<Sibling> replaced) {
  std::ranges::sort(replaced, {}, &Sibling::dot);
  for (Sibling& one : replaced) {
    const auto at = std::ranges::lower_bound(siblings_, one.dot, {}, &Sibling::dot);
    if (at != siblings_.end() && at->dot == one.dot) continue;
    context_.add(one.dot);
    siblings_.insert(at, std::move(one));
  }
  check_invariants();
}

bool VersionSet::replaces(const VersionSet& other) const {
  if (serial_ || other.serial_) {
    return serial_ && other.serial_ && other.serial_->plain.empty() &&
           serial_->promise >= other.serial_->promise &&
           serial_->proposal.id > other.serial_->proposal.id;
  }
  if (context_.retries() != nullptr || other.context_.retries() != nullptr) return false;
  if (!context_.covers(other.context_)) return false;
  if (stamp() != 0 || other.stamp() != 0) return stamp() > other.stamp();
  if (std::ranges::any_of(other.siblings_, GenerationTouches::has_crdt_expiry)) return false;
  return std::none_of(siblings_.begin(), siblings_.end(),
                      [&](const Sibling& held) { return other.context_.covers(held.dot); });
}

VersionSet VersionSet::without_values() const {
  if (serial_) {
    SerialRecord record = *serial_;
    for (VersionSet* part : {&record.proposal.set, &record.plain}) *part = part->without_values();
    record.proposal.results.clear();
    return VersionSet(std::move(record));
  }
  VersionSet out = *this;
  for (Sibling& sibling : out.siblings_) Bytes().swap(sibling.value);
  if (out.visible().size() == visible().size()) return out;
  // An op-id has several values here, which stay apart by their digests.
  for (std::size_t i = 0; i < siblings_.size(); ++i) {
    if (!siblings_[i].tombstone) out.siblings_[i].value = digest_of(siblings_[i].value);
  }
  return out;
}

}  // namespace parley::replication
