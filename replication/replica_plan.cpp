#include "replication/replica_plan.h"

#include <algorithm>
#include <tuple>

#include "membership/node_address.h"
#include "membership/placement.h"
#include "replication/dc_plan.h"
#include "ring/ring.h"

namespace parley::replication {
namespace {

Error no_keyspace_with(const KeyspaceId& id) {
  return {ErrorCode::NotFound, "no such keyspace: " + to_text(id)};
}

PlannedOwner planned_owner(const membership::View& view, const NodeId& node) {
  PlannedOwner owner;
  owner.node = node;
  owner.self = node == view.self;
  // A ring record without its member cannot be asked: it counts as down.
  if (const auto* member = view.find(node)) {
    owner.peer = member->record.peer();
    owner.up = owner.self || member->serves();
    owner.rebuilding = !owner.up && member->is_up();
    owner.suspect = !owner.self &&
                    (member->liveness == membership::Liveness::Suspect || member->is_link_broken);
  }
  return owner;
}

std::optional<LiveNode> first_stand_in(const membership::View& view, std::span<const NodeId> walk,
                                       std::size_t owners) {
  const auto* self = view.ring->shares_machines() ? view.find(view.self) : nullptr;
  for (std::size_t i = owners; i < walk.size(); ++i) {
    const auto* member = view.find(walk[i]);
    if (walk[i] == view.self || member == nullptr || !member->serves()) continue;
    if (member->record.ring.comes()) continue;  // its hints would go if its join were aborted
    if (self != nullptr && self->record.ring.machine_id() == member->record.ring.machine_id())
      continue;
    return LiveNode{member->record.node, member->record.peer()};
  }
  return std::nullopt;
}

// It gets hints, and is not asked.
void leave_out(PlannedOwner& owner) {
  owner.rebuilding = owner.rebuilding || owner.up;
  owner.up = owner.self = false;
}

void count_both(const membership::Owners& owners, ReplicaPlan& plan) {
  const auto size = [](Quorum::Mask group) {
    return static_cast<std::size_t>(std::popcount(group));
  };
  const auto group = [&](Quorum::Mask members) {
    return Quorum::Group{members,
                         static_cast<std::uint32_t>(required_replicas(plan.level, size(members)))};
  };
  const Quorum both(group(owners.earlier), group(owners.later));
  plan.hand_over = both;
  plan.required = both.max_required();
  plan.majority = majority_of(std::max(size(owners.earlier), size(owners.later)));
  for (std::size_t i = 0; i < owners.nodes.size(); ++i)
    plan.owners[i].gains = (owners.earlier & Quorum::bit(i)) == 0;
}

// A write at `any` may end on one disk, which has to keep the key however the change ends.
void leave_out_movers(const membership::Owners& owners, ReplicaPlan& plan) {
  for (std::size_t i = 0; i < owners.nodes.size(); ++i) {
    const bool stays = (owners.earlier & owners.later & Quorum::bit(i)) != 0;
    if (!stays && plan.owners[i].counts) leave_out(plan.owners[i]);
  }
}

// Majorities meet whoever has missed a change. Other pairs of levels, such as `one` and `all`, rely
// on each single owner.
void heed_missed_changes(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                         Slot slot, ring::DcId at, ReplicaPlan& plan) {
  const membership::Member* absent = plan.level.kind == Level::Kind::Number
                                         ? who_missed_in(view, at, slot)
                                         : who_missed(view, keyspace, slot);
  if (absent == nullptr || plan.refusal) return;
  if (plan.required > plan.majority || plan.level.kind == Level::Kind::All) {
    plan.refusal = Error{ErrorCode::Unavailable,
                         "level " + to_text(plan.level) + " is refused for this key until " +
                             node_address(absent->record) +
                             " has caught up with a change of the ring, or is removed"};
  }
  for (PlannedOwner& owner : plan.owners) {
    if (owner.counts && !plan.is_majority() && lacks_slot(view, owner.node, slot)) leave_out(owner);
  }
}

std::optional<Error> refusal_of(const membership::View& view, const ReplicaPlan& plan) {
  const auto up = Quorum::where(plan.owners, [](const PlannedOwner& owner) { return owner.up; });
  // `any` needs no replica: a hint on this very node will do, or be found.
  if (plan.level.kind == Level::Kind::Any || plan.quorum().is_met(up)) return std::nullopt;
  if (plan.dcs) return too_few_in_dcs(view, plan);
  if (plan.hand_over) {
    return Error{ErrorCode::Unavailable,
                 "the key is being handed over, and too few of its earlier or later replicas are "
                 "up for level " +
                     to_text(plan.level) + failed_owners(plan, {})};
  }
  return Error{ErrorCode::Unavailable, "level " + to_text(plan.level) + " needs " +
                                           std::to_string(plan.required) + " replicas and " +
                                           std::to_string(plan.up_count()) + " of " +
                                           std::to_string(plan.owners.size()) + " are up"};
}

std::optional<Error> number_trouble(const membership::View& view,
                                    const membership::KeyspaceRecord& keyspace,
                                    std::uint32_t number, ring::DcId at) {
  const std::size_t factor = keyspace.factors().of(at);
  // A centre without replicas has a refusal of its own.
  if (number != 0 && (number <= factor || factor == 0)) return std::nullopt;
  return invalid("level " + std::to_string(number) + " is outside 1.." + std::to_string(factor) +
                 ", the replication factor" +
                 (view.has_dcs() ? " in the data centre " + view.dc_name(at) : ""));
}

// It is in this node's centre.
std::optional<LiveNode> find_stand_in(const membership::View& view,
                                      const membership::Owners& owners, Slot slot,
                                      std::size_t local_owners) {
  auto found = first_stand_in(view, owners.next, 0);
  if (found) return found;
  const ring::Ring& local = view.has_dcs() ? view.ring->of(view.self_dc) : *view.ring;
  // The whole walk takes the longer the more nodes there are.
  if (local_owners + owners.next.size() >= local.copies(local.nodes().size())) return found;
  return first_stand_in(view, local.walk(slot), local_owners);
}

Result<ReplicaPlan> plan_slot_at(const membership::View& view,
                                 const membership::KeyspaceRecord& record, Slot slot,
                                 const Level& level, ring::DcId at) {
  if (level.kind == Level::Kind::Number) {
    if (auto error = number_trouble(view, record, level.number, at)) return std::move(*error);
  }
  if (view.ring->nodes().empty()) {
    return Error{ErrorCode::NotReady, "no node is on the ring yet", 500};
  }
  ReplicaPlan plan;
  plan.keyspace = record.id;
  plan.level = level;
  plan.conflict_rule = record.conflict_rule;
  plan.key.keyspace = record.number;
  plan.ring_digest = placement_tag(view);
  const membership::Owners owners = owners_of(view, record, slot);
  if (owners.nodes.empty())
    return Error{ErrorCode::Unavailable,
                 "the keyspace's data centres have no node: start one there"};
  plan.owners.reserve(owners.nodes.size());
  for (const NodeId& node : owners.nodes) plan.owners.push_back(planned_owner(view, node));
  const std::size_t n =
      Quorum::count(view.has_dcs() ? owners.later & owners.in(view.self_dc) : owners.later);
  if (view.has_dcs()) {
    count_by_dc(view, record, owners, slot, at, plan);
  } else {
    plan.majority = majority_of(n);
    plan.required = required_replicas(level, n);
    if (owners.is_handed_over()) count_both(owners, plan);
  }
  if (level.kind == Level::Kind::Any) leave_out_movers(owners, plan);
  if (view.has_missed_changes) heed_missed_changes(view, record, slot, at, plan);
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    if (plan.owners[i].self) plan.self = i;
  }
  plan.stand_in = find_stand_in(view, owners, slot, n);
  plan.self_node = view.self;
  if (const auto* self = view.find(view.self)) plan.self_address = self->record.address;
  if (!plan.refusal) plan.refusal = refusal_of(view, plan);
  return plan;
}

}  // namespace

std::size_t ReplicaPlan::up_count() const {
  return static_cast<std::size_t>(std::count_if(
      owners.begin(), owners.end(), [](const PlannedOwner& o) { return o.up && o.counts; }));
}

std::vector<NodeId> ReplicaPlan::owner_ids() const {
  std::vector<NodeId> ids;
  ids.reserve(owners.size());
  for (const PlannedOwner& owner : owners) ids.push_back(owner.node);
  return ids;
}

std::vector<std::size_t> ReplicaPlan::asking_order() const {
  std::vector<std::size_t> order;
  order.reserve(owners.size());
  const auto rank = [](const PlannedOwner& owner) {
    return owner.self ? 0 : owner.suspect || owner.gains ? 2 : 1;
  };
  for (const int wanted : {0, 1, 2}) {
    for (std::size_t i = 0; i < owners.size(); ++i) {
      if (rank(owners[i]) == wanted && owners[i].up && owners[i].counts) order.push_back(i);
    }
  }
  if (crosses_wan()) {
    std::ranges::stable_sort(order, {}, [&](std::size_t i) {
      return std::tuple(rank(owners[i]), owners[i].is_remote, owners[i].dc);
    });
  }
  return order;
}

std::optional<storage::KeyspaceNumber> keyspace_number(const membership::View& view,
                                                       const KeyspaceId& id) {
  const auto* record = view.keyspace(id);
  if (record == nullptr) return std::nullopt;
  return record->number;
}

Error unknown_keyspace() { return {ErrorCode::WrongRing, "no such keyspace here"}; }

Result<ReplicaPlan> plan_replicas(const membership::View& view, const KeyspaceId& keyspace,
                                  ByteView key, const Level& level) {
  return plan_replicas(view, keyspace, key, level, view.self_dc);
}

Result<ReplicaPlan> plan_replicas(const membership::View& view, const KeyspaceId& keyspace,
                                  ByteView key, const Level& level, ring::DcId at) {
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr) return no_keyspace_with(keyspace);
  const Token token = record->partitioner.token_of(key);
  auto plan = plan_slot_at(view, *record, slot_of(token), level, at);
  if (plan) {
    plan->key.token = token;
    plan->key.key = key;
  }
  return plan;
}

Result<ReplicaPlan> plan_read(const membership::View& view, const KeyspaceId& keyspace,
                              ByteView key, const Level& level) {
  if (level.kind != Level::Kind::Any) return plan_replicas(view, keyspace, key, level);
  auto plan = plan_replicas(view, keyspace, key, {Level::Kind::One, 0});
  if (plan) {
    plan->level = level;
    plan->refusal.reset();
  }
  return plan;
}

Result<ReplicaPlan> plan_slot(const membership::View& view, const KeyspaceId& keyspace, Slot slot,
                              const Level& level) {
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr) return no_keyspace_with(keyspace);
  return plan_slot_at(view, *record, slot, level, view.self_dc);
}

std::string failed_owners(const ReplicaPlan& plan,
                          const std::map<std::size_t, ErrorCode>& failures) {
  std::string text;
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    const PlannedOwner& owner = plan.owners[i];
    const auto failure = failures.find(i);
    if (!owner.counts || (owner.up && failure == failures.end())) continue;
    text += (text.empty() ? "; failed: " : ", ") + owner.peer.address + " (" +
            (owner.up           ? to_text(failure->second)
             : owner.rebuilding ? "rebuilding"
                                : "down") +
            ")";
  }
  return text;
}

bool same_owners(const membership::View& view, const KeyspaceId& keyspace, ByteView key,
                 std::uint64_t ring_digest, const std::vector<NodeId>& planned) {
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr) return false;
  if (ring_digest != 0 && ring_digest == placement_tag(view)) return true;
  const Slot slot = slot_of(record->partitioner.token_of(key));
  return is_same_placement(view, *record, slot, ring_digest, planned);
}

}  // namespace parley::replication
