// RequestCounts: the metrics of client requests, each looked up by its labels only once.
#pragma once

#include <array>
#include <cstdint>
#include <map>

#include "base/metric.h"
#include "replication/level.h"
#include "replication/requests.h"

namespace parley::replication {

class RequestCounts {
 public:
  explicit RequestCounts(MetricRegistry& registry);

  enum class Op : std::uint8_t { Read, Write, Scan, Range };
  static constexpr std::array kOpNames = {"read", "write", "scan", "range"};
  // `elsewhere`: refused, and the client asks another node.
  void ended(Op op, const Level& level, Outcome outcome, bool elsewhere, Duration took);
  void replica(ReplicaState state);

 private:
  static constexpr std::size_t kOutcomes = 4, kStates = 6;
  struct Kind {
    std::array<Counter*, kOutcomes> outcomes{};
    Histogram* latency = nullptr;
  };

  MetricFamily<Counter> requests_;       // op, level, outcome
  MetricFamily<Histogram> latency_;      // op, level
  MetricFamily<Counter> replicas_;       // state
  std::map<std::uint32_t, Kind> kinds_;  // by op and level
  std::array<Counter*, kStates> states_{};
};

}  // namespace parley::replication
