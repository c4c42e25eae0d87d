#include "api/kv/keyspace_metrics.h"

#include <algorithm>

namespace parley::api::kv {

std::string keyspace_metrics(const membership::View& view,
                             const replication::KeyspaceCounts& counts) {
  using Kind = MetricRegistry::Kind;
  using replication::Outcome;
  using Op = replication::RequestCounts::Op;
  constexpr auto kOps = replication::RequestCounts::kOpNames;
  MetricRegistry out;
  const auto add = [&out](Kind kind, const char* name, const char* help, MetricLabels labels,
                          auto value) {
    out.enlist(kind, name, help, {std::move(labels), nullptr, nullptr, [value] {
                                    return static_cast<double>(value);
                                  }});
  };
  add(Kind::Gauge, "keyspaces_in_trash", "Dropped or truncated keyspaces whose data is still kept.",
      {}, std::ranges::count_if(view.keyspaces, &membership::KeyspaceRecord::is_dropped));
  for (const auto& keyspace : view.keyspaces) {
    if (keyspace.is_dropped()) continue;
    const MetricLabels::value_type name{"keyspace", keyspace.name};
    add(Kind::Gauge, "keyspace_replication_factor", "Replicas of each key.", {name},
        keyspace.factor_before());
    const auto tallies = counts.of(keyspace);
    for (std::size_t op = 0; op < kOps.size(); ++op) {
      if (static_cast<Op>(op) == Op::Range && !keyspace.partitioner.separator) continue;
      const Histogram* const latency = tallies[op].latency.get();
      if (latency != nullptr) {
        out.enlist(Kind::Histogram, "keyspace_latency_seconds",
                   "From a request's arrival to its reply, by keyspace.",
                   {{name, {"op", kOps[op]}}, nullptr, latency, nullptr});
      }
      add(Kind::Counter, "keyspace_request_seconds_total",
          "From the arrival of each request to its reply, summed up.", {name, {"op", kOps[op]}},
          latency != nullptr ? latency->sum_seconds() : 0);
      for (const Outcome outcome : {Outcome::Ok, Outcome::NotWritten, Outcome::Unknown}) {
        add(Kind::Counter, "keyspace_requests_total", "Client requests by keyspace and outcome.",
            {name, {"op", kOps[op]}, {"outcome", to_text(outcome)}},
            tallies[op].outcomes[static_cast<std::size_t>(outcome)]);
      }
    }
  }
  return out.render();
}

std::string keyspace_metrics(const membership::View& view, const KvWorld& world) {
  const auto* counts = world.coordinator.keyspace_counts();
  return counts != nullptr ? keyspace_metrics(view, *counts) : "";
}

}  // namespace parley::api::kv
