#include "api/admin/slot_agreement.h"

#include <bit>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::api {

bool can_be_summed(const std::vector<client::KeyInterval>& intervals) {
  std::size_t key_bytes = 0;
  for (const client::KeyInterval& one : intervals) {
    if (one.last <= one.after && !one.ends_ring()) return false;
    if (slot_of(one.after.token) != slot_of(one.last_token())) return false;
    key_bytes += one.after.key.size() + one.last.key.size();
  }
  return !intervals.empty() && intervals.size() <= client::kMaxSummedIntervals &&
         key_bytes <= 1_MiB;
}

Error wrong_intervals() {
  return invalid("ask for 1 to " + std::to_string(client::kMaxSummedIntervals) +
                 " intervals, each within one slot, and with at most 1 MiB of keys in all");
}

Bytes encode_sums_question(const SumsQuestion& question) {
  ByteWriter out;
  out.raw(question.keyspace.view());
  out.number(question.placement);
  if (question.intervals.empty()) out.number(question.first);
  out.number(static_cast<std::uint32_t>(question.size()));
  for (const client::KeyInterval& one : question.intervals) {
    for (const client::KeyBound* bound : {&one.after, &one.last}) {
      out.number(bound->token);
      out.sized(bound->key);
    }
  }
  return out.take();
}

Result<SumsQuestion> decode_sums_question(ByteView bytes) {
  ByteReader in(bytes);
  const SumsQuestion out{KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId))).value_or(KeyspaceId{}),
                         in.number<std::uint64_t>(), in.number<std::uint32_t>(),
                         in.number<std::uint32_t>()};
  if (!in.ok() || !out.is_in_range()) return invalid("the request for slot sums is malformed");
  return out;
}

Result<SumsQuestion> decode_intervals_question(ByteView bytes) {
  ByteReader in(bytes);
  SumsQuestion out{KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId))).value_or(KeyspaceId{}),
                   in.number<std::uint64_t>()};
  const auto count = in.number<std::uint32_t>();
  if (count > client::kMaxSummedIntervals) return wrong_intervals();
  out.intervals.resize(count);
  for (client::KeyInterval& one : out.intervals)
    one = {{in.number<Token>(), Bytes(in.sized())}, {in.number<Token>(), Bytes(in.sized())}};
  if (!in.ok() || !can_be_summed(out.intervals)) return wrong_intervals();
  return out;
}

Bytes encode_node_sums(const NodeSums& sums) {
  ByteWriter out;
  out.number(sums.generation);
  out.number(static_cast<std::uint32_t>(sums.slots.size()));
  for (const NodeSums::Entry& slot : sums.slots) {
    out.number(slot.sum);
    out.number(slot.changes);
  }
  return out.take();
}

Result<NodeSums> decode_node_sums(ByteView bytes) {
  ByteReader in(bytes);
  NodeSums out;
  out.generation = in.number<Generation>();
  const auto count = in.number<std::uint32_t>();
  if (count > kMaxSummedSlots) return invalid("there are too many slot sums");
  out.slots.resize(count);
  for (auto& slot : out.slots) slot = {in.number<std::uint64_t>(), in.number<std::uint32_t>()};
  if (!in.ok()) return invalid("the slot sums are cut short");
  return out;
}

client::SlotSum agree_on_sum(const membership::Owners& owners, membership::OwnerMask lacking,
                             const std::map<NodeId, Result<NodeSums>>& answers, std::size_t index,
                             std::uint64_t placement,
                             const std::optional<replication::Quorum>& quorum) {
  using membership::OwnerMask;
  client::SlotSum out{0, placement};
  OwnerMask agreed = 0;
  for (std::size_t i = 0; i < owners.nodes.size(); ++i) {
    const auto answer = answers.find(owners.nodes[i]);
    if ((lacking >> i & 1U) != 0 || answer == answers.end() || !answer->second) continue;
    const NodeSums& sums = *answer->second;
    if (index >= sums.slots.size()) continue;
    const NodeSums::Entry& slot = sums.slots[index];
    if (agreed != 0 && slot.sum != out.sum) return {};
    agreed |= OwnerMask{1} << i;
    out.sum = slot.sum;
    out.witness = hash64(answer->first.view(), out.witness + sums.generation);
    out.witness = hash64(answer->first.view(), out.witness + slot.changes) | 1U;
  }
  if (quorum) return quorum->is_met(agreed) ? out : client::SlotSum{};
  const auto is_majority_of = [agreed](OwnerMask group) {
    return 2 * std::popcount(agreed & group) > std::popcount(group);
  };
  return is_majority_of(owners.earlier) && is_majority_of(owners.later) ? out : client::SlotSum{};
}

}  // namespace parley::api
