// One run: a cluster, clients and a fault injector, all drawn from one seed; then healing,
// convergence and the judgement.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/units.h"
#include "membership/view.h"
#include "tests/sim/faults/fault_injector.h"
#include "tests/sim/history/history.h"
#include "tests/sim/run/features.h"
#include "tests/sim/run/told.h"
#include "tests/sim/run/topic_counts.h"

namespace parley::sim {

enum class Mode : std::uint8_t {
  Safety,    // faults come and go until everything is healed
  Liveness,  // then some nodes are healed, the others stay as broken as they are, and those must do
  Doctor,    // no clients, and only faults that last until the doctors are judged
  Stop,      // the same, but nodes are stopped whenever `can-stop` allows it
  Restore,   // nodes go back to a snapshot that was taken under load
};
const char* to_text(Mode mode);

struct RunOptions {
  std::uint64_t seed = 1;
  Duration span = 60s;  // of faults; healing and convergence come after
  LogLevel log = LogLevel::Off;

  // Given instead of drawn from the seed; the rest stays as drawn, as far as it can.
  std::optional<Mode> mode;
  GivenFeatures features;
  std::optional<membership::ConflictRule> rule;
  std::optional<std::size_t> nodes, clients, keys;
  std::optional<std::vector<std::string>> levels;
  std::optional<std::vector<Fault>> faults;
  std::optional<std::set<std::size_t>> fault_numbers;  // The other faults do not happen.
  std::optional<Duration> pause;                       // between faults, in the mean
  std::optional<Duration> change_pause;                // between orders that change the ring

  // Other broken rules do not end the run, and are reported after this one.
  std::optional<std::string> until_rule;

  // Tells of every change of this key's record and hints; changes nothing.
  std::optional<std::string> watch;
};

struct RunReport {
  std::uint64_t seed = 0;
  std::uint64_t digest = 0;  // of every event: equal for equal runs
  std::uint64_t events = 0;
  std::uint64_t calls = 0, ok = 0, not_written = 0, unknown = 0;
  RingChanges changes;
  std::uint64_t purged = 0;  // rows, while faults went on
  TopicCounts counts;
  Duration virtual_time{};
  // As they were in the end, drawn or given.
  Mode mode = Mode::Safety;
  std::size_t nodes = 0;  // one for each machine
  std::size_t clients = 0, keys = 0;
  std::vector<Fault> faults;
  std::vector<Violation> violations;
  std::vector<NumberedFault> injected;  // the faults that were drawn
  std::vector<Told> story;              // and all that came of them
  std::vector<Told> timeline;  // of the key that was watched, else of the first one in trouble
};

// One at a time in a process: SQLite's default VFS and KJ's loop are the run's.
RunReport run_seed(const RunOptions& options);

class Scene;
// A run in the mode `doctor`, whose faults `script` chooses (doctor/lasting_fault.h).
RunReport run_doctor_script(RunOptions options, const std::function<void(Scene&)>& script);

}  // namespace parley::sim
