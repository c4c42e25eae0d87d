#include "tests/sim/faults/process_faults.h"

#include "base/check.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxRestartTime = 300ms, kMaxShortUptime = 1500ms;
constexpr Duration kMaxPause = 8s, kMaxSlowTime = 10s, kMaxTurnCost = 4ms;
// So many calls of the disk cover a few commits, or a part of a checkpoint.
constexpr std::uint64_t kMaxCallsBeforeCut = 24;

}  // namespace

void ProcessFaults::inject(Injection& injection, SimProcess& victim) {
  if (injection.fault == Fault::Stop) return stop(injection, victim);
  if (!victim.running() || victim.host().paused()) return;
  context_.log(injection, victim.address());
  switch (injection.fault) {
    case Fault::Kill: return crash(injection, victim, Death::Kill);
    case Fault::PowerCut:
      if (!injection.is_lasting && injection.random.below(2) == 0)
        return cut_power_amid_io(injection, victim);
      return crash(injection, victim, Death::PowerCut);
    case Fault::Restarts: return crash_repeatedly(injection, victim);
    case Fault::Pause:
      victim.host().pause();
      return context_.undo_later(injection, kMaxPause, [&victim] { victim.host().resume(); });
    case Fault::SlowCpu:
      victim.host().set_turn_cost(injection.up_to(kMaxTurnCost));
      return context_.undo_later(injection, kMaxSlowTime, context_.begin_delay(victim, [&victim] {
        victim.host().set_turn_cost(0ms);
      }));
    default: PARLEY_UNREACHABLE();
  }
}

void ProcessFaults::heal_node(SimProcess& node) {
  node.host().set_turn_cost(0ms);
  if (node.host().paused()) node.host().resume();
}

void ProcessFaults::crash(Injection& injection, SimProcess& victim, Death how) {
  victim.die(how);
  context_.undo_later(injection, kMaxDowntime, [this, &victim] { supervisor_.start(victim); });
}

void ProcessFaults::crash_repeatedly(Injection& injection, SimProcess& victim) {
  victim.die(Death::Kill);
  Duration at{0};
  for (std::uint64_t left = 3 + injection.random.below(4); left > 0; --left) {
    const auto how = injection.random.below(2) == 0 ? Death::Kill : Death::PowerCut;
    at += injection.up_to(kMaxRestartTime);
    supervisor_.start_after(at, victim);
    at += injection.up_to(kMaxShortUptime);
    if (left == 1) return;
    context_.after(at, [&victim, how] {
      if (victim.running() && !victim.failed()) victim.die(how);
    });
  }
}

// Between two commits everything is synced. So the power fails just before one of the disk's next
// writes, truncations or syncs. In a third of the cases the count begins with the next sorted run.
void ProcessFaults::cut_power_amid_io(Injection& injection, SimProcess& victim) {
  auto left = static_cast<int>(injection.random.below(kMaxCallsBeforeCut));
  const Duration downtime = injection.up_to(kMaxDowntime);
  bool awaits_run = injection.random.below(3) == 0;
  victim.disk().add_fault([this, &victim, left, downtime, awaits_run, boot = victim.lives()](
                              DiskCall call, const auto& file) mutable {
    awaits_run = awaits_run && !(call == DiskCall::Write && file.starts_with("runs"));
    if (awaits_run || victim.lives() != boot) return DiskVerdict::Proceed;
    if (call == DiskCall::Read || left < 0 || left-- > 0) return DiskVerdict::Proceed;
    victim.disk().power_cut();
    // The process dies in an event of its own, since this call is deep inside SQLite.
    context_.after(0ms, [this, &victim, downtime, boot] {
      if (!victim.running() || victim.lives() != boot) return;
      victim.die(Death::PowerCut);
      victim.forget_failure();
      supervisor_.start_after(downtime, victim);
    });
    return DiskVerdict::Proceed;
  });
}

// In half of the cases the node starts again at once, as in a rolling restart.
void ProcessFaults::stop(Injection& injection, SimProcess& victim) {
  const bool at_once = injection.random.below(2) == 0;
  const Duration downtime = injection.up_to(at_once ? kMaxRestartTime : kMaxDowntime);
  if (!victim.running() || victim.failed() || victim.stopping()) return;
  context_.log(injection, victim.address());
  if (injection.is_lasting) return victim.stop([] {});
  victim.stop(context_.guard([this, &victim, downtime] {
    context_.log(victim.address() + " has stopped");
    supervisor_.start_after(downtime, victim);
  }));
}

}  // namespace parley::sim
