#include "tests/sim/faults/upgrades.h"

namespace parley::sim {

void Upgrades::finish(SimProcess& node) {
  if (context_.has(Fault::Upgrade) && context_.has_started)
    install(node, membership::kNewestRelease);
}

void Upgrades::schedule() {
  if (!context_.has(Fault::Upgrade)) return;
  constexpr std::uint64_t kMaxDelayMs = 25'000;
  const auto delay_of = [this](const SimProcess& node) -> Duration {
    return std::chrono::milliseconds(context_.hash("upgrade of " + node.machine().name()) %
                                     kMaxDelayMs);
  };
  // The way back is open until the last member is upgraded, unless that member may leave.
  Duration open_for{};
  if (!context_.nodes_may_leave() && !context_.has(Fault::Recover)) {
    for (const auto& node : context_.nodes) {
      if (node->ready()) open_for = std::max(open_for, delay_of(*node));
    }
  }
  for (const auto& node : context_.nodes) {
    const auto install_after = [this, &node](Duration pause, membership::Release release) {
      context_.after(pause, [this, &one = *node, release] { install(one, release); });
    };
    const Duration delay = delay_of(*node);
    if (delay > 1s && delay < open_for &&
        context_.hash("way back of " + node->machine().name()) % 2 == 0) {
      install_after(delay / 3, membership::kNewestRelease);
      install_after(delay * 2 / 3, membership::kOldestRelease);
    }
    install_after(delay, membership::kNewestRelease);
  }
}

void Upgrades::install(SimProcess& node, membership::Release release) {
  const membership::Features features = membership::features_of(release);
  if (node.config().features == features) return;
  context_.log(node.name() + " gets release " + name_of(release));
  const bool runs = node.running() && !node.failed();
  if (node.host().paused()) node.host().resume();
  if (runs) node.die(Death::Kill);
  node.config().features = features;
  if (runs) supervisor_.start(node);
}

}  // namespace parley::sim
