// KeyspaceCounts: the client requests that this node has coordinated, for each keyspace. The counts
// go on through a truncation, and are forgotten with their keyspace.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "membership/view.h"
#include "replication/request_counts.h"

namespace parley::replication {

class KeyspaceCounts {
 public:
  struct Tally {
    std::array<std::uint64_t, 3> outcomes{};  // by Outcome
    std::shared_ptr<Histogram> latency;       // null before the first request
  };
  using Tallies = std::array<Tally, RequestCounts::kOpNames.size()>;  // by RequestCounts::Op

  explicit KeyspaceCounts(std::function<membership::ViewPtr()> view) : view_(std::move(view)) {}

  void ended(const KeyspaceId& keyspace, RequestCounts::Op op, Outcome outcome, Duration took);
  Tallies of(const membership::KeyspaceRecord& keyspace) const;

 private:
  struct Row {
    KeyspaceId id, rights_id;
    Tallies tallies;
  };
  // For an id that no row has. Null: its keyspace is gone.
  Row* find_anew(const KeyspaceId& id);

  const std::function<membership::ViewPtr()> view_;
  std::vector<Row> rows_;
};

}  // namespace parley::replication
