// The part of History that knows which promises lost disks have taken along.
#include <algorithm>

#include "tests/sim/history/history.h"

namespace parley::sim {

// Must its effect be there in the end? A hint may age away once its write is elsewhere, so it
// keeps nothing where disks lose what they had.
bool History::lasts(const WriteRecord& write) const {
  if (!write.ok() || write.memory) return false;
  if (losses_.none()) return true;
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (level_counts(write.level, write.replicas, scope) &&
        !is_void(write.key, write.begun, only(scope)))
      return true;
  }
  const bool is_gone = is_void(write.key, write.begun, kAllScopes);
  const auto& told = write.result.replicas;
  return std::any_of(told.begin(), told.end(), [&](const auto& replica) {
    if (replica.state != "durable" || losses_.is_lost(replica.address, write.begun)) return false;
    // Whoever had it from this node may be lost by now.
    return !is_gone || (!losses_.reach(replica.address, write.begun) &&
                        !losses_.gave_back(replica.address, write.key, write.begun));
  });
}

void History::lost_most(Instant now) {
  lost_most_ = now;
  for (InScope& scope : scopes_) {
    for (auto& [key, model] : scope.models) model.lost_most();
  }
  defaults.lost_most();
}

void History::lost_only_copies(const std::string& address, Instant until) {
  if (!owned_alone) return;
  for (const auto& [key, scopes] : owned_alone(address)) lost_quorum(key, scopes, address, until);
}

void History::lost_quorum(const std::string& key, Scopes scopes, const std::string& holder,
                          Instant until) {
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (!has_scope(scopes, scope)) continue;
    InScope& lost = scopes_[scope];
    lost.void_until[key][holder] = until;
    if (const auto model = lost.models.find(key); model != lost.models.end())
      model->second.lost_most();
  }
}

bool History::has_lost_quorum(const std::string& key, Scopes scopes) const {
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (has_scope(scopes, scope) && scopes_[scope].void_until.contains(key)) return true;
  }
  return false;
}

bool History::is_void(const std::string& key, Instant begun, Scopes scopes) const {
  if (lost_most_ && begun <= *lost_most_) return true;
  const auto is_later = [begun](const auto& loss) { return begun <= loss.second; };
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (has_lost_quorum(key, scopes & only(scope)) &&
        std::ranges::any_of(scopes_[scope].void_until.at(key), is_later))
      return true;
  }
  return false;
}

void History::went_back(const std::string& address, Instant now) {
  went_back_.insert(address);
  for (const std::string& key : owned_by(address)) {
    for (InScope& scope : scopes_) scope.models[key].went_back(now);
  }
}

void History::holds(const std::string& address, const std::string& key,
                    const replication::VersionVector& context, Instant now) {
  if (!went_back_.contains(address)) return;
  for (InScope& scope : scopes_) {
    const auto model = scope.models.find(key);
    if (model != scope.models.end()) model->second.regained(context, now);
  }
}

}  // namespace parley::sim
