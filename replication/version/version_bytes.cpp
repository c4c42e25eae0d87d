// The bytes of version sets and contexts (docs/internals/formats.md).
#include <utility>

#include "base/codec.h"
#include "base/items.h"
#include "replication/version/retry_log.h"
#include "replication/version/serial_record.h"
#include "replication/version/set_format.h"
#include "replication/version/summary.h"
#include "replication/version/version.h"

namespace parley::replication {
namespace {

// actor index, counter, flags, length of the items, value length
constexpr std::size_t kSiblingBytesLeast = 4 + 8 + 1 + 2 + 4;
constexpr std::size_t kSiblingBytesMost = kSiblingBytesLeast + 16 + 8;  // with op and stamp
constexpr std::size_t kHeadBytes = 1 + 8 + 4 + 4;                       // format, stamp, counts

Error malformed(const char* what) {
  return {ErrorCode::InvalidArgument, std::string("malformed version set: ") + what, 0};
}

void write_dot(ByteWriter& out, const Actor& actor, std::uint64_t counter) {
  out.raw(actor.storage.view());
  out.number(actor.epoch);
  out.number(counter);
}

// The caller has checked that its bytes are there.
Dot read_dot(ByteReader& in) {
  return {{StorageId::from_bytes(in.raw(16)).value_or(StorageId{}), in.number<std::uint64_t>()},
          in.number<std::uint64_t>()};
}

void write_entries(ByteWriter& out, const VersionVector& context) {
  out.number(static_cast<std::uint32_t>(context.entries().size()));
  for (const auto& [actor, counter] : context.entries()) write_dot(out, actor, counter);
}

// Nothing is allocated for an entry that is not in the input.
Status read_entries(ByteReader& in, VersionVector& context) {
  const auto count = in.number<std::uint32_t>();
  if (!in.ok() || count > in.left() / kEntryBytes) return malformed("the context is cut off");
  context.reserve(count);
  const auto& known = context.entries();
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto [actor, counter] = read_dot(in);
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
  const bool has_long_items = (flags & kFlagLongItems) != 0;
  const std::uint32_t items =
      has_long_items ? in.number<std::uint32_t>() : in.number<std::uint16_t>();
  if (has_long_items && items <= UINT16_MAX) return malformed("short items with a long length");
  if (items > 0) sibling.items = in.raw(items);
  if (in.ok() && !are_items(sibling.items)) return malformed("items out of order, or cut off");
  sibling.value = in.sized();
  if (!in.ok()) return malformed("a sibling is cut off");
  if (sibling.tombstone && !sibling.value.empty()) return malformed("a tombstone with a value");
  return Done{};
}

}  // namespace

Bytes VersionSet::encode() const {
  if (serial_) return serial_->encode();
  check_invariants();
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
    const bool has_long_items = sibling.items.size() > UINT16_MAX;
    const std::uint8_t flags = static_cast<std::uint8_t>(
        (sibling.tombstone ? kFlagTombstone : 0) | (has_long_items ? kFlagLongItems : 0) |
        (sibling.op.is_nil() ? 0 : kFlagOp) | (sibling.stamp == 0 ? 0 : kFlagStamp));
    out.number(flags);
    if (!sibling.op.is_nil()) out.raw(sibling.op.view());
    if (sibling.stamp != 0) out.number(sibling.stamp);
    if (has_long_items) {
      out.number(static_cast<std::uint32_t>(sibling.items.size()));
    } else {
      out.number(static_cast<std::uint16_t>(sibling.items.size()));
    }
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
    if ((flags & (kFlagTombstone | kFlagLongItems)) != 0 || in.number<std::uint16_t>() != 0)
      return false;
    in.sized();
  }
  return count > 0 && in.complete();
}

Bytes encode_context(const CausalContext& context) {
  ByteWriter out(kHeadBytes + context.vector.entries().size() * kEntryBytes);
  if (!context.own_dots.empty()) {
    out.number(kOwnDotsFormat);
    out.number(static_cast<std::uint8_t>(context.own_dots.size()));
    for (const Dot& dot : context.own_dots) write_dot(out, dot.actor, dot.counter);
  }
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
  auto format = in.number<std::uint8_t>();
  CausalContext context;
  if (format == kOwnDotsFormat) {
    const std::size_t count = in.number<std::uint8_t>();
    if (count == 0 || count > CausalContext::kMaxOwnDots || count > in.left() / kEntryBytes)
      return malformed("an impossible number of dots");
    for (std::size_t i = 0; i < count; ++i) context.own_dots.push_back(read_dot(in));
    format = in.number<std::uint8_t>();
  }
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
