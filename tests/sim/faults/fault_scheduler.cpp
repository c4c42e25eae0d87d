// The texts that go to FaultContext::hash() seed the generators. Another text means other runs.
#include "tests/sim/faults/fault_scheduler.h"

#include "base/check.h"

namespace parley::sim {

// These faults do no lasting harm while nobody holds any data, whatever else the run has.
void FaultScheduler::start_founding() {
  using enum Fault;
  // Without faults a node joins in 200 ms, and amid too many of them none ever does.
  static constexpr Duration kPauses[] = {200ms, 500ms, 1s};
  Random random(context_.hash("founding"));
  const Duration pause = kPauses[random.below(std::size(kPauses))];
  schedule_next({random,
                 {Kill, PowerCut, Restarts, Pause, SlowCpu, Cut, OneWay, Flap, Swizzle, Partial,
                  Firewall, Loss, Corrupt, Slow, Skew, Drift, DiskError, ReadError, DiskFull},
                 pause,
                 first_number::kFounding});
}

void FaultScheduler::start() {
  using namespace first_number;
  const FaultOptions& options = context_.options;
  Schedule common{Random(context_.hash("strikes")), options.on, options.mean_pause, kCommon};
  for (const Fault fault : kWholeRunFaults) std::erase(common.faults, fault);
  if (!common.faults.empty()) schedule_next(std::move(common));
  const auto start_own = [this](Fault fault, const char* concern, Duration pause,
                                std::size_t first) {
    if (context_.has(fault)) schedule_next({Random(context_.hash(concern)), {fault}, pause, first});
  };
  start_own(Fault::Stranger, "stirring", 6s, kStranger);
  start_own(Fault::Move, "moving", 8s, kMove);
  start_own(Fault::Copies, "copying", 1s, kCopies);
  start_own(Fault::Leave, "leaving", options.change_pause, kLeave);
  start_own(Fault::Shift, "shifting", options.change_pause, kShift);
  start_own(Fault::Recover, "recovering", 10s, kRecover);
  start_own(Fault::Factor, "altering", 2 * options.change_pause, kFactor);
  start_own(Fault::Keyspaces, "naming", options.change_pause, kKeyspaces);
  start_own(Fault::DcChanges, "changing centres", 6 * options.change_pause, kDcChanges);
  start_own(Fault::DcLoss, "losing centres", 10s, kDcLoss);
}

void FaultScheduler::schedule_next(Schedule schedule) {
  PARLEY_CHECK(!schedule.faults.empty());
  const Duration pause = Injection::below(schedule.random, 2 * schedule.mean_pause);
  const Fault fault = schedule.faults[schedule.random.below(schedule.faults.size())];
  context_.after(pause, [this, fault, schedule = std::move(schedule)]() mutable {
    if (auto injection = make(schedule.next_number++, fault)) on_due_(std::move(*injection));
    schedule_next(std::move(schedule));
  });
}

void FaultScheduler::on_hand_over(const std::function<void(std::uint32_t)>& rush_clients) {
  using enum Fault;
  static constexpr Fault kFaults[] = {Kill, PowerCut, Pause, Cut, OneWay, Partial, HandOver};
  const std::size_t number = first_number::kHandOver + hand_overs_++;
  const auto draw = context_.hash("aim " + std::to_string(number));
  rush_clients(static_cast<std::uint32_t>(draw >> 32));
  if (draw % 3 != 0) return;
  auto injection = make(number, kFaults[draw / 3 % std::size(kFaults)]);
  if (!injection) return;
  const Duration delay = injection->up_to(injection->random.below(2) == 0 ? 5ms : 200ms);
  context_.after(delay, [this, due = *injection] { on_due_(due); });
}

std::optional<Injection> FaultScheduler::draw_lasting(std::size_t index) {
  using enum Fault;
  static constexpr Fault kFaults[] = {Kill,      PowerCut, Pause,    OneWay, OneWay,    Cut,
                                      Loss,      Corrupt,  Slow,     Skew,   DiskError, DiskFull,
                                      ReadError, Firewall, Operator, Stop};
  const std::size_t kinds = std::size(kFaults) - (context_.has(Stop) ? 0 : 1);
  const std::size_t number = first_number::kLasting + index;
  const auto draw = context_.hash("lasting " + std::to_string(number));
  auto injection = make(number, kFaults[draw % kinds]);
  if (injection) injection->is_lasting = true;
  return injection;
}

std::optional<Injection> FaultScheduler::make(std::size_t number, Fault fault) {
  const auto& only = context_.options.only;
  if (only && !only->contains(number)) return std::nullopt;
  drawn_.push_back({number, fault});
  return Injection{{number, fault}, Random(context_.hash("strike " + std::to_string(number)))};
}

}  // namespace parley::sim
