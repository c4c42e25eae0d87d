#include "tests/sim/faults/clock_faults.h"

#include <utility>

#include "base/check.h"

namespace parley::sim {
namespace {

// This is four times what NTP slews, and all that the age of a request allows for
// (docs/internals/protocol.md).
constexpr double kMaxDrift = 0.002;

}  // namespace

void ClockFaults::inject(Injection& injection, SimProcess& victim) {
  switch (injection.fault) {
    case Fault::Skew:
    case Fault::Drift: return skew_or_drift(injection, victim);
    case Fault::Freeze: return freeze_machine(injection);
    case Fault::ClockFix: return fix_clocks_behind_cut(injection);
    case Fault::ClockBack: return set_all_ahead(injection);
    default: PARLEY_UNREACHABLE();
  }
}

void ClockFaults::heal_node(SimProcess& node) {
  if (context_.core) return;  // Liveness mode corrects no clock.
  if (node.host().frozen()) node.host().resume();
  node.host().loop().set_wall_skew(Duration{0});
  node.host().loop().set_rate(1);
}

void ClockFaults::skew_or_drift(Injection& injection, SimProcess& victim) {
  // The nodes of a machine have to show the same time, even those that do not run now.
  if (!victim.machine().is_shared() && (!victim.running() || victim.host().paused())) return;
  context_.log(injection, victim.address());
  fake::Loop& loop = victim.host().loop();
  if (injection.fault == Fault::Skew) {
    loop.set_wall_skew(injection.up_to(2h) - 1h);
    return context_.undo_perhaps(injection, [&loop] { loop.set_wall_skew(Duration{0}); });
  }
  loop.set_rate(1 + kMaxDrift * (2 * injection.random.unit() - 1));
  context_.undo_perhaps(injection, [&loop] { loop.set_rate(1); });
}

// It is mostly the same node, since a single wrong clock excuses no violation.
SimProcess& ClockFaults::draw_node_with_bad_clock(Injection& injection) const {
  return context_.node_for(injection.random.below(8) == 0 ? injection.random.next()
                                                          : context_.hash("bad clock"));
}

// At times no message of a peer waits for the machine when it resumes, or gossip returns late.
void ClockFaults::freeze_machine(Injection& injection) {
  SimProcess& victim = draw_node_with_bad_clock(injection);
  const std::vector<fake::Node*> hosts = victim.machine().hosts();
  if (!victim.running() || std::ranges::any_of(hosts, &fake::Node::paused)) return;
  context_.count_machine(victim, "frozen");
  const Duration span =
      injection.random.below(6) == 0 ? injection.up_to(12s) : 12s + injection.up_to(10s);
  context_.log(injection, victim.address() + " for " + std::to_string(to_millis(span)) + " ms");
  std::ranges::for_each(hosts, &fake::Node::freeze);
  if (injection.random.below(4) == 0) network_.isolate_for(victim, span);
  if (injection.random.below(4) > 0)
    network_.isolate_for(victim, span + injection.up_to(2s), fake::Traffic::Datagrams);
  context_.after(span, [hosts] { std::ranges::for_each(hosts, &fake::Node::resume); });
  if (injection.random.below(4) == 0) return;
  context_.after(span + injection.up_to(5s), [hosts] {
    for (fake::Node* host : hosts) host->loop().set_wall_skew({});
  });
}

// The victim's clock is wrong, or most clocks are wrong alike. The others are corrected while it is
// cut off, and its own during the cut or after it.
void ClockFaults::fix_clocks_behind_cut(Injection& injection) {
  SimProcess& victim = draw_node_with_bad_clock(injection);
  const Duration skew = (injection.random.below(3) == 0 ? -1 : 1) * (120s + injection.up_to(3000s));
  const Duration cut_at = injection.up_to(5s), span = 1s + injection.up_to(15s);
  const auto skew_until = [&](SimProcess& node, Duration end) {
    context_.log(injection, node.address() + " is off by " + std::to_string(to_millis(skew)) +
                                " ms for " + std::to_string(to_millis(end)) + " ms");
    for (fake::Node* host : node.machine().hosts()) {
      host->loop().set_wall_skew(skew);
      context_.after(end, [host] { host->loop().set_wall_skew({}); });
    }
  };
  skew_until(victim, cut_at + injection.up_to(2 * span));
  const auto machines = first_nodes(context_.nodes);
  std::size_t others = injection.random.below(2) == 0 ? machines.size() / 2 : 0;
  for (SimProcess* node : machines) {
    if (node->is_beside(victim) || others == 0) continue;
    --others;
    skew_until(*node, cut_at + injection.up_to(span / 2));
  }
  context_.after(cut_at, [this, &victim, span] {
    context_.log(victim.address() + " is cut off for " + std::to_string(to_millis(span)) + " ms");
    network_.isolate_for(victim, span);
  });
}

// A purge goes by the earliest clock, so only this fault can put its horizon in the future. It
// happens once, so that the rest of the run is judged with correct clocks.
void ClockFaults::set_all_ahead(Injection& injection) {
  if (std::exchange(were_all_ahead_, true)) return;
  const Duration skew = 120s + injection.up_to(3000s);
  context_.log(injection, "all clocks are ahead by " + std::to_string(to_millis(skew)) + " ms");
  for (const auto& node : context_.nodes) node->host().loop().set_wall_skew(skew);
  set_all_back(world_.now() + 15s);
}

// This waits for a purge, but not beyond the deadline.
void ClockFaults::set_all_back(Instant deadline) {
  const auto now = static_cast<double>(fake::wall_at(world_.now()).millis) / 1000;
  const bool has_purged = std::ranges::any_of(context_.nodes, [now](const auto& node) {
    return node->ready() && node->metrics().total("purge_horizon_timestamp_seconds") > now;
  });
  if (!has_purged && world_.now() < deadline)
    return context_.after(500ms, [this, deadline] { set_all_back(deadline); });
  context_.log(has_purged ? "all clocks are set back behind a purge" : "all clocks are set back");
  for (const auto& node : context_.nodes) node->host().loop().set_wall_skew({});
}

}  // namespace parley::sim
