// The part of History that knows which promises lost disks have taken along.
#include <algorithm>

#include "tests/sim/history/history.h"

namespace parley::sim {

// Why the effect of an ok write need not be there in the end. A hint may age away once its write is
// elsewhere, so it keeps nothing where disks lose what they had.
const char* History::excuse_for_loss(const WriteRecord& write) const {
  if (write.memory) return "memory_write";
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (level_counts(write.level, write.replicas, scope) &&
        !is_void(write.key, write.begun, only(scope)))
      return nullptr;
  }
  const bool is_gone = is_void(write.key, write.begun, kAllScopes);
  if (is_gone ? losses_.none()
              : !has_lost_copy(write.key, write.begun) && !may_have_lost_hint(write))
    return nullptr;
  const bool is_held = std::ranges::any_of(write.result.replicas, [&](const auto& replica) {
    if (replica.state != "durable" || losses_.is_lost(replica.address, write.begun)) return false;
    // Whoever had it from this node may be lost by now.
    return !is_gone || (!losses_.reach(replica.address, write.begun) &&
                        !losses_.gave_back(replica.address, write.key, write.begun));
  });
  if (is_held) return nullptr;
  return is_gone ? "lost_quorum" : "lost_disk";
}

// A holder that leaves may hand its hints to any node.
bool History::may_have_lost_hint(const WriteRecord& write) const {
  return losses_.any_since(write.begun) &&
         std::ranges::any_of(write.result.hint_holders, [&](const std::string& holder) {
           return losses_.reach(holder, write.begun) || NodeNames::is_unclear(holder);
         });
}

const char* History::excuse_for_read(const std::string& key, Scope scope, const std::string& level,
                                     Replicas asked, Instant begun) const {
  if (is_void(key, begun, only(scope))) return "lost_quorum";
  return models(scope).at(key).may_go_back(level, asked, begun) ? "old_copy" : nullptr;
}

bool History::may_hold(const std::string& address, const std::string& key) const {
  if (may_own) return may_own(address, key);
  return owners_changed || owners(key).empty() || std::ranges::count(owners(key), address) > 0;
}

bool History::has_lost_copy(const std::string& key, Instant since) const {
  return std::ranges::any_of(losers_, [&](const std::string& node) {
    return losses_.is_lost(node, since) && may_hold(node, key);
  });
}

void History::lost(const std::string& address, Instant now) {
  losses_.lost(address, now);
  losers_.insert(address);
  for (auto& [keyspace, periods] : factors) periods.revive_all();
  lost_only_copies(address, now);
  lost_copies(address);
}

void History::lost_copies(const std::string& address) {
  for (auto& [key, model] : scopes_[kQuorumScope].models) {
    if (may_hold(address, key)) model.lost_copy();
  }
}

void History::begin_removal(const std::string& address) {
  removed_until_[address] = Instant::max();
  lost_copies(address);
}

void History::end_removals(Instant now) {
  for (auto& [node, until] : removed_until_) {
    if (until != Instant::max() || losses_.is_away(node)) continue;
    until = now;
    for (InScope& scope : scopes_) {
      for (auto& [key, holders] : scope.void_until) {
        if (holders.contains(node)) holders[node] = std::min(holders[node], now);
      }
    }
  }
}

bool History::has_removed_owner(const std::string& key, Instant since) const {
  return std::ranges::any_of(removed_until_, [&](const auto& removal) {
    return since <= removal.second && may_hold(removal.first, key);
  });
}

const char* History::excuse_for_miss(const std::string& key, Instant since) const {
  if (has_lost_copy(key, since)) return "lost_disk";
  return has_removed_owner(key, since) ? "lone_copy" : nullptr;
}

void History::lost_most(Instant now, const std::set<std::string>& spared) {
  lost_most_[now] = spared;
  for (InScope& scope : scopes_) {
    for (auto& [key, model] : scope.models) {
      if (!spared.contains(key)) model.lost_most();
    }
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
  const auto strikes = [&key](const auto& loss) { return !loss.second.contains(key); };
  if (std::any_of(lost_most_.lower_bound(begun), lost_most_.end(), strikes)) return true;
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
