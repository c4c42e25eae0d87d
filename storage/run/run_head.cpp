#include "storage/run/run_head.h"

#include "storage/run/varint.h"

namespace parley::storage {
namespace {

template <typename... Numbers>
void put_varints(Bytes& out, Numbers... numbers) {
  (put_varint(out, static_cast<std::uint64_t>(numbers)), ...);
}

template <typename Take>
void take_head_list(VarintReader& in, const Take& take) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) take();
}

void put_slot_changes(Bytes& out, const SlotChanges& slots) {
  put_varint(out, slots.size());
  for (const auto& [keyspace, changes] : slots) {
    put_varints(out, keyspace, changes.size());
    Slot previous = 0;
    for (const auto& [slot, sum] : changes) {
      put_varints(out, slot - std::exchange(previous, slot));
      put_fixed(out, sum);
    }
  }
}

SlotChanges take_slot_changes(VarintReader& in) {
  SlotChanges slots;
  take_head_list(in, [&] {
    std::vector<SlotDigest>& changes = slots[in.varint32()];
    Slot slot = 0;
    take_head_list(in, [&] {
      slot = static_cast<Slot>(slot + in.varint());
      changes.push_back({slot, in.number<std::uint64_t>()});
    });
  });
  return slots;
}

// Readers rely on this, and a checksum does not prove it.
bool is_well_formed(const RunHead& head) {
  const auto has_kind = [](const DueChunk& due) { return due.kind < kDueKinds.size(); };
  return head.label.last_commit <= kMaxSequenceNumber && head.blocks > 0 &&
         !head.segments.empty() && head.segments.front().separator.empty() &&
         std::ranges::is_sorted(head.segments, {}, &RunSegment::separator) &&
         std::ranges::all_of(head.due, has_kind);
}

}  // namespace

Bytes encode_label(const RunLabel& label) {
  Bytes out;
  put_varints(out, label.first_commit, label.last_commit, label.is_oldest);
  return out;
}

RunLabel decode_label(ByteView bytes) {
  VarintReader in(bytes);
  return {in.varint(), in.varint(), in.varint() != 0};
}

Bytes encode_head(const RunHead& head, const SlotChanges& slots) {
  Bytes out;
  put_text(out, encode_label(head.label));
  put_varints(out, head.entries, head.erasures, head.blocks, head.entry_bytes);
  put_zigzag(out, static_cast<std::uint64_t>(head.live_bytes));
  put_fixed(out, head.contents);
  put_varints(out, head.key_file_bytes, head.key_file_checksum);
  put_varint(out, head.keyspaces.size());
  for (const auto& [number, keyspace] : head.keyspaces) {
    put_varints(out, number, keyspace.entries);
    put_zigzag(out, static_cast<std::uint64_t>(keyspace.records));
  }
  put_varint(out, head.damaged_slots.size());
  for (const auto& [keyspace, slot] : head.damaged_slots) put_varints(out, keyspace, slot);
  put_varint(out, head.extents.size());
  for (const auto& [row, page] : head.extents) put_varints(out, row, page - row);
  put_varint(out, head.segments.size());
  ByteView previous;
  for (const RunSegment& segment : head.segments) {
    put_front_coded(out, std::exchange(previous, segment.separator), segment.separator);
    put_varints(out, segment.index_at, segment.sums_at - segment.index_at);
    put_fixed(out, segment.before.sum);
    put_zigzag(out, segment.before.records);
  }
  put_varint(out, head.due.size());
  for (const DueChunk& due : head.due)
    put_varints(out, due.group, due.kind, due.first, due.last, due.at);
  put_slot_changes(out, slots);
  return out;
}

std::optional<RunHead> decode_head(ByteView bytes, SlotChanges* slots) {
  VarintReader in(bytes);
  RunHead head;
  head.label = decode_label(in.text());
  for (auto* count : {&head.entries, &head.erasures, &head.blocks, &head.entry_bytes})
    *count = in.varint();
  head.live_bytes = static_cast<std::int64_t>(in.zigzag());
  head.contents = in.number<std::uint64_t>();
  head.key_file_bytes = in.varint();
  head.key_file_checksum = in.varint();
  take_head_list(in, [&] {
    const KeyspaceNumber number = in.varint32();
    head.keyspaces[number] = {in.varint(), static_cast<std::int64_t>(in.zigzag())};
  });
  take_head_list(in, [&] {
    const KeyspaceNumber number = in.varint32();
    head.damaged_slots.emplace(number, static_cast<Slot>(in.varint()));
  });
  take_head_list(in, [&] {
    const std::uint64_t row = in.varint();
    head.extents.push_back({row, row + in.varint()});
  });
  Bytes separator;
  take_head_list(in, [&] {
    in.front_coded(separator);
    const std::uint64_t at = in.varint();
    head.segments.push_back(
        {separator, at, at + in.varint(), {in.number<std::uint64_t>(), in.zigzag()}});
  });
  head.segments.shrink_to_fit();
  take_head_list(in, [&] {
    head.due.push_back({in.varint32(), in.varint32(), in.time(), in.time(), in.varint()});
  });
  if (slots != nullptr) *slots = take_slot_changes(in);
  if (!in.ok() || !is_well_formed(head)) return std::nullopt;
  return head;
}

}  // namespace parley::storage
