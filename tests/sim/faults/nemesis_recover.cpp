// Half of the machines or more are lost for ever, and the others are told to go on without them.
#include <algorithm>
#include <utility>

#include "tests/sim/faults/nemesis.h"

namespace parley::sim {
namespace {

constexpr Duration kRecoverAskPause = 1s;
constexpr std::size_t kLeftLeast = 3;  // what receipts are judged by needs as many

}  // namespace

// Only where all others serve: then it is known who is lost, and each key has its copies.
void Nemesis::lose_most(Stroke& stroke) {
  const std::size_t all = first_nodes(nodes_).size(), least = (all + 1) / 2;
  const bool is_whole = std::all_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
    return node->ready() && !node->stopping() && !node->host().paused() && !node->is_moving();
  });
  if (!is_whole || !lost_for_ever_.empty() || all < least + kLeftLeast) return;
  const std::size_t count = least + stroke.random.below(all - least - kLeftLeast + 1);
  std::string names;
  while (first_nodes(lost_for_ever_).size() < count) {
    for (SimProcess* victim : node_for(stroke.random.next()).machine().nodes()) {
      if (!lost_for_ever_.insert(victim).second) continue;
      names += " " + victim->name();
      victim->die(Death::PowerCut);
      victim->disk().wipe();
    }
  }
  tell(stroke, "takes" + names + " for ever");
  std::vector<std::string> lost;
  for (const SimProcess* node : lost_for_ever_) lost.push_back(node->name());
  on_lose_most(lost);
}

// Each time another one is asked. When nobody knows the lost ones any more their machines join
// again.
void Nemesis::go_on_without() {
  if (lost_for_ever_.empty() || world_.now() < ask_again_) return;
  ask_again_ = world_.now() + kRecoverAskPause;
  ++asks_;
  bool is_over = true;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    SimProcess& asked = node_for(asks_ + i);
    if (lost_for_ever_.contains(&asked)) continue;
    if (options_.dcs != nullptr && may_be_empty(asked)) continue;
    std::vector<std::string> known;
    for (const SimProcess* lost : first_nodes(lost_for_ever_)) {
      // The others may never have heard of its last address.
      const auto id = member_ids_.find(lost);
      const std::string member = id == member_ids_.end() ? lost->address() : to_text(id->second);
      if (!asked.ready() || asked.has_member(member)) known.push_back(member);
    }
    if (known.empty()) continue;
    is_over = false;
    if (!asked.ready() || asked.stopping() || asked.host().paused()) continue;
    // A centre that was a minority needs no recovery.
    const auto has_vote = [](auto& one) { return one.votes() && one.record.ring.machine == 0; };
    if (!has(Fault::Recover) &&
        2 * std::ssize(known) < std::ranges::count_if(asked.layout()->members, has_vote))
      return;
    return asked.recover(std::move(known));
  }
  if (!is_over) return;
  for (SimProcess* node : first_nodes(std::exchange(lost_for_ever_, {}))) {
    begin_anew(*node, true);
    start_again(*node);
  }
}

}  // namespace parley::sim
