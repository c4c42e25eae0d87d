// What operators do to machines and disks: nodes come back at other addresses, and copies of their
// disks are started beside them.
#include <algorithm>
#include <utility>

#include "tests/sim/faults/nemesis.h"

namespace parley::sim {
namespace {

constexpr Duration kLeaveMost = 3s;
constexpr Duration kApartMost = 2s;  // between the first start elsewhere, or anew, and the last
constexpr Duration kLostMost = 20s;
constexpr Duration kAskPause = 3s;
constexpr Duration kToldMost = 20s;  // one that comes back may be cut off at first

// Links that lose or change what they carry let nobody say who is reached by a majority.
constexpr Fault kNotBesideCopies[] = {Fault::Loss,    Fault::Corrupt, Fault::Slow,
                                      Fault::SlowCpu, Fault::Damage,  Fault::Operator};
// Each has a node whose disk or place is another one's already.
constexpr Fault kNotBesideMoves[] = {Fault::OldCopy, Fault::Wipe, Fault::Founding, Fault::Stranger};

}  // namespace

std::vector<Fault> Nemesis::draw_moves(std::vector<Fault> on, Random random) {
  const auto luck = random.below(8);
  // Not both: a node that nobody finds at its new place is replaced by its copy, and rightly so.
  const bool changes = luck == 6, joins = luck == 7;
  const auto beside = changes ? random.below(12) : luck;
  const bool moves = beside < 3, copies = beside >= 3 && beside < 6;
  const auto leave_out = [&on](Fault fault) { std::erase(on, fault); };
  // Alone in half of the cases: then what must not happen is excused by nothing.
  if (random.below(2) == 0) on.clear();
  std::for_each(std::begin(kNotBesideMoves), std::end(kNotBesideMoves), leave_out);
  if (copies) std::for_each(std::begin(kNotBesideCopies), std::end(kNotBesideCopies), leave_out);
  if (moves) on.push_back(Fault::Move);
  if (copies) on.push_back(Fault::Copies);
  if (changes) on.insert(on.end(), {Fault::Leave, Fault::Shift});
  if (joins) {
    on.push_back(Fault::Join);
    // Unless records rot: one disk may lose something.
    const bool rots = std::count(on.begin(), on.end(), Fault::Damage) > 0;
    if (!rots && random.below(2) == 0) on.push_back(Fault::Wipe);
  }
  return on;
}

// One machine, two that swap their addresses, some, or all.
void Nemesis::move(Stroke& stroke) {
  Random random = stroke.random.fork("move");
  const auto way = random.below(4);
  const auto pause = Duration(
      static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(kLeaveMost.count()))));
  if (std::exchange(moving_, true)) return;
  std::vector<SimProcess*> movers = first_nodes(nodes_);
  for (std::size_t i = movers.size(); i > 1; --i) {
    std::swap(movers[i - 1], movers[random.below(i)]);
  }
  if (way == 0) movers.resize(1);
  if (way == 1) movers.resize(2);
  if (way == 2) movers.resize(1 + random.below(movers.size()));
  const bool swaps = way == 1 && whole_machines(movers).size() == 2;
  movers = whole_machines(movers);
  std::string names;
  for (SimProcess* node : movers) {
    names += " " + node->name();
    const bool told = random.below(2) == 0;
    if (!node->running()) continue;
    if (told && !node->failed()) {
      node->stop([] {});
    } else {
      node->die(Death::Kill);
    }
  }
  tell(stroke, (swaps ? "swaps" : "takes away") + names);
  auto removal = std::make_shared<Removal>(Removal{std::move(movers), swaps, std::move(random)});
  after(pause, [this, removal] { relocate(*removal); });
}

bool Nemesis::may_be_empty(const SimProcess& node) const {
  return held_back_.contains(&node) || joining_.contains(&node);
}

std::string Nemesis::new_address() { return "127.0.5." + std::to_string(++addresses_made_); }

// One that a node of its centre has left, or one where nobody ever was.
std::string Nemesis::free_address(const SimProcess& node, Random& random) {
  if (vacated_.empty() || random.below(2) == 0) return new_address();
  const auto at = vacated_.begin() + static_cast<std::ptrdiff_t>(random.below(vacated_.size()));
  if (world_.sites().of(*at) != world_.sites().of(node.address())) return new_address();
  std::string address = std::move(*at);
  vacated_.erase(at);
  return address;
}

// One that is right, at times among others where nobody is.
std::vector<Endpoint> Nemesis::draw_seeds(const SimProcess& node, Random& random) const {
  std::vector<const SimProcess*> others;
  // Who joins late may wait for this very node.
  const std::size_t sure = lets_join() ? 3 : first_nodes(nodes_).size();
  for (std::size_t i = 0; i < sure; ++i) {
    if (nodes_[i].get() != &node) others.push_back(nodes_[i].get());
  }
  std::vector<Endpoint> seeds;
  for (std::uint64_t left = random.below(3); left > 0 && !vacated_.empty(); --left) {
    seeds.push_back({vacated_[random.below(vacated_.size())], node.config().peer_port});
  }
  const SimProcess& right = *others[random.below(others.size())];
  seeds.insert(seeds.begin() + static_cast<std::ptrdiff_t>(random.below(seeds.size() + 1)),
               {right.address(), right.config().peer_port});
  return seeds;
}

void Nemesis::relocate(Removal& removal) {
  moving_ = false;
  // The operator names lost nodes by their addresses.
  if (std::erase_if(removal.movers, [this](auto* node) { return lost_for_ever_.contains(node); }) >
      0)
    removal.swap = false;
  std::vector<std::string> old;
  for (SimProcess* node : removal.movers) {
    if (node->running()) node->die(Death::Kill);  // it did not end in time, or was started again
    old.push_back(node->address());
  }
  // An empty node at a member's address would replace it, as docs/operate/options.md warns.
  const auto is_empty = [this](const SimProcess* node) {
    return may_be_empty(*node) || node == wiped_;
  };
  removal.swap = removal.swap && std::ranges::none_of(removal.movers, is_empty);
  if (removal.swap) removal.swap = world_.sites().of(old[0]) == world_.sites().of(old[1]);
  if (!removal.swap) vacated_.insert(vacated_.end(), old.begin(), old.end());
  for (std::size_t i = 0; i < removal.movers.size(); ++i) {
    SimProcess& node = *removal.movers[i];
    if (is_empty(&node)) {
      node.move(new_address());
    } else {
      node.move(removal.swap ? old[1 - i] : free_address(node, removal.random));
    }
    tell(node.name() + " is at " + node.address());
  }
  for (SimProcess* node : removal.movers) {
    node->config().seeds = draw_seeds(*node, removal.random);
    const auto apart = removal.random.below(static_cast<std::uint64_t>(kApartMost.count()));
    after(Duration(static_cast<std::int64_t>(apart)), [this, node] { start_again(*node); });
  }
  options_.on_move();
}

// Where the seeds of some lead to none of the others, their operator has to name others: they find
// each other only if there is a way.
void Nemesis::lead_together(const std::vector<SimProcess*>& nodes) {
  if (!has(Fault::Move) || nodes.size() < 2) return;
  moving_ = false;
  const auto names = [](const SimProcess& node, const SimProcess& other) {
    const auto& seeds = node.config().seeds;
    return &node != &other && std::any_of(seeds.begin(), seeds.end(), [&other](const auto& seed) {
      return seed.address == other.address();
    });
  };
  const auto name = [this](SimProcess& node, const SimProcess& other) {
    node.config().seeds = {{other.address(), other.config().peer_port}};
    tell(node.name() + " gets the seed " + other.address());
    if (node.running()) node.die(Death::Kill);
    start_again(node);
  };
  std::set<const SimProcess*> led = {nodes.front()};
  for (bool more = true; more;) {
    more = false;
    for (const SimProcess* node : nodes) {
      const bool leads = std::any_of(led.begin(), led.end(),
                                     [&](const SimProcess* other) { return names(*node, *other); });
      if (leads) more = led.insert(node).second || more;
    }
  }
  for (SimProcess* node : nodes) {
    if (!led.contains(node)) name(*node, *nodes.front());
  }
  SimProcess& first = *nodes.front();
  const bool leads = std::any_of(nodes.begin(), nodes.end(),
                                 [&](const SimProcess* other) { return names(first, *other); });
  if (!leads) name(first, *nodes.back());
  if (core_) return;  // the others stay as they are
  // The rest have yet to join. Each needs a member as a seed, since they may wait for each other.
  for (SimProcess* node : first_nodes(nodes_)) {
    if (lost_for_ever_.contains(node) || std::ranges::count(nodes, node) > 0) continue;
    const auto is_seed = [&](const SimProcess* member) { return names(*node, *member); };
    if (std::ranges::none_of(nodes, is_seed)) name(*node, first);
  }
}

// It changes its mind in a third of the cases. A machine whose node has left joins again, empty: so
// in the end all are in the cluster, and the same is asked of them as ever.
void Nemesis::let_leave(Stroke& stroke, SimProcess& victim) {
  const bool stays = stroke.random.below(3) == 0;
  const Duration until = stroke.up_to(kLeaveMost), away = stroke.up_to(kApartMost);
  if (!victim.ready() || victim.stopping() || victim.host().paused()) return;
  // What receipts and owners are judged by needs three machines.
  const auto members = std::ranges::count_if(first_nodes(nodes_), [this](const auto* node) {
    const auto lost = lost_until_.find(node);
    const bool is_told = lost == lost_until_.end() || world_.now() >= lost->second;
    return node->ready() && !node->is_moving() && is_told;
  });
  if (members < (victim.is_further() ? 3 : 4)) return;
  if (stroke.random.below(3) == 0) return lose(stroke, victim);
  tell(stroke, victim.name());
  victim.leave([this, &victim, away] {
    begin_anew(victim);
    after(away, [this, &victim] { start_again(victim); });
  });
  if (!stays) return;
  take_back_after(until, victim);
}

// It changes its mind in a quarter of the cases. Racks count in half of the clusters; elsewhere
// they are turned on, or the node refuses another one.
void Nemesis::let_shift(Stroke& stroke, SimProcess& victim) {
  const bool to_rack = stroke.random.below(3) == 0, stays = stroke.random.below(4) == 0;
  const std::string rack = to_rack ? "r" + std::to_string(stroke.random.below(4)) : "";
  const auto vnodes = static_cast<std::uint32_t>(1 + stroke.random.below(96));
  const Duration until = stroke.up_to(kLeaveMost);
  if (!victim.ready() || victim.stopping() || victim.host().paused()) return;
  if (to_rack && enable_racks(stroke, victim)) return;
  tell(stroke, victim.name() + (to_rack ? " to " + rack : " to " + std::to_string(vnodes)));
  if (!victim.is_moving()) told_to_shift_.insert(&victim);
  victim.shift(rack, to_rack ? 0 : vnodes);
  if (!stays) return;
  take_back_after(until, victim);
}

void Nemesis::take_back_after(Duration span, SimProcess& victim) {
  after(span, [this, &victim, life = victim.lives()] {
    if (!victim.ready() || victim.stopping() || victim.lives() != life) return;
    told_to_shift_.erase(&victim);
    victim.stay();
  });
}

// The others are told to remove it, again and again, each time another one of them. Then it comes
// back, perhaps in the middle: supervise() sees to one that is refused.
void Nemesis::lose(Stroke& stroke, SimProcess& victim) {
  tell(stroke, victim.name() + " is lost");
  const Death how = stroke.random.below(2) == 0 ? Death::PowerCut : Death::Kill;
  victim.is_further() ? victim.die(how) : victim.machine().die(how);
  const Duration back = stroke.up_to(kLostMost);
  lost_until_[&victim] = world_.now() + back + kToldMost;
  for (Duration at = stroke.up_to(kAskPause); at < back; at += stroke.up_to(kAskPause)) {
    const std::uint64_t whom = stroke.random.next();
    const bool keeps = stroke.random.below(16) == 0;
    after(at, [this, &victim, life = victim.lives(), whom, keeps] {
      SimProcess& asked = node_for(whom);
      const bool is_lost = !victim.running() && victim.lives() == life;
      if (is_lost && asked.ready() && !asked.stopping() && !asked.host().paused()) {
        if (!asked.layout()) on_remove(victim.name());
        asked.remove(victim.is_further() ? to_text(victim.config().reached_at()) : victim.address(),
                     keeps);
      }
    });
  }
  after(back, [this, &victim] {
    for (SimProcess* node : victim.machine().nodes()) start_again(*node);
  });
}

void Nemesis::begin_anew(SimProcess& victim, bool was_lost) {
  tell(victim.name() + (was_lost ? " was removed" : " has left"));
  victim.disk().wipe();
  ++(was_lost ? changes_.removed : changes_.left);
  changing_.erase(&victim);
  member_ids_.erase(&victim);
  joining_.insert(&victim);
  lost_until_.erase(&victim);
  on_leave(victim.name());
  if (was_lost) on_loss(victim.name());
  victim.config().replace.clear();
  name_members(victim);
  victim.machine().forget(victim);
  if (!victim.is_further()) dissolve(victim.machine(), was_lost);
}

void Nemesis::count_changes(SimProcess& node) {
  if (!node.ready()) return;
  changes_.joined += joining_.erase(&node);
  if (node.is_moving()) {
    changing_.insert(&node);
  } else if (changing_.erase(&node) != 0) {
    changes_.moved += told_to_shift_.erase(&node);
  }
}

// All others: who is a member today may be none when they are asked.
void Nemesis::name_members(SimProcess& node) {
  node.config().seeds.clear();
  for (const SimProcess* other : first_nodes(nodes_)) {
    if (other == &node) continue;
    node.config().seeds.push_back({other->address(), other->config().peer_port});
  }
}

void Nemesis::strike_copies(Stroke& stroke, SimProcess& victim) {
  const auto luck = stroke.random.below(32);
  const Duration down = stroke.up_to(kDownMost);
  if (luck == 0 && victim.running()) {
    // Without a goodbye, while a copy of it may be there.
    tell(stroke, "kills " + victim.name());
    victim.die(Death::Kill);
    return after(down, [this, &victim] { start_again(victim); });
  }
  if (luck == 1 && !put_back_) {
    // What the node has had since the backup is lost. One node at most.
    const auto image = options_.take_copy(victim);
    if (!image) return;
    put_back_ = true;
    tell(stroke, "puts a copy in the place of " + victim.name());
    if (victim.running()) victim.die(Death::Kill);
    victim.disk().restore(*image);
    if (on_loss) on_loss(victim.name());
    return after(down, [this, &victim] { start_again(victim); });
  }
  tell(stroke, options_.stir_copies(stroke.random));
}

}  // namespace parley::sim
