#include "api/node/level_probe.h"

#include "api/http/query.h"
#include "replication/replica_plan.h"

namespace parley::api {
namespace {

// A probe needs no login, so it looks at a fixed sample of slots, the same on all nodes. Their
// number is odd, and the stride is the golden section of the ring, which spreads them evenly.
constexpr std::size_t kProbedSlots = 255, kProbeStride = 40503;

// Empty if the owners that this node can connect to meet the level.
std::string broken_owners(const membership::View& view, const replication::ReplicaPlan& plan) {
  const auto is_reached = [&view](const replication::PlannedOwner& owner) {
    return owner.up && !view.find(owner.node)->is_link_broken;
  };
  if (plan.level.kind == replication::Level::Kind::Any ||
      plan.quorum().is_met(replication::Quorum::where(plan.owners, is_reached)))
    return {};
  std::string peers;
  for (const replication::PlannedOwner& owner : plan.owners) {
    if (owner.up && !is_reached(owner)) peers += (peers.empty() ? "" : ", ") + to_text(owner.peer);
  }
  return peers;
}

}  // namespace

Status probe_level(const membership::View& view, const std::string& keyspace,
                   const std::string& level) {
  std::optional<replication::Level> parsed;
  if (Status read = read_level(level, parsed); !read) return read;
  const membership::KeyspaceRecord* record = view.keyspace(keyspace);
  if (record == nullptr || record->is_system()) return invalid("there is no such keyspace");
  std::size_t refused = 0;
  for (std::size_t i = 0; i < kProbedSlots; ++i) {
    const auto plan =
        replication::plan_slot(view, record->id, static_cast<Slot>(i * kProbeStride), *parsed);
    if (!plan) return plan.error();
    const std::string broken = plan->refusal ? "" : broken_owners(view, *plan);
    if ((!plan->refusal && broken.empty()) || ++refused <= kProbedSlots / 2) continue;
    const std::string why =
        plan->refusal ? plan->refusal->message : "this node cannot connect to " + broken;
    return Error{ErrorCode::Unavailable,
                 "most keys are refused here: " + why + replication::failed_owners(*plan, {})};
  }
  return Done{};
}

}  // namespace parley::api
