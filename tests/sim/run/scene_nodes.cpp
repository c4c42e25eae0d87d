// The nodes of a scene, and the machines that they are on.
#include <algorithm>

#include "base/check.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/option_draw.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

constexpr Duration kSlowDiskMost = 8ms;  // for a batch
constexpr std::size_t kMaxMachineNodes = 6;
constexpr Duration kMachinesTimeout = 120s;

// In half of the runs one machine has more nodes than all others together, if they are few.
std::vector<std::size_t> draw_machine_sizes(std::size_t machines, Random random) {
  const bool has_large_one = random.below(2) == 0;
  std::vector<std::size_t> sizes(machines, 1);
  const std::size_t largest = random.below(machines);
  sizes[largest] = has_large_one ? std::min(machines, kMaxMachineNodes) : 2;
  for (auto left = has_large_one ? 0 : 1 + random.below(3); left > 0; --left)
    ++sizes[random.below(machines)];
  return sizes;
}

// The clients of some features need large records.
void lower_limits(const Scene& scene, replication::ReplicationOptions& options) {
  Random random = scene.draw("limits of siblings");
  const bool needs_room = scene.has(Feature::Sizes) || scene.has(Feature::Serial) ||
                          scene.has(Feature::Eventual) || scene.has(Feature::Dcs);
  if (random.below(3) != 0) {
    PARLEY_CHECK(options.max_siblings.set(3 + random.below(6)).ok());
  } else if (!needs_room) {
    PARLEY_CHECK(options.max_value_bytes.set(2_KiB).ok());
    PARLEY_CHECK(options.max_set_bytes.set(2_KiB).ok());
  }
}

}  // namespace

void Scene::make_nodes() {
  std::vector<Endpoint> seeds;
  seeds.reserve(report.nodes);
  for (std::size_t i = 0; i < report.nodes; ++i) {
    seeds.push_back({"127.0.0." + std::to_string(i + 1), 7401});
  }
  const std::vector<Endpoint> all = seeds;
  if (joins() || dcs) seeds.resize(kReplicas);
  const auto add = [&](const std::string& address) -> SimProcess& {
    return *nodes.emplace_back(std::make_unique<SimProcess>(world, kj, vfs, address, seeds,
                                                            draw("node " + address), log_.get()));
  };
  for (const Endpoint& first : all) configure(add(first.address));
  if (!has(Feature::Machines)) return delay_links();
  Random random = draw("machines");
  const auto sizes = draw_machine_sizes(report.nodes, random.fork("sizes"));
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    for (std::size_t number = 2; number <= sizes[i]; ++number) {
      SimProcess& node = add("127.1." + std::to_string(i + 1) + "." + std::to_string(number));
      node.share_machine_of(*nodes[i]);
      configure(node);
    }
    // The fault injector lets it grow later.
    if (joins() && random.below(2) == 0) nodes[i]->machine().set_wanted(1 + random.below(sizes[i]));
  }
  delay_links();
}

// Half of the links are quick, so that news can overtake a message by way of a third node.
void Scene::delay_links() {
  if (!has(Feature::Delays)) return;
  for (const auto& from : nodes) {
    for (const auto& to : nodes) {
      const std::string source = from->machine().name(), target = to->machine().name();
      Random random = draw(std::string("delay from ").append(source).append(" to ").append(target));
      const double share = source == target || random.below(2) == 0 ? 0 : random.unit();
      world.sites().set_link_delay(from->address(), to->address(),
                                   std::chrono::duration_cast<Duration>(kMaxLinkDelay * share));
    }
  }
}

void Scene::configure(SimProcess& node) {
  const std::string& address = node.address();
  // Others take no time: then each batch is one request, which is an order of its own.
  const bool slow_disks = draw("disks").below(2) == 0;
  // Nodes are few, so racks are often of different sizes.
  const std::uint64_t racks = 2 + draw("racks").below(3);
  node::NodeConfig& config = node.config();
  draw_options(config, address, report.mode,
               [this](const std::string& concern) { return draw(concern); });
  if (has(Feature::Sizes)) restore_size_limits(config);
  if (has(Feature::Chains) && report.mode != Mode::Doctor) lower_limits(*this, config.replication);
  turn_purges(config, has(Feature::Purges));
  if (has(Feature::Purges) && draw("long grace").below(2) == 0)
    PARLEY_CHECK(config.replication.expiry_grace.set(60s).ok());
  config.features = first_features();
  config.conflict_rule = rule_;
  if (security) security->enrol(node);
  if (has(Feature::Racks))
    config.rack = "r" + std::to_string(draw("rack of " + node.machine().name()).below(racks));
  if (has(Feature::Names) && draw("name of " + address).below(4) != 0)
    config.node_name = "node-" + std::to_string(nodes.size());
  if (dcs) dcs->enrol(node);
  node.on_end = [this, &node] { history.process_ended(node.name(), world.now()); };
  node.on_other_boot = [this, &node](const Error& why) { standing.gives_way(node, why); };
  if (slow_disks) {
    auto random = std::make_shared<Random>(draw("disk of " + address));
    node.disk_delay = [random, most = kSlowDiskMost] {
      return Duration(
          static_cast<std::int64_t>(random->below(static_cast<std::uint64_t>(most.count()))));
    };
  }
  node.run_sizes = draw_run_sizes(draw("runs of " + address));
  endpoints_.push_back(node.client_endpoint());
  truth.add(address, "/" + address, node.disk());
  listen(node);
}

bool Scene::fill_machines() {
  if (!has(Feature::Machines)) return true;
  const auto is_missing = [this](const auto& node) {
    return !node->ready() && node->machine().first().ready() &&
           !injector->supervisor().is_late(*node);
  };
  const Instant limit = world.now() + kMachinesTimeout;
  while (std::ranges::any_of(nodes, is_missing) && world.now() < limit) pass(200ms);
  if (const auto node = std::ranges::find_if(nodes, is_missing); node != nodes.end()) {
    fail("forming", "", (*node)->name() + " does not join its machine");
    return false;
  }
  if (!layouts->must_settle()) return false;
  pass(2s);  // until all have heard that the last one serves
  layouts->ledger().skip_earlier();
  return true;
}

std::string Scene::machine_of(const std::string& name) const {
  const auto node = std::ranges::find(nodes, name, &SimProcess::name);
  return node == nodes.end() ? name : (*node)->machine().name();
}

std::string Scene::machines_text() const {
  std::string out = "nodes of machines:";
  for (const SimProcess* first : first_nodes(nodes))
    out += " " + first->name() + "=" + std::to_string(first->machine().nodes().size());
  return out;
}

}  // namespace parley::sim
