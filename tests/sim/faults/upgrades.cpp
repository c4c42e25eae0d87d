#include "tests/sim/faults/upgrades.h"

namespace parley::sim {

void Upgrades::finish(SimProcess& node) {
  if (context_.has(Fault::Upgrade) && context_.has_started)
    upgrade(node, membership::kNewestRelease);
}

void Upgrades::schedule() {
  if (!context_.has(Fault::Upgrade)) return;
  constexpr std::uint64_t kMaxDelayMs = 25'000;
  for (const auto& node : context_.nodes) {
    const auto upgrade_after = [this, &node](Duration delay, membership::Release release) {
      context_.after(delay, [this, &one = *node, release] { upgrade(one, release); });
    };
    const std::chrono::milliseconds delay(context_.hash("upgrade of " + node->machine().name()) %
                                          kMaxDelayMs);
    if (context_.options.upgrades_in_two_steps) {
      upgrade_after(delay / 8, membership::Release::V0_5);
      upgrade_after(12s + delay / 4, membership::kNewestRelease);
    } else {
      upgrade_after(delay, membership::kNewestRelease);
    }
  }
}

void Upgrades::upgrade(SimProcess& node, membership::Release release) {
  const membership::Features features = membership::features_of(release);
  if (node.config().features >= features) return;
  context_.log("upgrade " + node.name() + " to " + name_of(release));
  const bool runs = node.running() && !node.failed();
  if (node.host().paused()) node.host().resume();
  if (runs) node.die(Death::Kill);
  node.config().features = features;
  if (runs) supervisor_.start(node);
}

}  // namespace parley::sim
