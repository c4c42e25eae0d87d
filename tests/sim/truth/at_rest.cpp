// The rule `at-rest` of converge.h.
#include <algorithm>

#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/node_metrics.h"

namespace parley::sim {
namespace {

constexpr Duration kRestTimeout = 15s;

storage::HintTotals hints_for_lost_members(const Scene& scene, const SimProcess& holder) {
  storage::HintTotals sum;
  if (!holder.running()) return sum;
  for (const auto& [target, totals] : holder.store().hint_totals()) {
    const auto node =
        std::ranges::find(scene.nodes, scene.ledger.address_of(target), &SimProcess::name);
    if (node == scene.nodes.end() || !scene.is_lost(**node)) continue;
    sum.hints += totals.hints;
    sum.bytes += totals.bytes;
  }
  return sum;
}

// A node that has lost data may need all co-owners to get it back.
bool may_need_lost_member(const Scene& scene, const SimProcess& node) {
  const auto is_lost = [&scene](const auto& other) { return scene.is_lost(*other); };
  return scene.history.excuses.use_if("lost_member", scene.history.losses().has(node.name()) &&
                                                         std::ranges::any_of(scene.nodes, is_lost));
}

std::vector<std::string> unexcused_work(const Scene& scene, const SimProcess& node) {
  const Excuses& excuses = scene.history.excuses;
  const storage::HintTotals for_lost = hints_for_lost_members(scene, node);
  excuses.use_if("lost_member", for_lost.hints > 0);
  auto left = not_at_rest(node.metrics(), scene.injector->has(Fault::Damage), for_lost);
  excuses.use_if("rotten_hint", left.size() < not_at_rest(node.metrics(), false, for_lost).size());
  std::erase_if(left, [&](const std::string& line) {
    return line.starts_with("parley_damaged") && may_need_lost_member(scene, node);
  });
  return left;
}

}  // namespace

void must_be_at_rest(Scene& scene) {
  const Instant limit = scene.world.now() + kRestTimeout;
  for (const auto& node : scene.nodes) {
    if (scene.is_lost(*node) || (!node->ready() && may_need_lost_member(scene, *node))) continue;
    auto left = unexcused_work(scene, *node);
    for (; !left.empty() && scene.world.now() < limit; left = unexcused_work(scene, *node))
      scene.pass(500ms);
    if (!left.empty()) scene.fail("at-rest", "", node->address() + ": " + left.front());
  }
}

}  // namespace parley::sim
