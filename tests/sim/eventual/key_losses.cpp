#include "tests/sim/eventual/key_losses.h"

#include "tests/sim/truth/removal_loss.h"

namespace parley::sim {

bool adds_nothing(const DurableCopy& copy, const replication::VersionSet& record) {
  replication::VersionSet merged = record;
  merged.merge(copy.record);
  for (const DurableCopy::Hint& hint : copy.hints) merged.merge(hint.set);
  return copy.condition != storage::Condition::Damaged && merged == record;
}

KeyLosses::KeyLosses(Scene& scene) : scene_(scene) {
  auto& on_destroy = scene.injector->events().on_destroy;
  on_destroy = alive_.guard([this, others = on_destroy](const auto& names) {
    if (others) others(names);
    lose_at_once(names);
  });
  scene.layouts->on_epoch = alive_.guard([this, others = scene.layouts->on_epoch] {
    if (others) others();
    for (auto& [name, key] : keys_) key.removed |= lost_by_removal(scene_, name);
  });
}

// Amid a change it is not known which group of owners holds a key, but it is known which centres
// do.
void KeyLosses::lose_at_once(const std::vector<std::string>& names) {
  const LayoutLedger& layouts = scene_.layouts->ledger();
  const auto is_lost = [&](const NodeId& owner) {
    return std::ranges::count(names, scene_.ledger.address_of(owner)) > 0;
  };
  const auto lost_scopes = [&](const std::string& key) -> Scopes {
    return scene_.has(Fault::Recover) ? layouts.held_since_settled(key, is_lost)
                                      : layouts.held_by(key, is_lost);
  };
  for (auto& [name, key] : keys_) key.lost[scene_.world.now()] |= lost_scopes(name);
}

bool KeyLosses::has(const std::string& key, Scopes scopes, Instant since) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return false;
  const auto& [first_use, lost, removed, is_ended] = found->second;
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

std::optional<replication::VersionSet> KeyLosses::record_at_rest(const std::string& key) const {
  const LayoutLedger& layouts = scene_.layouts->ledger();
  std::map<std::string, DurableCopy> copies;
  for (const auto& node : scene_.nodes) {
    if (scene_.is_lost(*node)) continue;
    auto copy = scene_.truth.look(node->name(), key);
    if (!node->ready() || !copy) return std::nullopt;
    copies.emplace(node->name(), std::move(*copy));
  }
  const auto is_left = [&](const NodeId& owner) {
    return copies.contains(scene_.ledger.address_of(owner));
  };
  std::optional<replication::VersionSet> record;
  for (const NodeId& owner : layouts.owners(key)) {
    if (!is_left(owner)) continue;
    const replication::VersionSet& own = copies.at(scene_.ledger.address_of(owner)).record;
    if (record && *record != own) return std::nullopt;
    record = own;
  }
  if (!record || !layouts.has_quorum(key, is_left)) return std::nullopt;
  for (const auto& [node, copy] : copies) {
    if (!adds_nothing(copy, *record)) return std::nullopt;
  }
  return record;
}

bool KeyLosses::end(const std::string& key) {
  if (!record_at_rest(key)) return false;
  keys_[key] = {.first_use = scene_.world.now(), .has_ended = true};
  return true;
}

}  // namespace parley::sim
