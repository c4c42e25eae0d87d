#include "tests/sim/eventual/key_losses.h"

#include "tests/sim/truth/removal_loss.h"

namespace parley::sim {

KeyLosses::KeyLosses(Scene& scene) : scene_(scene) {
  auto& on_lose_most = scene.nemesis->on_lose_most;
  on_lose_most = alive_.guard([this, others = on_lose_most](const auto& names) {
    if (others) others(names);
    lose_at_once(names);
  });
  scene.layouts->on_epoch = alive_.guard([this, others = scene.layouts->on_epoch] {
    if (others) others();
    for (auto& [name, key] : keys_) key.removed |= lost_by_removal(scene_, name);
  });
}

// Amid a change it is not known which nodes hold a key, but it is known which centres do.
void KeyLosses::lose_at_once(const std::vector<std::string>& names) {
  const LayoutLedger& layouts = scene_.layouts->ledger();
  const auto is_lost = [&](const NodeId& owner) {
    return std::ranges::count(names, scene_.ledger.address_of(owner)) > 0;
  };
  const bool is_known =
      layouts.newest() && (is_settled(*layouts.newest()) || !scene_.has(Fault::Recover));
  for (auto& [name, key] : keys_)
    key.lost[scene_.world.now()] |= is_known ? layouts.held_by(name, is_lost) : kAllScopes;
}

bool KeyLosses::has(const std::string& key, Scopes scopes, Instant since) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return false;
  const auto& [first_use, lost, removed] = found->second;
  const History& history = scene_.history;
  since = std::max(since, first_use);
  const auto is_in_scope = [scopes](const auto& loss) { return (loss.second & scopes) != 0; };
  // An old disk may be the majority of its centre, and erases what it took once it is noticed.
  return std::any_of(lost.lower_bound(since), lost.end(), is_in_scope) ||
         ((removed & scopes) != 0 && history.has_removed_owner(key, since)) ||
         history.has_old_copy(key, scopes == only(kQuorumScope) ? since : first_use) ||
         (history.has_lost_quorum(key, scopes) && history.is_void(key, since, scopes));
}

bool KeyLosses::has_lost_copy(const std::string& key) const {
  return keys_.contains(key) && scene_.history.has_lost_copy(key, keys_.at(key).first_use);
}

bool KeyLosses::is_on_old_disk(const std::string& key) const {
  return scene_.ledger.purges.is_kept(key) && has_lost_copy(key);
}

}  // namespace parley::sim
