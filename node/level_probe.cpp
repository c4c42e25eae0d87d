#include "node/level_probe.h"

#include "api/http/query.h"
#include "replication/replica_plan.h"

namespace parley::node {
namespace {

// A probe needs no login, so it looks at a fixed sample of slots, the same on all nodes. Their
// number is odd, and the stride is the golden section of the ring, which spreads them evenly.
constexpr std::size_t kProbedSlots = 255, kProbeStride = 40503;

// What is wrong with the owners that are up. Empty if those of use to this node meet the level.
std::string useless_owners(const membership::View& view, const replication::ReplicaPlan& plan,
                           const std::set<NodeId>& unwritable) {
  const auto is_reached = [&view](const replication::PlannedOwner& owner) {
    return owner.up && !view.find(owner.node)->is_link_broken;
  };
  const auto is_of_use = [&](const replication::PlannedOwner& owner) {
    return is_reached(owner) && !unwritable.contains(owner.node);
  };
  if (plan.level.kind == replication::Level::Kind::Any ||
      plan.quorum().is_met(replication::Quorum::where(plan.owners, is_of_use)))
    return {};
  std::string cut, failing;
  for (const replication::PlannedOwner& owner : plan.owners) {
    std::string& peers = is_reached(owner) ? failing : cut;
    if (owner.up && !is_of_use(owner)) peers += (peers.empty() ? "" : ", ") + to_text(owner.peer);
  }
  if (!failing.empty()) failing += " cannot store writes";
  if (cut.empty()) return failing;
  return "this node cannot connect to " + cut + (failing.empty() ? "" : ", and " + failing);
}

}  // namespace

Status probe_level(const membership::View& view, const std::string& keyspace,
                   const std::string& level, const std::set<NodeId>& unwritable) {
  std::optional<replication::Level> parsed;
  if (Status read = api::read_level(level, parsed); !read) return read;
  const membership::KeyspaceRecord* record = view.keyspace(keyspace);
  if (record == nullptr || record->is_system()) return invalid("there is no such keyspace");
  std::size_t refused = 0;
  for (std::size_t i = 0; i < kProbedSlots; ++i) {
    const auto plan =
        replication::plan_slot(view, record->id, static_cast<Slot>(i * kProbeStride), *parsed);
    if (!plan) return plan.error();
    const std::string why =
        plan->refusal ? plan->refusal->message : useless_owners(view, *plan, unwritable);
    if ((!plan->refusal && why.empty()) || ++refused <= kProbedSlots / 2) continue;
    return Error{ErrorCode::Unavailable,
                 "most keys are refused here: " + why + replication::failed_owners(*plan, {})};
  }
  return Done{};
}

}  // namespace parley::node
