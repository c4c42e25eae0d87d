#include "replication/request_counts.h"

#include <string>

namespace parley::replication {
namespace {

constexpr std::uint32_t kNumbersCounted = 16;  // as levels with a label of their own

}  // namespace

RequestCounts::RequestCounts(MetricRegistry& registry)
    : requests_(registry, "requests_total",
                "Finished client requests. op is read, write, scan or range, and a level above 16 "
                "is other. outcome is ok, not_written, unknown, or elsewhere if the client then "
                "asked another node.",
                {"op", "level", "outcome"}),
      latency_(registry, "request_seconds", "From a request's arrival to its reply.",
               {"op", "level"}),
      replicas_(registry, "replica_acks_total",
                "Replicas in the receipts of writes, by their state.", {"state"}) {}

void RequestCounts::ended(Op op, const Level& level, Outcome outcome, bool elsewhere,
                          Duration took) {
  // Clients choose the number: it must not make a time series of its own for each.
  const bool odd = level.kind == Level::Kind::Number && level.number > kNumbersCounted;
  const std::uint32_t code = odd ? 0xffff : level_code(level);
  Kind& kind = kinds_[code << 2 | static_cast<std::uint32_t>(op)];
  const auto which = elsewhere ? kOutcomes - 1 : static_cast<std::size_t>(outcome);
  if (kind.outcomes[which] == nullptr) {
    const std::string name = kOpNames[static_cast<std::size_t>(op)];
    const std::string label = odd ? "other" : to_text(level);
    kind.outcomes[which] =
        &requests_.with({name, label, elsewhere ? "elsewhere" : to_text(outcome)});
    kind.latency = &latency_.with({name, label});
  }
  kind.outcomes[which]->add();
  kind.latency->record(took);
}

void RequestCounts::replica(ReplicaState state) {
  Counter*& counter = states_.at(static_cast<std::size_t>(state));
  if (counter == nullptr) counter = &replicas_.with({to_text(state)});
  counter->add();
}

}  // namespace parley::replication
