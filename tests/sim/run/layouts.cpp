#include "tests/sim/run/layouts.h"

#include <algorithm>

#include "membership/layout/keyspace_edits.h"
#include "membership/records/record_codec.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

using membership::ConflictRule;
using membership::Layout;
using membership::LayoutPtr;

constexpr Duration kLayoutTimeout = 180s;

LayoutLedger empty_ledger(const Scene& scene) {
  if (!scene.has(Feature::Machines)) return {};
  return LayoutLedger(
      [&scene](const NodeId& node) { return scene.machine_of(scene.ledger.address_of(node)); });
}

}  // namespace

Layouts::Layouts(Scene& scene) : scene_(scene), ledger_(empty_ledger(scene)) {
  draw_keyspaces();
  scene.ledger.on_membership = [this](const auto& node, ByteView state) { saved(node, state); };
  scene.history.may_own = std::bind_front(&Layouts::has_owned, this);
  scene.history.has_moved = std::bind_front(&Layouts::has_moved, this);
  scene.history.owned_alone = [this](const std::string& node) {
    std::map<std::string, Scopes> keys;
    for (const std::string& key : scene_.all_keys()) {
      if (scene_.history.replicas_of(key).min_in_dc() == 1)
        keys[key] = ledger_.ever_held_by(key, is_named(node));
    }
    return keys;
  };
}

void Layouts::draw_keyspaces() {
  Random random = scene_.draw("keyspaces");
  // With fewer than three replicas, hardly any change can end while a member is absent.
  const std::size_t min = scene_.has(Fault::Absent) && random.below(4) != 0 ? kReplicas : 1;
  const auto draw_factor = [&] {
    return static_cast<std::uint32_t>(min + random.below(kMaxReplicas - min + 1));
  };
  History& history = scene_.history;
  drawn_.resize(2 + random.below(3));
  for (std::uint32_t number = 1; number <= keyspaces(); ++number) {
    Drawn& one = drawn_[number - 1];
    one = {random.id<KeyspaceId>(), draw_factor(), draw_factor(),
           scene_.options.rule.value_or(random.below(4) == 0 ? ConflictRule::LastWriterWins
                                                             : ConflictRule::Siblings)};
    if (number == 1) one = {{}, kReplicas, one.other_factor, scene_.rule()};
    if (!scene_.has(Fault::Factor)) one.other_factor = one.factor;
    if (scene_.has(Feature::Partitions) && number % 2 == 0) history.partitioned.insert(number);
    if (one.rule != scene_.rule()) history.other_rule.insert(number);
    const std::size_t low = std::min(one.factor, one.other_factor),
                      high = std::max(one.factor, one.other_factor);
    history.replicas[number] = {replicas_at(low).min, replicas_at(high).max};
  }
  // The factor of `default` holds from the founding on.
  if (!scene_.has(Feature::Dcs)) history.factors[1].add({{kReplicas}});
}

Replicas Layouts::replicas_at(std::size_t factor) const {
  const std::size_t nodes = scene_.report.nodes;
  return {std::min(factor, scene_.history.owners_changed ? kReplicas : nodes),
          std::min(factor, nodes)};
}

// The spreads before and after the layout's change. No client meets the few owners of a founding.
std::vector<Spread> Layouts::spreads_of(const Layout& layout,
                                        const membership::KeyspaceRecord& keyspace) const {
  std::vector<Spread> both = ledger_.spreads(layout, keyspace.number);
  for (std::size_t i = 0; !scene_.dcs && i < both.size(); ++i) {
    const Replicas range =
        replicas_at((i == 0 ? keyspace.before() : keyspace.after()).factors.of(0));
    both[i] = {{std::min(std::max(both[i].total(), range.min), range.max)}};
  }
  return both;
}

void Layouts::end_factor_changes() {
  const LayoutPtr newest = ledger_.newest();
  const Instant now = scene_.world.now();
  History& history = scene_.history;
  if (!newest || history.losses().any_since(now)) return;
  if (settled_.empty() || settled_.rbegin()->second != newest->version)
    settled_[now] = newest->version;
  for (const auto& keyspace : newest->keyspaces) {
    const auto found = history.factors.find(keyspace.number);
    if (found == history.factors.end() || !found->second.is_changing()) continue;
    if (const auto both = spreads_of(*newest, keyspace); !both.empty())
      found->second.settle(both.front(), now);
  }
}

bool Layouts::has_moved(const std::string& key, Instant since) const {
  const auto later = settled_.lower_bound(since);
  return later == settled_.begin() || ledger_.moves_after(key, std::prev(later)->second);
}

bool Layouts::has_owned(const std::string& node, const std::string& key) const {
  return std::ranges::any_of(ledger_.owners_ever(key), is_named(node));
}

LayoutLedger::NodeTest Layouts::is_named(const std::string& node) const {
  return [this, node](const NodeId& owner) { return scene_.ledger.address_of(owner) == node; };
}

void Layouts::saved(const std::string& node, ByteView state) {
  const auto decoded = membership::decode_state(state);
  if (decoded && node == restored_.node && !restored_.layout) restored_.layout = decoded->layout;
  if (!decoded || !decoded->layout || decoded->cluster_name != node::NodeConfig{}.cluster) return;
  // A founder may lose its power before anybody has heard of its cluster.
  if (std::exchange(cluster_, decoded->cluster) != decoded->cluster) ledger_ = empty_ledger(scene_);
  scene_.ledger.leavers.erase(node);
  for (const auto& member : decoded->layout->members) {
    if (scene_.ledger.address_of(member.record.node) != node) continue;
    ledger_.add_vote(member.record.node, decoded->voter);
    if (member.record.ring.goes()) scene_.ledger.leavers.insert(node);
  }
  note(node, decoded->layout);
}

void Layouts::on_state_of_copy(const std::string& node, ByteView state) {
  const auto decoded = membership::decode_state(state);
  if (!decoded || !decoded->layout) return;
  for (const auto& member : decoded->layout->members) {
    if (is_named(node)(member.record.node)) ledger_.add_vote(member.record.node, decoded->voter);
  }
}

void Layouts::note(const std::string& node, const LayoutPtr& layout) {
  const LayoutPtr brought = restored_.layout.value_or(layout);
  const bool is_brought = node == restored_.node && brought && *brought == *layout;
  if (scene_.history.excuses.use_if("restored_layout", is_brought)) return;
  const LayoutPtr last = ledger_.newest();
  const auto news = ledger_.add(layout);
  if (news == LayoutLedger::News::Fork && scene_.report.violations.empty())
    scene_.fail("fork", "", node + " has another layout of a known version: " + text_of(*layout));
  if (news != LayoutLedger::News::New) return;
  if (scene_.dcs) scene_.dcs->note(*layout);
  if (scene_.scratch) scene_.scratch->note(*layout);
  if (scene_.has(Feature::Machines)) judge_placement(*layout);
  if (!ledger_.was_chosen(*layout))
    scene_.fail("votes", "", "too few votes that count were saved for " + text_of(*layout));
  scene_.changes.push_back({scene_.world.now(), node + " has " + text_of(*layout)});
  for (const auto& member : layout->members) {
    if (member.record.ring.status != ring::RingStatus::Dropped) continue;
    const std::string removed = scene_.ledger.address_of(member.record.node);
    scene_.history.begin_removal(removed);
    scene_.history.lost_only_copies(removed, Instant::max());
  }
  for (const auto& keyspace : layout->keyspaces) {
    if (scene_.dcs || !scene_.history.replicas.contains(keyspace.number)) continue;
    for (const Spread& spread : spreads_of(*layout, keyspace))
      scene_.history.factors[keyspace.number].add(spread);
  }
  if (!last || last->epoch >= layout->epoch) return;
  for (Scope scope = 0; !layout->hands_over && scope < scene_.history.scope_count(); ++scope)
    judge_holders(scope);
  if (scene_.injector) scene_.injector->on_hand_over();
  if (on_epoch) on_epoch();
}

// docs/operate/machines.md: "Two replicas of a key never share a machine".
void Layouts::judge_placement(const Layout& layout) {
  scene_.report.counts.count("machines", "layouts judged");
  const std::string wrong = ledger_.misplacement(layout);
  if (!wrong.empty() && scene_.report.violations.empty())
    scene_.fail("machines", "", wrong + " under " + text_of(layout));
}

// In a hand-over within a machine two of its nodes acknowledge, and they must count as one.
void Layouts::judge_machines(const WriteRecord& write, const client::WriteResult& result) {
  if (result.outcome != client::Outcome::Ok || write.level == "any") return;
  std::set<std::string> machines;
  for (const auto& replica : result.replicas) {
    if (replica.state == "durable" || replica.state == "memory")
      machines.insert(scene_.machine_of(replica.address));
  }
  if (machines.size() >= result.required) return;
  scene_.fail("machines", write.key,
              name_of(write.number) + " needs " + std::to_string(result.required) +
                  " copies, and is ok with " + std::to_string(machines.size()) + " machines");
}

// membership/layout/change_progress.h: what a majority acknowledged is on a majority of the owners.
// Repair is so quick that reads seldom show a change that has ended too early.
void Layouts::judge_holders(Scope scope) {
  const History& history = scene_.history;
  for (const auto& [key, model] : history.models(scope)) {
    for (const auto& [actor, counter] : model.now().floor.entries()) {
      const replication::Dot dot{actor, counter};
      const auto holds = [&, &held = key](const NodeId& owner) {
        return scene_.ledger.has(scene_.ledger.address_of(owner), held, dot);
      };
      const auto may_have_held = [&](const NodeId& owner) {
        return holds(owner) || history.losses().is_lost(scene_.ledger.address_of(owner),
                                                        scene_.ledger.first_stored(dot));
      };
      if (has_scope(ledger_.held_by(key, holds), scope) ||
          history.excuses.use_if("lost_disk",
                                 has_scope(ledger_.held_by(key, may_have_held), scope)) ||
          history.excuses.use_if("old_copy", model.may_go_back("one", {}, scene_.world.now())))
        continue;
      const std::string where =
          scope == kQuorumScope ? "" : std::string(" for ") + kDcNames[scope - 1];
      return scene_.fail(
          "holders", key,
          "too few owners have " + to_text(dot) + where + " under " + text_of(*ledger_.newest()));
    }
  }
}

Status Layouts::provide(Layout& layout) const {
  for (std::uint32_t number = 2; number <= keyspaces(); ++number) {
    const std::string name = keyspace_name(number);
    if (find_keyspace(layout, name) != nullptr || undrop_keyspace(layout, name, name)) continue;
    if (layout.next_keyspace_number != number) return invalid(name + " is gone");
    const Drawn& one = drawn_[number - 1];
    membership::KeyspaceSettings settings{one.factor, one.rule};
    if (scene_.history.partitioned.contains(number)) settings.separator = kSeparator;
    if (Status made = create_keyspace(layout, name, one.id, settings); !made) return made;
  }
  return Done{};
}

bool Layouts::must_choose(const membership::LayoutEdit& edit) {
  const Instant limit = scene_.world.now() + kLayoutTimeout;
  const auto answer = std::make_shared<Result<LayoutPtr>>(invalid("nobody answers"));
  const auto knows = [&](const auto& node) {
    if (!node->ready() || scene_.is_lost(*node)) return true;
    return node->layout() && node->layout()->version >= (**answer)->version;
  };
  for (std::size_t turn = 0; scene_.world.now() < limit; ++turn) {
    SimProcess& at = *scene_.nodes[turn / 10 % scene_.nodes.size()];
    if (turn % 10 == 0 && !answer->ok() && !scene_.is_lost(at)) {
      at.propose(edit, [answer](Result<LayoutPtr> result) {
        if (!answer->ok()) *answer = std::move(result);
      });
    }
    scene_.pass(200ms);
    if (answer->ok() && std::ranges::all_of(scene_.nodes, knows)) return true;
  }
  scene_.fail("layout", "",
              "an edit fails although nothing is broken: " +
                  (answer->ok() ? unsettled() : answer->error().message));
  return false;
}

// During a change of this factor, that aborts it.
std::string Layouts::change_factor(SimProcess& at, Random& random) {
  const auto number = static_cast<std::uint32_t>(1 + random.below(keyspaces()));
  if (scene_.dcs) return scene_.dcs->change_spread(number, at);
  at.propose(
      [name = keyspace_name(number), one = drawn_[number - 1]](Layout& layout) {
        const auto* now = find_keyspace(layout, name);
        const bool is_first = now != nullptr && now->factor_after() == one.factor;
        return alter_keyspace(layout, name, {is_first ? one.other_factor : one.factor});
      },
      [](const auto&) {});
  return "of " + keyspace_name(number) + " at " + at.name();
}

std::string Layouts::drop_or_provide(SimProcess& at, Random& random) {
  // A core has to serve all keys.
  if (random.below(6) != 0 || scene_.report.mode == Mode::Liveness) {
    at.propose([this](Layout& layout) { return provide(layout); }, [](const auto&) {});
    return "provides all at " + at.name();
  }
  const auto name = keyspace_name(static_cast<std::uint32_t>(2 + random.below(keyspaces() - 1)));
  at.propose([name, now = at.wall()](Layout& layout) { return drop_keyspace(layout, name, now); },
             [](const auto&) {});
  return "drops " + name + " at " + at.name();
}

void Layouts::judge(const WriteRecord& write, const client::WriteResult& result) {
  if (scene_.has(Feature::Machines)) judge_machines(write, result);
  if (ledger_.bears_out(write, result)) return;
  for (const auto& node : scene_.nodes) {
    if (node->layout() && !scene_.is_lost(*node)) note(node->name(), node->layout());
  }
  if (ledger_.bears_out(write, result)) return;
  std::string told = result.error ? result.error->message : "ok";
  for (const auto& one : result.replicas) told += " " + one.address + "=" + one.state;
  scene_.fail("receipt", write.key,
              name_of(write.number) + ": its owners and acks fit no layout: " + told);
}

// Empty: all is settled.
std::string Layouts::unsettled() const {
  const LayoutPtr newest = ledger_.newest();
  for (const auto& node : scene_.nodes) {
    if (scene_.is_lost(*node) ||
        (scene_.injector && scene_.injector->supervisor().is_held_back(*node)))
      continue;
    const LayoutPtr own = node->layout();
    if (!own || !newest) return node->name() + " has no layout";
    if (own->version != newest->version || !is_settled(*own))
      return node->name() + " has " + text_of(*own) + "; the newest is number " +
             std::to_string(newest->version.number);
  }
  return {};
}

bool Layouts::must_settle() {
  const Instant limit = scene_.world.now() + kLayoutTimeout;
  while (!unsettled().empty() && scene_.world.now() < limit) scene_.pass(200ms);
  if (unsettled().empty()) return true;
  scene_.fail("layout", "", "long after everything was healed, " + unsettled());
  return false;
}

}  // namespace parley::sim
