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
#include "replication/version/set_format.h"
#include "replication/version/summary.h"

namespace parley::replication {
namespace {

// actor index, counter, flags, length of the items, value length
constexpr std::size_t kSiblingBytesLeast = 4 + 8 + 1 + 2 + 4;
constexpr std::size_t kSiblingBytesMost = kSiblingBytesLeast + 16 + 8;  // with op and stamp
constexpr std::size_t kHeadBytes = 1 + 8 + 4 + 4;                       // format, stamp, counts
constexpr std::uint8_t kTagIgnored = 128;  // from here on, for who does not know it

constexpr ByteView kTypeHeader{"\x02\x01\x00", 3};  // the tag, and the length of 1 byte

Error malformed(const char* what) {
  return {ErrorCode::InvalidArgument, std::string("malformed version set: ") + what, 0};
}

void write_entries(ByteWriter& out, const VersionVector& context) {
  out.number(static_cast<std::uint32_t>(context.entries().size()));
  for (const auto& [actor, counter] : context.entries()) {
    out.raw(actor.storage.view());
    out.number(actor.epoch);
    out.number(counter);
  }
}

// Nothing is allocated for an entry that is not in the input.
Status read_entries(ByteReader& in, VersionVector& context) {
  const auto count = in.number<std::uint32_t>();
  if (!in.ok() || count > in.left() / kEntryBytes) return malformed("the context is cut off");
  context.reserve(count);
  const auto& known = context.entries();
  for (std::uint32_t i = 0; i < count; ++i) {
    Actor actor;
    actor.storage = *StorageId::from_bytes(in.raw(16));  // they are there: counted above
    actor.epoch = in.number<std::uint64_t>();
    const auto counter = in.number<std::uint64_t>();
    if (actor.storage.is_nil()) return malformed("an actor without a storage id");
    if (counter == 0) return malformed("a counter of zero");
    if (counter > kMaxDotCounter) return malformed("an impossible counter");
    if (!known.empty() && !(known.back().first < actor)) return malformed("actors out of order");
    context.add(Dot{actor, counter});
  }
  return Done{};
}

Status read_retries(ByteReader& in, VersionVector& context) {
  auto log = RetryLog::decode(in, context);
  if (!log) return malformed("an impossible retry log");
  context.set_retries(std::move(*log));
  return Done{};
}

Status read_sibling(ByteReader& in, const VersionVector& context, Sibling& sibling) {
  const auto index = in.number<std::uint32_t>();
  sibling.dot.counter = in.number<std::uint64_t>();
  const auto flags = in.number<std::uint8_t>();
  if (!in.ok()) return malformed("a sibling is cut off");
  if (index >= context.entries().size()) return malformed("a sibling of an unknown actor");
  const auto& [actor, seen] = context.entries()[index];
  sibling.dot.actor = actor;
  if (sibling.dot.counter == 0) return malformed("a counter of zero");
  if (sibling.dot.counter > seen) return malformed("a sibling outside its context");
  if ((flags & ~kFlagsKnown) != 0) return malformed("unknown flags");
  sibling.tombstone = (flags & kFlagTombstone) != 0;
  if ((flags & kFlagOp) != 0) {
    const auto op = OpId::from_bytes(in.raw(16));
    if (!op || op->is_nil()) return malformed("a nil op-id");
    sibling.op = *op;
  }
  if ((flags & kFlagStamp) != 0) {
    sibling.stamp = in.number<std::uint64_t>();
    if (sibling.stamp == 0 || sibling.stamp > kStampMost) return malformed("an impossible stamp");
    // A leader's command keeps the stamp, and has to win by its dot.
    if (actor > serial_actor()) return malformed("an impossible actor");
  }
  const auto items = in.number<std::uint16_t>();
  if (items > 0) sibling.items = in.raw(items);
  if (in.ok() && !are_items(sibling.items)) return malformed("items out of order, or cut off");
  sibling.value = in.sized();
  if (!in.ok()) return malformed("a sibling is cut off");
  if (sibling.tombstone && !sibling.value.empty()) return malformed("a tombstone with a value");
  return Done{};
}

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

// These hold for all that decode() gives, and for whatever merges and writes make of that.
void check_invariants(const VersionSet& set) {
  const Dot* previous = nullptr;
  for (const Sibling& one : set.siblings()) {
    PARLEY_CHECK(one.dot.counter > 0 && set.context().covers(one.dot));
    PARLEY_CHECK(previous == nullptr || *previous < one.dot);
    previous = &one.dot;
  }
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

// Live attempts collapse here, on the way to a reader, and never in merge(): a retry that was
// dropped in favour of a lesser dot would look superseded by everyone who has seen its dot,
// although nothing supersedes it once that lesser dot is itself replaced. Merge order would then
// decide what survives, so merge() would not be associative.
std::vector<Sibling> VersionSet::visible() const {
  if (siblings_.size() <= 1) return siblings_;
  std::vector<Sibling> out;
  std::set<SentWrite> shown;
  for (const Sibling& sibling : siblings_) {  // by dot, so the first of a write has the least
    if (sibling.op.is_nil() || shown.insert(sent_write(sibling)).second) out.push_back(sibling);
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
  check_invariants(*this);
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
  check_invariants(*this);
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
  check_invariants(*this);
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

Bytes VersionSet::encode() const {
  if (serial_) return serial_->encode();
  check_invariants(*this);
  const auto& actors = context_.entries();
  std::size_t size = kHeadBytes + actors.size() * kEntryBytes;
  for (const Sibling& one : siblings_) {
    size += kSiblingBytesMost + one.items.size() + one.value.size();
  }
  ByteWriter out(size);
  out.number(context_.retries() == nullptr ? kSetFormat : kRetriesFormat);
  write_entries(out, context_);
  out.number(static_cast<std::uint32_t>(siblings_.size()));
  for (const Sibling& sibling : siblings_) {
    out.number(context_.index_of(sibling.dot.actor));
    out.number(sibling.dot.counter);
    const std::uint8_t flags = static_cast<std::uint8_t>((sibling.tombstone ? kFlagTombstone : 0) |
                                                         (sibling.op.is_nil() ? 0 : kFlagOp) |
                                                         (sibling.stamp == 0 ? 0 : kFlagStamp));
    out.number(flags);
    if (!sibling.op.is_nil()) out.raw(sibling.op.view());
    if (sibling.stamp != 0) out.number(sibling.stamp);
    out.number(static_cast<std::uint16_t>(sibling.items.size()));
    out.raw(sibling.items);
    out.sized(sibling.value);
  }
  if (context_.retries() != nullptr) context_.retries()->encode(out, context_);
  return out.take();
}

Result<VersionSet> VersionSet::decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto format = in.number<std::uint8_t>();
  if (format == SerialRecord::kFormat) {
    auto record = SerialRecord::decode(bytes);
    if (!record) return record.error();
    return VersionSet(std::move(*record));
  }
  if (format != kSetFormat && format != kRetriesFormat) return malformed("unknown format");
  VersionSet set;
  const Status entries = read_entries(in, set.context_);
  if (!entries) return entries.error();
  const auto count = in.number<std::uint32_t>();
  if (!in.ok() || count > in.left() / kSiblingBytesLeast) {
    return malformed("the siblings are cut off");
  }
  set.siblings_.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    Sibling& sibling = set.siblings_.emplace_back();
    const Status sound = read_sibling(in, set.context_, sibling);
    if (!sound) return sound.error();
    if (i == 0) continue;
    if (!(set.siblings_[i - 1].dot < sibling.dot)) return malformed("siblings out of order");
    if (sibling.stamp != 0 || set.stamp() != 0) {
      return malformed("a sibling beside one with a stamp");
    }
  }
  if (format == kRetriesFormat) {
    if (const Status log = read_retries(in, set.context_); !log) return log.error();
  }
  if (!in.complete()) return malformed("bytes after the end");
  // Of the writes that a context covers at least the latest is live. A set without one would
  // erase what others hold and put nothing in its place.
  if (set.siblings_.empty() && !set.context_.empty())
    return malformed("a context without siblings");
  return set;
}

bool VersionSet::may_be_set(ByteView bytes) {
  return !bytes.empty() && (bytes.front() == kSetFormat || bytes.front() == SerialRecord::kFormat ||
                            bytes.front() == kRetriesFormat);
}

bool has_only_plain_values(ByteView record) {
  ByteReader in(record);
  if (in.number<std::uint8_t>() != kSetFormat) return false;
  in.raw(in.number<std::uint32_t>() * kEntryBytes);
  const auto count = in.number<std::uint32_t>();
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    in.raw(4 + 8);  // the dot
    const auto flags = in.number<std::uint8_t>();
    in.raw(((flags & kFlagOp) != 0 ? 16U : 0U) + ((flags & kFlagStamp) != 0 ? 8U : 0U));
    if ((flags & kFlagTombstone) != 0 || in.number<std::uint16_t>() != 0) return false;
    in.sized();
  }
  return count > 0 && in.complete();
}

Bytes encode_context(const CausalContext& context) {
  ByteWriter out(kHeadBytes + context.vector.entries().size() * kEntryBytes);
  const RetryLog* log = context.vector.retries();
  const std::uint8_t without_log = context.stamp == 0 ? kContextFormat : kStampedContextFormat;
  out.number(log == nullptr ? without_log : kRetriesFormat);
  if (context.stamp != 0 || log != nullptr) out.number(context.stamp);
  write_entries(out, context.vector);
  if (log != nullptr) log->encode(out, context.vector);
  return out.take();
}

Result<CausalContext> decode_context(ByteView bytes) {
  ByteReader in(bytes);
  const auto format = in.number<std::uint8_t>();
  CausalContext context;
  if (format == kStampedContextFormat || format == kRetriesFormat) {
    context.stamp = in.number<std::uint64_t>();
    if ((context.stamp == 0 && format != kRetriesFormat) || context.stamp > kStampMost)
      return malformed("an impossible stamp");
  } else if (format != kContextFormat) {
    return malformed("unknown format");
  }
  const Status entries = read_entries(in, context.vector);
  if (!entries) return entries.error();
  if (format == kRetriesFormat) {
    if (const Status log = read_retries(in, context.vector); !log) return log.error();
  }
  if (!in.complete()) return malformed("bytes after the end");
  return context;
}

}  // namespace parley::replication
