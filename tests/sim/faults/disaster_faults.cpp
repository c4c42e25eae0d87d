#include "tests/sim/faults/disaster_faults.h"

#include <utility>

#include "tests/sim/dcs/dcs.h"

namespace parley::sim {
namespace {

constexpr Duration kAttemptPause = 1s;
// The checker of receipts needs so many machines.
constexpr std::size_t kMinSurvivors = 3;

}  // namespace

void DisasterFaults::inject(Injection& injection, SimProcess& /*victim*/) {
  if (!supervisor_.destroyed().empty()) return;
  if (injection.fault == Fault::Recover) return destroy_majority(injection);
  if (const Dcs* dcs = context_.options.dcs)
    destroy_dc(injection, injection.random.below(dcs->count()));
}

// All nodes have to serve, so that it is known who is lost and each key has all its copies.
void DisasterFaults::destroy_majority(Injection& injection) {
  const std::size_t machines = first_nodes(context_.nodes).size(), half = (machines + 1) / 2;
  const bool all_serve = std::ranges::all_of(
      context_.nodes, [](const auto& node) { return is_serving(*node) && !node->is_moving(); });
  if (!all_serve || machines < half + kMinSurvivors) return;
  const std::size_t count = half + injection.random.below(machines - half - kMinSurvivors + 1);
  std::string text;
  while (first_nodes(supervisor_.destroyed()).size() < count) {
    for (SimProcess* node : context_.node_for(injection.random.next()).machine().nodes()) {
      if (supervisor_.destroyed().contains(node)) continue;
      text += " " + node->name();
      supervisor_.destroy(*node);
    }
  }
  context_.log(injection, "takes" + text + " for ever");
  std::vector<std::string> names;
  for (const SimProcess* node : supervisor_.destroyed()) names.push_back(node->name());
  context_.events.on_destroy(names);
}

// All members have to serve, so that it is known who is lost. A change may be under way.
void DisasterFaults::destroy_dc(Injection& injection, std::size_t dc) {
  const bool all_serve = std::ranges::all_of(context_.nodes, [this](const auto& node) {
    return node->takes_orders() || supervisor_.is_held_back(*node);
  });
  if (!all_serve || !context_.options.dcs->can_spare(dc)) return;
  context_.log(injection, kDcNames[dc]);
  std::vector<std::string> names;
  for (SimProcess* node : context_.nodes_in(dc)) {
    names.push_back(node->name());
    supervisor_.destroy(*node);
  }
  context_.events.on_destroy(names);
}

// A node that does not serve yet may know all of them.
std::vector<std::string> DisasterFaults::destroyed_members_known_to(const SimProcess& node) const {
  std::vector<std::string> known;
  for (const SimProcess* lost : first_nodes(supervisor_.destroyed())) {
    // The id is safer than the address, of which the others may never have heard.
    const auto id = supervisor_.member_id(*lost);
    const std::string member = id ? to_text(*id) : lost->address();
    if (!node.ready() || node.has_member(member)) known.push_back(member);
  }
  return known;
}

// Each attempt begins with another survivor, and asks the first one that knows destroyed members.
void DisasterFaults::recover() {
  if (supervisor_.destroyed().empty() || world_.now() < next_attempt_) return;
  next_attempt_ = world_.now() + kAttemptPause;
  ++attempts_;
  bool are_forgotten = true;
  for (std::size_t i = 0; i < context_.nodes.size(); ++i) {
    SimProcess& asked = context_.node_for(attempts_ + i);
    if (supervisor_.destroyed().contains(&asked)) continue;
    if (context_.options.dcs != nullptr && supervisor_.may_be_empty(asked)) continue;
    std::vector<std::string> known = destroyed_members_known_to(asked);
    if (known.empty()) continue;
    are_forgotten = false;
    if (!is_serving(asked)) continue;
    // A centre that was a minority is removed without a recovery.
    const auto has_vote = [](auto& one) { return one.votes() && one.record.ring.machine == 0; };
    if (!context_.has(Fault::Recover) &&
        2 * std::ssize(known) < std::ranges::count_if(asked.layout()->members, has_vote))
      return;
    return asked.recover(std::move(known));
  }
  if (are_forgotten) supervisor_.replace_destroyed();
}

}  // namespace parley::sim
