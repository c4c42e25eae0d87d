#include "membership/records/records.h"

#include <tuple>

#include <utility>
#include "base/hash.h"
#include "membership/layout/layout_codec.h"
#include "membership/records/record_codec.h"

namespace parley::membership {

namespace {

constexpr std::uint64_t kKeyspaceSeed = 1;

}  // namespace

bool Records::merge(const LayoutPtr& layout) {
  if (layout == nullptr || layout->version <= layout_.version) return false;
  digest_sum_ -= layout_.digest;
  layout_ = {layout->version, hash64(encode(*layout)), layout};
  digest_sum_ += layout_.digest;
  const auto held = std::exchange(nodes_, {});
  for (const auto& [node, record] : held) digest_sum_ -= hash64(encode_record(record));
  left_ = 0;
  for (const LayoutMember& member : layout->members) {
    const auto at = held.find(member.record.node);
    merge(at == held.end() ? member.record : at->second);
  }
  return true;
}

bool Records::merge(const NodeRecord& record) {
  if (layout() == nullptr) return merge_placed(record);
  const LayoutMember* member = layout()->find(record.node);
  if (member == nullptr) return false;
  NodeRecord placed = record;
  placed.ring = member->record.ring;
  if (placed.ring.binds_rack()) placed.rack = placed.ring.rack;
  return merge_placed(placed);
}

bool Records::merge_placed(const NodeRecord& record) {
  const auto at = nodes_.find(record.node);
  const Bytes fresh = encode_record(record);
  bool ring_moves = true;
  if (at != nodes_.end()) {
    const NodeRecord& held = at->second;
    const Bytes old = encode_record(held);
    const bool newer = std::tie(record.generation, record.version, fresh) >
                       std::tie(held.generation, held.version, old);
    if (!newer) return false;
    digest_sum_ -= hash64(old);
    ring_moves = record.ring != held.ring;
    left_ -= held.ring.has_left() ? 1 : 0;
  }
  left_ += record.ring.has_left() ? 1 : 0;
  digest_sum_ += hash64(fresh);
  nodes_[record.node] = record;
  ring_is_old_ = ring_is_old_ || ring_moves;
  return true;
}

void Records::forget_age(const NodeId& node) {
  NodeRecord& record = nodes_.at(node);
  digest_sum_ -= hash64(encode_record(record));
  record.generation = record.version = record.ring.version = 0;
  digest_sum_ += hash64(encode_record(record));
}

bool Records::merge(const HeldKeyspace& keyspace) {
  const auto [at, is_new] = keyspaces_.emplace(keyspace.record.id, keyspace);
  if (!is_new) {
    const HeldKeyspace joined = join(at->second, keyspace);
    if (joined == at->second) return false;
    digest_sum_ -= hash64(encode_keyspace(at->second), kKeyspaceSeed);
    at->second = joined;
  }
  digest_sum_ += hash64(encode_keyspace(at->second), kKeyspaceSeed);
  return true;
}

const NodeRecord* Records::find(const NodeId& node) const {
  const auto at = nodes_.find(node);
  return at == nodes_.end() ? nullptr : &at->second;
}

std::uint64_t Records::view_digest() const { return digest_sum_ == 0 ? 1 : digest_sum_; }

std::vector<NodeRecord> Records::all_nodes() const {
  std::vector<NodeRecord> out;
  for (const auto& [id, record] : nodes_) out.push_back(record);
  return out;
}

std::vector<HeldKeyspace> Records::all_keyspaces() const {
  std::vector<HeldKeyspace> out;
  for (const auto& [id, keyspace] : keyspaces_) out.push_back(keyspace);
  return out;
}

const std::shared_ptr<const ring::Ring>& Records::ring() const {
  build_ring();
  return ring_;
}

const std::shared_ptr<const ring::Change>& Records::change() const {
  build_ring();
  return change_;
}

void Records::build_ring() const {
  if (!ring_is_old_) return;
  std::vector<ring::RingRecord> rings;
  rings.reserve(nodes_.size());
  for (const auto& [id, record] : nodes_) rings.push_back(record.ring);
  ring_ = shelf_.get(rings);
  const auto build = [this](std::span<const ring::RingRecord> records) {
    return shelf_.get(records);
  };
  change_ = layout() != nullptr && layout()->is_changing()
                ? ring::Change::of_all(rings, layout()->hands_over, stage_id(*layout()), build)
                : nullptr;
  ring_is_old_ = false;
}

}  // namespace parley::membership
