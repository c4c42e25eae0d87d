// Throttles: where a node's requests wait for memory and for the loop's time.
//
// Each kind of work has a part of replication.max_loaded_bytes to itself. Otherwise slow scripts
// would keep the room of all others, and reads could keep the room of the rounds that they wait
// for.
#pragma once

#include "base/metric.h"
#include "base/result.h"
#include "runtime/throttle.h"

namespace parley::replication {

struct Throttles {
  // A read of no more than this is bounded by replication.max_in_flight alone.
  static constexpr std::size_t kUncountedBytes = 2_KiB;

  Throttles(runtime::Loop& loop, std::size_t max_bytes, MetricRegistry& metrics)
      : reads(loop, max_bytes / 2),
        rounds(loop, max_bytes / 4),
        script_reads(loop, max_bytes / 8),
        script_rounds(loop, max_bytes / 8),
        wan_reads(loop, max_bytes / 4),
        commands(loop),
        scripts(loop),
        loaded(metrics, "loaded_bytes",
               "Bytes of stored values and results that requests in progress hold.", [this] {
                 return static_cast<double>(reads.held_bytes() + wan_reads.held_bytes() +
                                            rounds.held_bytes() + script_reads.held_bytes() +
                                            script_rounds.held_bytes());
               }) {}

  runtime::Throttle reads, rounds, script_reads, script_rounds;  // of bytes
  runtime::Throttle wan_reads;          // of further bytes, for reads that need another centre
  runtime::Throttle commands, scripts;  // of time
  Gauge loaded;
};

inline Error no_room_for_value() {
  return {ErrorCode::Overloaded,
          "large values of other requests left it no memory in time (replication.max_loaded_bytes)",
          100};
}

inline Error no_time_for_commands() {
  return {ErrorCode::Overloaded, "commands and scripts of other requests left it no time", 100};
}

}  // namespace parley::replication
