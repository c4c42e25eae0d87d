#include "migration/layout/saved_records.h"

#include <tuple>

#include "base/codec.h"

namespace parley::migration {
namespace {

using membership::NodeRecord;
using ring::RingRecord;
using ring::RingStatus;

// Whoever is out is out for good, although a later boot of it may not know. Within a boot, the
// place on the ring has a version of its own.
auto rank_of(const NodeRecord& record) {
  return std::tuple(record.ring.has_left(), record.ring.is_out(), record.generation,
                    record.ring.version, record.version, encode_record(record));
}

NodeRecord later_of(const NodeRecord& one, const NodeRecord& other) {
  const bool is_later = rank_of(one) > rank_of(other);
  NodeRecord later = is_later ? one : other;
  const RingRecord& earlier = (is_later ? other : one).ring;
  // A node that rebuilds itself may run on an old copy of its disk.
  if (!later.serves && !later.ring.is_out() && later.ring.version < earlier.version)
    later.ring = earlier;
  return later;
}

// A node saved the end of its own change before it made the record that tells the others.
NodeRecord with_last_step(NodeRecord own, bool lacks_data) {
  RingRecord& ring = own.ring;
  const bool has_joined = ring.comes() && !lacks_data;
  const bool has_shifted = ring.status == RingStatus::Normal && !ring.way.empty();
  if (has_joined) ring.status = RingStatus::Normal;
  if (has_joined || has_shifted) ++ring.version;
  return own;
}

std::optional<RingRecord> settled(RingRecord ring) {
  if (ring.comes()) return std::nullopt;
  // A member that was lost in the hand-over of a shift has its earlier stand in `way` too.
  if ((ring.status == RingStatus::Shifted || ring.is_removed()) && !ring.way.empty())
    ring.swap_stand();
  ring.way.clear();
  if (ring.has_left()) return ring;
  if (ring.is_removed()) {
    ring.status = ring.slots.empty() ? RingStatus::Removed : RingStatus::Removing;
    return ring;
  }
  ring.status = RingStatus::Normal;
  return ring.slots.empty() ? std::nullopt : std::optional(ring);
}

}  // namespace

SavedRecords SavedRecords::of_disk(const membership::SavedState& state, const NodeId& self,
                                   bool lacks_data) {
  SavedRecords out{state.cluster, {self}, {}, {}};
  for (const NodeRecord& record : state.nodes) {
    if (record.node != self) out.nodes[record.node] = record;
    // A node that has not joined has a place only if a member says so.
    if (record.node == self && state.joined) out.nodes[self] = with_last_step(record, lacks_data);
  }
  if (!state.keyspaces.empty()) out.keyspace = state.keyspaces.front();
  return out;
}

void SavedRecords::merge(const SavedRecords& other) {
  if (other.cluster != cluster) return;
  disks.insert(other.disks.begin(), other.disks.end());
  for (const auto& [node, record] : other.nodes) {
    NodeRecord& held = nodes.try_emplace(node, record).first->second;
    held = later_of(held, record);
  }
  if (other.keyspace) keyspace = join(keyspace.value_or(*other.keyspace), *other.keyspace);
}

std::vector<NodeRecord> SavedRecords::missing() const {
  std::vector<NodeRecord> out;
  for (const auto& [node, record] : nodes) {
    const RingRecord& ring = record.ring;
    const bool has_stand = !ring.slots.empty() || !ring.way.empty();
    if (has_stand && !ring.has_left() && !ring.is_removed() && !disks.contains(node))
      out.push_back(record);
  }
  return out;
}

membership::Layout SavedRecords::first_layout() const {
  std::vector<NodeRecord> members;
  for (const auto& [node, record] : nodes) {
    if (const auto ring = settled(record.ring)) members.emplace_back(record).ring = *ring;
  }
  return membership::first_layout(members, keyspace.value().record);
}

// The ids of the disks follow a saved state that has only the records.
Bytes encode_saved_records(const SavedRecords& records) {
  membership::SavedState state;
  state.cluster = records.cluster;
  for (const auto& [node, record] : records.nodes) state.nodes.push_back(record);
  if (records.keyspace) state.keyspaces = {*records.keyspace};
  ByteWriter out;
  out.sized(encode_state(state));
  for (const NodeId& disk : records.disks) out.raw(disk.view());
  return out.take();
}

Result<SavedRecords> decode_saved_records(ByteView bytes) {
  ByteReader in(bytes);
  const auto state = membership::decode_state(in.sized());
  if (!state) return state.error();
  SavedRecords records = SavedRecords::of_disk(*state, {}, false);
  records.disks.clear();
  while (in.left() > 0) {
    const auto disk = NodeId::from_bytes(in.raw(sizeof(NodeId::octets)));
    if (!disk) return invalid("malformed saved records");
    records.disks.insert(*disk);
  }
  return records;
}

}  // namespace parley::migration
