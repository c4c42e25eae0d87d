#include "tests/sim/dcs/dcs.h"

#include <algorithm>

#include "membership/layout/dc_edits.h"
#include "membership/layout/distribution.h"
#include "membership/layout/ring_edits.h"
#include "tests/sim/run/scene.h"
#include "tests/sim/run/scratch_keys.h"

namespace parley::sim {
namespace {

constexpr Duration kDcsTimeout = 240s;

// The founders come first. Centres of one or two nodes are quick, and are where rules have edges.
std::vector<std::size_t> draw_places(Random random) {
  const auto luck = random.below(16);
  const std::size_t count = luck == 0 ? 1 : luck < 10 ? 2 : 3;
  std::vector<std::size_t> places(kReplicas, 0);
  for (std::size_t dc = 1; dc < count; ++dc) places.push_back(dc);
  for (std::size_t dc = 1; dc < count; ++dc)
    places.insert(places.end(), std::min<std::size_t>(2, random.below(count == 2 ? 6 : 3)), dc);
  return places;
}

// Its copies are factors, which may exceed the nodes of a centre.
Spread draw_spread(std::size_t dcs, Random& random) {
  static constexpr std::size_t kFactors[] = {0, 0, 1, 2, 3, 3, 3, 3, 3, 4};
  const bool has_many_homes = random.below(dcs == kMaxDcs ? 2 : 4) == 0;
  const std::size_t home = random.below(dcs);
  Spread spread{{}, {}};
  for (std::size_t dc = 0; dc < dcs; ++dc) {
    spread.homes[dc] = has_many_homes || dc == home;
    spread.copies[dc] = kFactors[random.below(std::size(kFactors))];
    if (spread.homes[dc] && spread.copies[dc] == 0) spread.copies[dc] = kReplicas;
  }
  return spread;
}

bool is_populated(const membership::Layout& layout, std::size_t dc) {
  const auto id = find_dc(layout, kDcNames[dc]);
  return id && populated_dcs(layout).contains(*id);
}

}  // namespace

std::size_t Dcs::draw_nodes(const Scene& scene) {
  return draw_places(scene.draw("centres")).size() + (scene.joins() ? 1 : 0) +
         scene.draw("spare nodes").below(2);
}

Dcs::Dcs(Scene& scene)
    : scene_(scene),
      random_(scene.draw("operator of centres")),
      places_(draw_places(scene.draw("centres"))),
      first_spare_(places_.size()) {
  places_.resize(scene.report.nodes);
  count_ = std::ranges::max(places_) + 1;
  for (std::uint32_t number = 1; number <= scene.layouts->keyspaces(); ++number) {
    targets_[number] = {draw_spread(count_, random_), draw_spread(count_, random_)};
    // A move of the home alone leaves all owners as they are.
    auto& [first, other] = targets_[number];
    const bool keeps_owners = random_.below(3) == 0;
    for (std::size_t dc = 0; keeps_owners && dc < count_; ++dc)
      first.copies[dc] = other.copies[dc] = std::max(first.copies[dc], other.copies[dc]);
  }
  for (std::size_t a = 0; a < count_; ++a) {
    for (std::size_t b = 0; b < a; ++b) {
      const Duration delay =
          std::array<Duration, 5>{0ms, 4ms, 15ms, 40ms, kMaxDelay - 1ms}[random_.below(5)];
      scene.world.sites().set_delay(a, b, delay);
      max_delay_ = std::max(max_delay_, delay);
    }
  }
  for (std::size_t i = first_spare_; i < places_.size(); ++i) places_[i] = random_.below(count_);
  History& history = scene.history;
  history.use_dcs(count_);
  history.dc_of = [&world = scene.world](auto& node) { return world.sites().of(node).value_or(0); };
  changes_amid_calls_ =
      scene.has(Fault::DcChanges) && !scene.has(Fault::Absent) && random_.below(2) == 0;
}

std::string Dcs::text() const {
  std::string out = "centres, up to " + std::to_string(to_millis(max_delay_)) + " ms apart:";
  for (const auto& node : scene_.nodes) out += " " + node->name() + "=" + node->config().dc;
  return out;
}

void Dcs::enrol(SimProcess& node) {
  const std::size_t dc =
      node.is_further() ? scene_.dc_of(node.machine().first()) : places_[scene_.nodes.size() - 1];
  scene_.world.sites().place(node.address(), dc);
  node::NodeConfig& config = node.config();
  config.dc = kDcNames[dc];
  // A secured connection takes several round trips, which a drawn timeout may not allow.
  DurationOption& timeout = config.rpc.dial_timeout;
  PARLEY_CHECK(timeout.set(std::max(timeout(), node::NodeConfig().rpc.dial_timeout())).ok());
  // All centres use the same names.
  if (!config.node_name.empty())
    config.node_name = "node-" + std::to_string(scene_.nodes_in(dc).size());
}

bool Dcs::counts(const SimProcess& owner, const std::string& key, const std::string& level,
                 std::size_t at) const {
  const std::size_t dc = scene_.dc_of(owner);
  return is_local_level(level) ? dc == at : targets_.at(keyspace_of(key)).front().homes[dc];
}

bool Dcs::set_up() {
  if (!changes_amid_calls_ && !must_complete()) return false;
  has_clients_ = true;
  LayoutLedger& ledger = scene_.layouts->ledger();
  ledger.skip_earlier();
  note(*ledger.newest());
  return true;
}

void Dcs::add_spread(std::uint32_t keyspace, const Spread& spread) {
  Spreads& spreads = spreads_[keyspace];
  spreads.add(spread);
  scene_.history.factors[keyspace].add(spread);
  const auto [min, max] = std::ranges::minmax(spreads.all(), {}, &Spread::total);
  scene_.history.replicas[keyspace] = {min.total(), max.total(), &spreads};
}

void Dcs::note(const membership::Layout& layout) {
  if (!has_clients_) return;
  for (const auto& [number, target] : targets_) {
    const auto both = scene_.layouts->ledger().spreads(layout, number);
    for (const Spread& spread : both) add_spread(number, spread);
    if (layout.hands_over && !both.empty() && both.front().homes != both.back().homes)
      scene_.report.counts.count("centres", "hand-overs of homes");
  }
  if (!layout.hands_over || layout.leaving_dcs.empty()) return;
  changes_amid_calls_ = true;
  scene_.report.counts.count("centres", "hand-overs of removals");
}

bool Dcs::is_wanted(std::size_t dc) const {
  return dc != unwanted_ && !scene_.injector->supervisor().is_dc_destroyed(dc);
}

bool Dcs::admits(const SimProcess& node) const {
  const auto layout = scene_.layouts->ledger().newest();
  const std::size_t dc = scene_.dc_of(node);
  if (!layout || layout->dcs.empty()) return dc == 0;
  const auto id = find_dc(*layout, kDcNames[dc]);
  return id && !layout->leaving_dcs.contains(*id);
}

bool Dcs::can_spare(std::size_t dc) const {
  const auto layout = scene_.layouts->ledger().newest();
  // An order to remove another centre may still be chosen.
  if (!layout || unwanted_ || scene_.world.now() < last_removal_at_ + 5s) return false;
  for (std::size_t other = 0; other < count_; ++other) {
    if (!is_wanted(other)) return false;
  }
  return layout->leaving_dcs.empty() && is_populated(*layout, dc) &&
         populated_dcs(*layout).size() > 1;
}

// Until a change ends, the earlier owners have every write.
void Dcs::on_loss(const std::vector<std::string>& names) {
  scene_.report.counts.count("centres", "lost");
  const auto is_lost = [&](const NodeId& node) {
    return std::ranges::count(names, scene_.ledger.address_of(node)) > 0;
  };
  for (const std::string& key : keys_with_scratch(scene_)) {
    scene_.history.lost_quorum(key, scene_.layouts->ledger().held_by(key, is_lost), "a centre",
                               scene_.world.now());
  }
}

std::string Dcs::add_or_remove(std::size_t dc) {
  if (const auto removed = std::exchange(unwanted_, {}))
    return std::string("wants ") + kDcNames[*removed];
  if (!can_spare(dc)) return "waits";
  unwanted_ = dc;
  return std::string("removes ") + kDcNames[dc];
}

// During a change of this keyspace, that aborts it.
std::string Dcs::change_spread(std::uint32_t keyspace, SimProcess& at) {
  std::ranges::reverse(targets_[keyspace]);
  at.propose(alteration(keyspace), [](const auto&) {});
  return "of " + keyspace_name(keyspace) + " at " + at.name();
}

// It aborts a removal of the centre.
membership::LayoutEdit Dcs::addition(std::size_t dc) const {
  return [dc, &layouts = *scene_.layouts](membership::Layout& layout) -> Status {
    if (layout.dcs.empty()) {
      // The clients' keyspaces have the lowest numbers, and the first centre creates `system`.
      const Status provided = layouts.provide(layout);
      return provided ? add_dc(layout, kDcNames[0], kDcNames[0]) : provided;
    }
    const auto id = find_dc(layout, kDcNames[dc]);
    if (!id) return add_dc(layout, kDcNames[dc], "");
    for (const ring::RingRecord& member : layout.ring_records()) {
      if (layout.leaving_dcs.contains(*id) && member.dc == *id && member.goes())
        return abort_change(layout, member.node);
    }
    return Done{};
  };
}

membership::LayoutEdit Dcs::removal(std::size_t dc, const membership::View& view) const {
  const bool is_lost = scene_.injector->supervisor().is_dc_destroyed(dc);
  membership::DcRemoval order{kDcNames[dc], {}, {}, is_lost};
  for (std::size_t other = 0; other < count_; ++other) {
    if (is_wanted(other) && is_populated(*view.layout, other)) order.homes = {kDcNames[other]};
  }
  if (is_lost) {
    const auto lost = lost_members(view, order.name);
    if (!lost) return [error = lost.error()](auto&) { return Status(error); };
    order.lost = *lost;
  }
  return [order](membership::Layout& layout) { return remove_dc(layout, order); };
}

// The wanted spread, as far as its centres are there.
membership::LayoutEdit Dcs::alteration(std::uint32_t keyspace) const {
  return [keyspace, target = targets_.at(keyspace).front()](membership::Layout& layout) -> Status {
    membership::KeyspaceSettings settings;
    for (std::size_t dc = 0; dc < kMaxDcs; ++dc) {
      if (!is_populated(layout, dc)) continue;
      settings.factors.push_back({kDcNames[dc], static_cast<std::uint32_t>(target.copies[dc])});
      if (target.homes[dc]) settings.homes.emplace_back(kDcNames[dc]);
    }
    if (settings.homes.empty()) return Done{};
    if (const auto* now = find_keyspace(layout, keyspace_name(keyspace))) {
      const auto later = altered_distribution(layout, *now, settings);
      if (later && *later == now->after()) return Done{};
    }
    return alter_keyspace(layout, keyspace_name(keyspace), settings);
  };
}

membership::LayoutEdit Dcs::next_order(const membership::View& view) {
  const auto has_effect = [&](const membership::LayoutEdit& edit) {
    membership::Layout next = *view.layout;
    const Status done = edit(next);
    if (!done) refusal_ = done.error().message;
    return done && next != *view.layout;
  };
  bool is_removing = false;
  for (std::size_t dc = 0; dc < count_; ++dc) {
    if (!is_wanted(dc) && !view.find_dc(kDcNames[dc])) continue;
    if (!is_wanted(dc)) {
      is_removing = true;
      last_removal_at_ = scene_.world.now();
    }
    if (auto edit = is_wanted(dc) ? addition(dc) : removal(dc, view); has_effect(edit)) return edit;
  }
  for (const auto& [number, target] : targets_) {
    if (auto edit = alteration(number); !is_removing && has_effect(edit)) return edit;
  }
  return nullptr;
}

void Dcs::operate() {
  if (!is_operating_ || scene_.world.now() < next_order_at_) return;
  next_order_at_ = scene_.world.now() + std::chrono::milliseconds(300 + random_.below(1000));
  SimProcess& at = *scene_.nodes[random_.below(scene_.nodes.size())];
  if (!at.takes_orders() || !at.layout() || scene_.is_lost(at)) return;
  if (auto edit = next_order(*at.view())) at.propose(std::move(edit), [](const auto&) {});
}

bool Dcs::is_complete() {
  const auto newest = scene_.layouts->ledger().newest();
  const auto serves = [&](const auto& node) {
    return scene_.injector->supervisor().is_late(*node) ||
           (node->ready() && node->layout() && node->layout()->version == newest->version);
  };
  return newest && !newest->dcs.empty() && !newest->is_changing() &&
         std::ranges::all_of(scene_.nodes, serves) && !next_order(*scene_.witness().view());
}

bool Dcs::await_completion() {
  for (const Instant limit = scene_.world.now() + kDcsTimeout; !is_complete(); scene_.pass(500ms)) {
    if (scene_.world.now() < limit) continue;
    const auto newest = scene_.layouts->ledger().newest();
    std::string text = "the centres stay incomplete although nothing is broken: " +
                       (newest ? text_of(*newest) : "no layout") + "; last refusal: " + refusal_;
    for (const auto& node : scene_.nodes) {
      if (node->running() && !node->ready())
        text += "; " + node->name() + ": " + node->not_ready().value_or("");
    }
    scene_.fail("centres", "", text);
    return false;
  }
  return true;
}

bool Dcs::must_complete() {
  if (has_clients_ && !scene_.changes_ring()) return true;
  unwanted_.reset();
  is_operating_ = true;
  if (!await_completion()) return false;
  // An order that only a minority has accepted may take effect with the next edit.
  const auto no_change = [](membership::Layout&) -> Status { return Done{}; };
  if (has_clients_ && !(scene_.layouts->must_choose(no_change) && await_completion())) return false;
  is_operating_ = false;
  scene_.pass(2s);  // until all have heard that the last one serves
  return true;
}

}  // namespace parley::sim
