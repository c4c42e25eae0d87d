#include "tests/sim/truth/standing.h"

#include <algorithm>
#include <utility>

#include "tests/sim/run/scene.h"
#include "tests/sim/truth/machine_votes.h"

namespace parley::sim {
namespace {

// A start may serve for a moment before it hears of another life (docs/internals/membership.md).
constexpr Duration kSettled = 3s;
// Until the others have heard how much it has stored.
constexpr Duration kTold = 3s;
// Within this time each node has probed each other one.
constexpr Duration kAllProbed = 30s;

bool runs_well(SimProcess& node) {
  return node.running() && node.ready() && !node.failed() && !node.stopping() &&
         !node.host().paused();
}

// The node says so itself, and the newest layout agrees.
bool has_left_cluster(Scene& scene, const SimProcess& node) {
  const membership::ViewPtr view = node.view();
  if (!view || !view->find(view->self)->record.ring.has_left()) return false;
  scene.layouts->note(node.name(), view->layout);
  const membership::LayoutMember* member = scene.layouts->ledger().newest()->find(view->self);
  return member == nullptr || member->record.ring.has_left();
}

}  // namespace

bool Standing::reaches(SimProcess& a, SimProcess& b) const {
  return !scene_.world.is_cut(a.address(), b.address(), fake::Traffic::All) &&
         !scene_.world.is_cut(b.address(), a.address(), fake::Traffic::All);
}

bool Standing::stands(SimProcess& node) const {
  if (!runs_well(node)) return false;
  MachineVotes others;
  for (const auto& other : scene_.nodes) {
    if (!other->is_beside(node))
      others.add(other->machine().name(), runs_well(*other) && reaches(node, *other));
  }
  return others.is_majority();
}

// Whoever cannot reach it may take a copy for it.
bool Standing::is_missed(SimProcess& node) const {
  if (!runs_well(node)) return true;
  return std::any_of(scene_.nodes.begin(), scene_.nodes.end(), [&](const auto& other) {
    return other.get() != &node && other->running() && !reaches(node, *other);
  });
}

void Standing::look_at_contact() {
  const Losses& losses = scene_.history.losses();
  const Instant now = scene_.world.now();
  const auto is_apart = [&](const auto& node) {
    return losses.is_away(node->name()) || is_missed(*node);
  };
  if (!scene_.has_one_view() || std::ranges::any_of(scene_.nodes, is_apart)) apart_at_ = now;
  if (now - kAllProbed > apart_at_) compared_until_ = now - kAllProbed;
}

bool Standing::has_started_copy(const SimProcess& node) const {
  return scene_.copies && std::ranges::any_of(scene_.copies->all(), [&node](const auto& copy) {
           return copy->of == &node && copy->process->lives() > 0;
         });
}

void Standing::look() {
  if (scene_.copies || scene_.has(Fault::OldCopy) || scene_.has(Fault::Wipe)) look_at_contact();
  if (!scene_.copies && !(scene_.injector && scene_.injector->has(Fault::OldCopy))) return;
  const Instant now = scene_.world.now();
  for (const auto& node : scene_.nodes) {
    const bool taken =
        scene_.copies && is_missed(*node) && scene_.copies->look_for_its_place(*node);
    if (taken) stood_in_at_ = now;
    if (!stands(*node)) {
      if (const auto place = places_.extract(node->name())) {
        past_[node->name()].push_back(place.mapped());
      }
      if (taken) disputed_[node->name()] = node->lives();
      continue;
    }
    Place& place = places_.try_emplace(node->name(), Place{node->lives(), now, now}).first->second;
    if (place.life != node->lives()) {
      past_[node->name()].push_back(std::exchange(place, Place{node->lives(), now, now}));
    }
    place.until = now;
    if (now - place.counted < kTold) continue;
    place.told = place.made;
    place.made = node->commits();
    place.counted = now;
  }
}

bool Standing::has_gone_on(const std::string& node, const Snapshot& backup) const {
  const auto has = [&backup](const Place& place) {
    const bool later = place.life > backup.life && place.until - place.since >= kSettled;
    return later || place.told > backup.commits;
  };
  const auto now = places_.find(node);
  if (now != places_.end() && has(now->second)) return true;
  const auto past = past_.find(node);
  return past != past_.end() && std::any_of(past->second.begin(), past->second.end(), has);
}

bool Standing::is_undisputed(SimProcess& node) const {
  const auto place = places_.find(node.name());
  if (place == places_.end() || place->second.life != node.lives()) return false;
  const auto disputed = disputed_.find(node.name());
  if (disputed != disputed_.end() && disputed->second == node.lives()) return false;
  return scene_.world.now() - place->second.since >= kSettled;
}

void Standing::gives_way(SimProcess& node, const Error& why) {
  if (!scene_.injector) return;
  const History& history = scene_.history;
  const auto has_lost = [&](const SimProcess* one) {
    return history.losses().reach(one->name(), compared_until_);
  };
  const bool replaces_disks =
      scene_.has(Fault::OldCopy) || (scene_.has(Fault::Wipe) && !scene_.copies);
  const bool is_replaced = replaces_disks && std::ranges::any_of(node.machine().nodes(), has_lost);
  const bool may_hear_of_copy = stood_in_at_ >= compared_until_ && has_started_copy(node);
  if (history.excuses.use_if("replaced_disk", is_replaced) ||
      history.excuses.use_if("disputed_place", scene_.copies && !is_undisputed(node)) ||
      history.excuses.use_if("copy_stood_in", !node.failed() && may_hear_of_copy))
    return;
  scene_.fail(
      "usurped", "",
      node.name() + ", which serves and is reached, gives way to another life: " + why.message);
}

void Standing::ask() {
  for (const auto& node : scene_.nodes) {
    if (!is_undisputed(*node)) continue;
    const std::uint64_t life = node->lives();
    const auto said = scene_.door(*node).readiness();
    if (!said.ok() || *said == "ready" || node->lives() != life) continue;
    if (!stands(*node) || !is_undisputed(*node)) continue;
    if (scene_.history.excuses.use_if("left_cluster", has_left_cluster(scene_, *node))) continue;
    scene_.fail("usurped", "",
                node->name() + ", which a majority reaches, does not serve: " + *said);
  }
}

}  // namespace parley::sim
