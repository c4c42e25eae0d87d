// The questions to a scene whose answers depend on data centres.
#include <algorithm>

#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/scene.h"
#include "tests/sim/run/scratch_keys.h"

namespace parley::sim {

std::optional<std::size_t> Scene::draw_dc(Random& random) const {
  if (!dcs) return std::nullopt;
  return random.below(dcs->count());
}

std::vector<const SimProcess*> Scene::nodes_in(std::optional<std::size_t> dc) const {
  std::vector<const SimProcess*> out;
  for (const auto& node : nodes) {
    if (!dc || dc_of(*node) == dc) out.push_back(node.get());
  }
  return out;
}

bool Scene::is_founder(std::size_t node) const {
  return node < kReplicas || (node < report.nodes && !joins() && dc_of(*nodes[node]) == 0);
}

bool Scene::has_quorum(const std::string& key,
                       const std::function<bool(const std::string&)>& test) const {
  if (dcs)
    return layouts->ledger().has_quorum(key, [&](auto& id) { return test(ledger.address_of(id)); });
  const auto& owners = history.owners(key);
  return owners.empty() || 2 * std::ranges::count_if(owners, test) > std::ssize(owners);
}

std::set<std::string> Scene::keys_spared_by(const std::vector<std::string>& lost) const {
  std::set<std::string> spared;
  if (!layouts->ledger().newest() || !has_one_view()) return spared;
  const auto is_left = [&](const NodeId& owner) {
    return std::ranges::count(lost, ledger.address_of(owner)) == 0;
  };
  for (const std::string& key : keys_with_scratch(*this)) {
    if (layouts->ledger().held_by(key, is_left) == kAllScopes) spared.insert(key);
  }
  return spared;
}

// Its number is its place, also of those that are dead. With centres it has one of its own, and
// mostly knows only the nodes there.
SimClient& Scene::add_client() {
  const auto number = static_cast<std::uint32_t>(clients.size());
  std::vector<Endpoint> known = endpoints_;
  std::optional<std::size_t> dc;
  if (dcs) dc = (draw("centre of clients").below(kMaxDcs) + number) % dcs->count();
  if (dc && (workload.one_node || draw("seeds of " + std::to_string(number)).below(3) != 0))
    std::erase_if(known, [&](const Endpoint& one) { return world.sites().of(one.address) != dc; });
  clients.push_back(std::make_unique<SimClient>(world, number, known, dc, workload, history,
                                                listings, draw("client " + std::to_string(number)),
                                                login()));
  return *clients.back();
}

}  // namespace parley::sim
