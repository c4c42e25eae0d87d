#include "storage/run/block_writer.h"

#include "storage/hints/hint_record.h"
#include "storage/run/compression.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxPlainBlockBytes = 32_KiB, kMaxLargeBytesPerBlock = 512_KiB;
constexpr std::size_t kMaxSummaryBytes = 640;
constexpr std::size_t kNarrowPadding = kRowBytes / 16, kWidePadding = kRowBytes / 4;
constexpr std::size_t kWidePaddingInterval = 32 * kRowBytes;

}  // namespace

BlockWriter::BlockWriter(StreamWriter& stream, const SqliteSettings& settings)
    : stream_(stream),
      summarize_(settings.summarize),
      max_entries_(settings.run_sizes.block_entries > 0 ? settings.run_sizes.block_entries
                                                        : SIZE_MAX) {}

void BlockWriter::add(const RunEntry& entry, ByteView value, const DueTimes& due,
                      const IntervalSum& change) {
  unsigned flags = entry.condition == Condition::Damaged ? EntryFlags::kDamageMark : 0;
  put_text(fields_, entry.key.key);
  const std::size_t key_at = fields_.size() - entry.key.key.size();
  if (entry.condition == Condition::Sound) {
    flags |= EntryFlags::kValue;
    put_fixed(fields_, entry.digest);
    put_varint(fields_, value.size());
    if (value.size() > kMaxBlockValueBytes) {
      add_large(entry.key, value);
    } else {
      values_ += value;
    }
  }
  if (entry.replaced != 0) {
    flags |= EntryFlags::kReplaced;
    put_fixed(fields_, entry.replaced);
    put_varint(fields_, entry.replaced_bytes);
  }
  for (std::size_t i = 0; i < kDueKinds.size(); ++i) {
    if (due.*kDueKinds[i] == DueTimes::kNever) continue;
    flags |= EntryFlags::kFirstDue << i;
    put_varint(fields_, static_cast<std::uint64_t>(due.*kDueKinds[i]));
  }
  held_.push_back({entry.key.keyspace, entry.key.token, flags, key_at, entry.key.key.size(),
                   fields_.size(), values_.size(), change, due});
}

void BlockWriter::add_large(const KeyView& key, ByteView value) {
  const ByteView stored = compress_values(value, buffer_);
  put_varint(fields_, stream_.position());
  put_varint(fields_, stored.size());
  stream_.append(stored);
  large_bytes_ += stored.size();
  if (is_hint_keyspace(key.keyspace)) return put_text(fields_, value.substr(0, kHintHeadBytes));
  const Bytes summary = summarize_ == nullptr ? Bytes() : summarize_(value);
  put_text(fields_, summary.size() <= kMaxSummaryBytes ? summary : ByteView());
}

bool BlockWriter::has_full_block() const {
  const auto stored = static_cast<std::size_t>(static_cast<double>(values_.size()) * ratio_);
  return fields_.size() + stored > kRowBytes || held_.size() >= max_entries_ ||
         values_.size() > kMaxPlainBlockBytes || large_bytes_ > kMaxLargeBytesPerBlock;
}

unsigned BlockWriter::flags_of(std::size_t index) const {
  unsigned flags = held_[index].flags;
  if (index == 0 || held_[index].keyspace != held_[index - 1].keyspace)
    flags |= EntryFlags::kKeyspace;
  if (index == 0 || held_[index].token != held_[index - 1].token) flags |= EntryFlags::kToken;
  return flags;
}

ByteView BlockWriter::values_of(std::size_t count) const {
  return ByteView(values_).substr(0, held_[count - 1].values_end);
}

std::size_t BlockWriter::bytes_before_key(std::size_t index) const {
  const unsigned flags = flags_of(index);
  return 1 + ((flags & EntryFlags::kKeyspace) != 0 ? sizeof(KeyspaceNumber) : 0) +
         ((flags & EntryFlags::kToken) != 0 ? sizeof(Token) : 0);
}

std::size_t BlockWriter::bytes_of_keys(std::size_t count) const {
  std::size_t bytes = kChunkHeaderBytes + BlockHeader::kBytes + held_[count - 1].fields_end;
  for (std::size_t i = 0; i < count; ++i) bytes += bytes_before_key(i);
  return bytes;
}

// How many entries fit into the rest of the row if their values shrink so.
std::size_t BlockWriter::fitting(double ratio) const {
  const std::size_t room = rest_of_row(stream_.position());
  std::size_t count = 0, bytes = kChunkHeaderBytes + BlockHeader::kBytes;
  for (; count < held_.size(); ++count) {
    const Held& held = held_[count];
    bytes += bytes_before_key(count);
    const double all =
        static_cast<double>(bytes + held.fields_end) + static_cast<double>(held.values_end) * ratio;
    if (all > static_cast<double>(room)) break;
  }
  return count;
}

// Padding may be wide where compression pays for it. It also may now and then, so that values which
// fill a row well get back in step with the rows.
std::size_t BlockWriter::max_padding() const {
  const bool is_wide = ratio_ < 0.75 || stream_.position() >= wide_padding_from_;
  return is_wide ? kWidePadding : kNarrowPadding;
}

// `count` entries fit.
BlockWriter::Packing BlockWriter::pack_plain(std::size_t count) const {
  if (count == 0) return {1, values_of(1)};
  const std::size_t room = rest_of_row(stream_.position()) - values_of(count).size();
  const bool spills = count < held_.size() && room - bytes_of_keys(count) > max_padding() &&
                      bytes_of_keys(count + 1) <= room;
  if (spills) ++count;
  return {count, values_of(count), spills};
}

// The ratio of the last blocks tells how many will fit, so most blocks are compressed only once.
BlockWriter::Packing BlockWriter::pack() {
  constexpr double kMargin = 1.03;
  constexpr int kPauseAfterFailure = 7;
  const std::size_t room = rest_of_row(stream_.position());
  if (room <= max_padding() && fitting(1) < held_.size()) {
    stream_.pad(room);
    if (room > kNarrowPadding) wide_padding_from_ = stream_.position() + kWidePaddingInterval;
  }
  const std::size_t plain = fitting(1);
  if (plain_blocks_ > 0) {
    --plain_blocks_;
  } else if (plain < held_.size()) {
    for (std::size_t count = std::max(plain + 1, fitting(ratio_ * kMargin)); count > plain;) {
      const ByteView values = values_of(count), stored = compress_values(values, buffer_);
      if (stored.size() == values.size()) {
        plain_blocks_ = ratio_ == 1 ? kPauseAfterFailure : 0;
        ratio_ = 1;
        break;
      }
      const double ratio = static_cast<double>(stored.size()) / static_cast<double>(values.size());
      ratio_ = ratio_ == 1 ? ratio : (3 * ratio_ + ratio) / 4;
      const std::size_t fit = std::max<std::size_t>(fitting(ratio), 1);
      if (fit >= count) return {count, stored};
      count = fit;
    }
  }
  return pack_plain(plain);
}

BlockWriter::Written BlockWriter::write(bool is_end_of_run) {
  static_assert(kMaxPlainBlockBytes + kMaxBlockValueBytes <= UINT16_MAX);
  const auto [count, stored, spills] = pack();
  chunk_.clear();
  put_fixed(chunk_, number_++);
  put_fixed(chunk_, static_cast<std::uint8_t>(is_end_of_run && count == held_.size()));
  put_fixed(chunk_, static_cast<std::uint16_t>(stored.size()));
  put_fixed(chunk_, static_cast<std::uint16_t>(values_of(count).size()));
  for (std::size_t i = 0, from = 0; i < count; from = held_[i++].fields_end) {
    const unsigned flags = flags_of(i);
    chunk_.push_back(static_cast<char>(flags));
    if ((flags & EntryFlags::kKeyspace) != 0) put_fixed(chunk_, held_[i].keyspace);
    if ((flags & EntryFlags::kToken) != 0) put_fixed(chunk_, held_[i].token);
    chunk_.append(fields_, from, held_[i].fields_end - from);
  }
  const std::uint64_t at = stream_.append_chunk(ChunkKind::Block, chunk_);
  stream_.append(stored);
  large_bytes_ = 0;
  BlockPlace place{at, stream_.position() - at > rest_of_row(at)};
  if (spills) place.spill = spill_tag(filter_hash(key_of(held_[count - 1])));
  return {place, {held_.data(), count}};
}

void BlockWriter::drop(std::size_t count) {
  const Held last = held_[count - 1];
  held_.erase(held_.begin(), held_.begin() + static_cast<std::ptrdiff_t>(count));
  fields_.erase(0, last.fields_end);
  values_.erase(0, last.values_end);
  for (Held& held : held_) {
    held.key_at -= last.fields_end;
    held.fields_end -= last.fields_end;
    held.values_end -= last.values_end;
  }
}

}  // namespace parley::storage
