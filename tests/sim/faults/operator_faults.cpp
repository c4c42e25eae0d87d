#include "tests/sim/faults/operator_faults.h"

#include <array>

#include "api/admin/fault_desk.h"
#include "base/check.h"

namespace parley::sim {
namespace {

constexpr std::uint64_t kMaxDurationMs = 15'000;
constexpr std::uint64_t kMaxDelayMs = 150;
constexpr std::uint64_t kMaxDiskDelayMs = 30;
constexpr std::uint64_t kMaxPauseMs = 8'000;
constexpr std::uint64_t kHourMs = 3'600'000;

// The share is zero in half of the cases.
double draw_share(Random& random, double max) {
  const bool none = random.below(2) == 0;
  const double drawn = random.unit() * max;
  return none ? 0 : drawn;
}

client::FaultSpec draw_bad_link(Random& random, const std::string& peer) {
  client::FaultSpec spec;
  if (random.below(4) != 0) spec.peer = peer;
  spec.direction = std::array{"both", "out", "in"}[random.below(3)];
  spec.traffic = std::array{"all", "all", "peer", "gossip"}[random.below(4)];
  spec.cut = random.below(3) == 0;
  spec.drop = draw_share(random, 0.5);
  spec.duplicate = draw_share(random, 0.3);
  spec.reorder = draw_share(random, 0.3);
  spec.corrupt = draw_share(random, 0.02);
  spec.delay_ms = 1 + random.below(kMaxDelayMs);
  spec.jitter_ms = random.below(kMaxDelayMs);
  if (random.below(4) == 0) spec.bytes_per_second = 20'000 + random.below(200'000);
  return spec;
}

client::FaultSpec draw_spec(Random& random, const std::string& peer) {
  client::FaultSpec spec;
  switch (random.below(8)) {
    case 0:
      spec.kind = "slow_disk";
      spec.delay_ms = 1 + random.below(kMaxDiskDelayMs);
      spec.jitter_ms = random.below(kMaxDiskDelayMs);
      return spec;
    case 1:
      spec.kind = "skew";
      spec.skew_ms = static_cast<std::int64_t>(1 + random.below(2 * kHourMs)) -
                     static_cast<std::int64_t>(kHourMs);
      if (spec.skew_ms == 0) spec.skew_ms = 1;
      return spec;
    default: return draw_bad_link(random, peer);
  }
}

}  // namespace

void OperatorFaults::inject(Injection& injection, SimProcess& victim) {
  const FaultOptions& options = context_.options;
  if (injection.fault == Fault::Operator) return run_fault_command(injection, victim);
  if (injection.fault == Fault::Stranger)
    return context_.log(injection, options.act_on_strangers(injection.random));
  if (!victim.takes_orders() || supervisor_.is_given_away(victim) || !options.change_keyspaces)
    return;
  context_.log(injection, options.change_keyspaces(injection.fault, victim, injection.random));
}

void OperatorFaults::heal_node(SimProcess& node) {
  if (auto* handler = node.fault_desk()) PARLEY_CHECK(handler->heal(0, "").ok());
}

void OperatorFaults::run_fault_command(Injection& injection, SimProcess& node) {
  auto* handler = node.fault_desk();
  const std::string peer = context_.node_for(injection.random.next()).address();
  const auto duration_ms = 1 + injection.random.below(kMaxDurationMs);
  const bool pauses = injection.random.below(8) == 0;
  client::FaultSpec spec = draw_spec(injection.random, peer);
  if (handler == nullptr || node.host().paused()) return;
  if (pauses && !injection.is_lasting) {
    spec = {};
    spec.kind = "pause";
    spec.for_ms = std::min(duration_ms, kMaxPauseMs);
  } else if (!injection.is_lasting) {
    spec.for_ms = duration_ms;
  }
  if (!handler->inject(spec)) return;
  const auto rows = handler->faults();
  context_.log(injection, node.address() + ": " +
                              (spec.kind == "pause" || rows.empty() ? "pause" : rows.back().text));
}

}  // namespace parley::sim
