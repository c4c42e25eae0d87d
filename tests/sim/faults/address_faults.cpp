#include "tests/sim/faults/address_faults.h"

#include <set>
#include <utility>

namespace parley::sim {
namespace {

constexpr Duration kMaxMoveTime = 3s, kMaxStartDelay = 2s;

bool has_seed_among(const SimProcess& node, const auto& others) {
  return std::ranges::any_of(others, [&node](const SimProcess* other) {
    return other != &node &&
           std::ranges::count(node.config().seeds, other->address(), &Endpoint::address) > 0;
  });
}

}  // namespace

// One machine moves, or two swap their addresses, or some or all move.
void AddressFaults::inject(Injection& injection, SimProcess& /*victim*/) {
  Random random = injection.random.fork("move");
  const auto kind = random.below(4);
  const Duration pause = Injection::below(random, kMaxMoveTime);
  if (std::exchange(is_moving_, true)) return;
  std::vector<SimProcess*> movers = first_nodes(context_.nodes);
  for (std::size_t i = movers.size(); i > 1; --i) {
    std::swap(movers[i - 1], movers[random.below(i)]);
  }
  if (kind == 0) movers.resize(1);
  if (kind == 1) movers.resize(2);
  if (kind == 2) movers.resize(1 + random.below(movers.size()));
  movers = whole_machines(movers);
  const bool swaps = kind == 1 && movers.size() == 2;
  std::string names;
  for (SimProcess* node : movers) {
    names += " " + node->name();
    const bool stops_cleanly = random.below(2) == 0;
    if (!node->running()) continue;
    if (stops_cleanly && !node->failed()) {
      node->stop([] {});
    } else {
      node->die(Death::Kill);
    }
  }
  context_.log(injection, (swaps ? "swaps" : "takes away") + names);
  Relocation relocation{std::move(movers), swaps, std::move(random)};
  context_.after(pause, [this, relocation]() mutable { relocate(relocation); });
}

void AddressFaults::relocate(Relocation& relocation) {
  is_moving_ = false;
  auto& [nodes, swaps, random] = relocation;
  // Destroyed nodes keep their addresses, since the operator names them by these.
  const auto is_destroyed = [this](auto* node) { return supervisor_.destroyed().contains(node); };
  if (std::erase_if(nodes, is_destroyed) > 0) swaps = false;
  std::vector<std::string> old;
  for (SimProcess* node : nodes) {
    // It may not have stopped in time, or may have been started again.
    if (node->running()) node->die(Death::Kill);
    old.push_back(node->address());
  }
  // An empty node at a member's address would replace it, as docs/operate/options.md warns.
  const auto is_empty = [this](const SimProcess* node) {
    return supervisor_.may_be_empty(*node) || node == supervisor_.wiped();
  };
  swaps = swaps && std::ranges::none_of(nodes, is_empty) &&
          world_.sites().of(old[0]) == world_.sites().of(old[1]);
  if (!swaps) vacated_.insert(vacated_.end(), old.begin(), old.end());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    SimProcess& node = *nodes[i];
    if (is_empty(&node)) {
      node.move(new_address());
    } else {
      node.move(swaps ? old[1 - i] : draw_free_address(node, random));
    }
    context_.log(node.name() + " is at " + node.address());
  }
  for (SimProcess* node : nodes) {
    node->config().seeds = draw_seeds(*node, random);
    supervisor_.start_after(Injection::below(random, kMaxStartDelay), *node);
  }
  context_.events.on_move();
}

// Unless the node has a name, its operator has to say which member it replaces.
void AddressFaults::replace_machine(Injection& injection, SimProcess& victim) {
  const std::string old = victim.address();
  victim.move(new_address());
  for (SimProcess* node : victim.machine().further_nodes()) node->move(new_address());
  vacated_.push_back(old);
  if (victim.config().node_name.empty()) victim.config().replace = old;
  victim.config().seeds = draw_seeds(victim, injection.random);
  context_.log(injection, victim.name() + " is replaced at " + victim.address());
  context_.events.on_move();
}

std::string AddressFaults::new_address() { return "127.0.5." + std::to_string(++addresses_made_); }

// Returns an address that a node of the same centre has left, or a new one.
std::string AddressFaults::draw_free_address(const SimProcess& node, Random& random) {
  if (vacated_.empty() || random.below(2) == 0) return new_address();
  const auto at = vacated_.begin() + static_cast<std::ptrdiff_t>(random.below(vacated_.size()));
  if (world_.sites().of(*at) != world_.sites().of(node.address())) return new_address();
  std::string address = std::move(*at);
  vacated_.erase(at);
  return address;
}

// One of the seeds is right. The others, if any, are addresses that nodes have left.
std::vector<Endpoint> AddressFaults::draw_seeds(const SimProcess& node, Random& random) const {
  std::vector<const SimProcess*> others;
  // Only the three founders are sure to be members, and a later node may wait for this very one.
  const std::size_t members = context_.nodes_may_join() ? 3 : first_nodes(context_.nodes).size();
  for (std::size_t i = 0; i < members; ++i) {
    if (context_.nodes[i].get() != &node) others.push_back(context_.nodes[i].get());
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

void AddressFaults::set_seed(SimProcess& node, const SimProcess& seed) {
  node.config().seeds = {{seed.address(), seed.config().peer_port}};
  context_.log(node.name() + " gets the seed " + seed.address());
  supervisor_.restart(node);
}

// Afterwards a chain of seeds leads from each member to the first one, and that has a seed too.
void AddressFaults::connect_seeds(const std::vector<SimProcess*>& members) {
  if (!context_.has(Fault::Move) || members.size() < 2) return;
  is_moving_ = false;
  SimProcess& first = *members.front();
  std::set<const SimProcess*> connected = {&first};
  for (bool has_grown = true; has_grown;) {
    has_grown = false;
    for (const SimProcess* node : members) {
      if (has_seed_among(*node, connected)) has_grown = connected.insert(node).second || has_grown;
    }
  }
  for (SimProcess* node : members) {
    if (!connected.contains(node)) set_seed(*node, first);
  }
  if (!has_seed_among(first, members)) set_seed(first, *members.back());
  if (context_.core) return;  // The nodes outside the core stay as they are.
  // The rest have yet to join. Each needs a member as a seed, since they may wait for each other.
  for (SimProcess* node : first_nodes(context_.nodes)) {
    if (supervisor_.destroyed().contains(node) || std::ranges::count(members, node) > 0) continue;
    if (!has_seed_among(*node, members)) set_seed(*node, first);
  }
}

}  // namespace parley::sim
