// FaultScheduler: draws when the next fault comes and of which kind it is, and numbers it. It
// touches no node. Each schedule has a generator of its own, so leaving one out shifts no other.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "tests/sim/faults/fault_context.h"

namespace parley::sim {

class FaultScheduler {
 public:
  // `on_due` gets each fault at its time, until the context's timers are cancelled.
  FaultScheduler(FaultContext& context, std::function<void(Injection)> on_due)
      : context_(context), on_due_(std::move(on_due)) {}

  // Starts the schedule of the faults that come while the cluster forms.
  void start_founding();
  // Starts the schedules of all faults that the run has.
  void start();

  // A hand-over has just begun or ended. In a third of the cases a fault follows at once. Before
  // that is scheduled, `rush_clients` gets 32 random bits that choose clients.
  void on_hand_over(const std::function<void(std::uint32_t)>& rush_clients);
  // Draws a lasting fault for liveness mode. nullopt means that the options leave it out.
  std::optional<Injection> draw_lasting(std::size_t index);

  // These are all faults that were drawn and not left out.
  const std::vector<NumberedFault>& drawn() const { return drawn_; }

 private:
  struct Schedule {
    Random random;
    std::vector<Fault> faults;
    Duration mean_pause;
    std::size_t next_number;
  };

  void schedule_next(Schedule schedule);
  std::optional<Injection> make(std::size_t number, Fault fault);

  FaultContext& context_;
  const std::function<void(Injection)> on_due_;
  std::size_t hand_overs_ = 0;
  std::vector<NumberedFault> drawn_;
};

}  // namespace parley::sim
