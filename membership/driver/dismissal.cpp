#include "membership/driver/dismissal.h"

namespace parley::membership {

void rejoin_under_new_id(const GossipWorld& world) {
  if (world.local.is_stopping) return;
  world.local.is_member = false;
  Refusal refusal{{ErrorCode::NotReady,
                   "this node's earlier join was taken back: it joins again as a new node"}};
  refusal.later = world.local.self.generation;
  refusal.becomes = world.random.id<NodeId>();
  world.save_and_refuse(refusal);
}

Refusal dismissal(ring::RingStatus status, bool has_joined) {
  if (!has_joined) {
    return {
        {ErrorCode::Refused,
         "this node was removed from its cluster before it had joined: to join, start it again"}};
  }
  const std::string what = status == ring::RingStatus::Left
                               ? "this node has left its cluster, and the other nodes have its data"
                               : "this node was removed from its cluster while it was away, and "
                                 "what it alone had is in its --data-dir only";
  return {.error = {ErrorCode::Refused, what + ": to join again, start with an empty --data-dir"},
          .exclusion =
              status == ring::RingStatus::Left ? Exclusion::Kind::Left : Exclusion::Kind::Removed};
}

Status check_not_dismissed(const GossiperStart& start) {
  for (const auto status : {ring::RingStatus::Left, ring::RingStatus::Removed}) {
    const Refusal refusal = dismissal(status, true);
    if (start.exclusion == Exclusion{refusal.exclusion, start.self.node}) return refusal.error;
  }
  return Done{};
}

bool is_final_dismissal(const Error& error) {
  return error.message == dismissal(ring::RingStatus::Left, true).error.message ||
         error.message == dismissal(ring::RingStatus::Removed, true).error.message;
}

}  // namespace parley::membership
